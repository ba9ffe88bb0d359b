// Planted bugs in batches, and in queries with a token.
import { collection, machine } from "../../machine/machine.ts";
import { FollowingNode } from "../../mod.ts";
import type { CommandSource } from "../../machine/run/commands/entry_run.ts";
import { CommandRunner, type Selection } from "../../machine/run/commands/command_runner.ts";
import type { ClientRequest, ProposeRequest } from "../../protocol/requests.ts";
import type { ClientAddress } from "../../node/ports.ts";
import { Execution } from "../../node/execution/execution.ts";
import { Writes } from "../../node/execution/writes.ts";
import type { Requester } from "../../node/replication/pending_updates.ts";
import type { Entry } from "../../store/entry.ts";
import type { Output } from "../../store/operations.ts";
import { fromJson } from "../../common/json.ts";
import { revisionOf, type Row } from "../../store/steps.ts";
import {
  BATCHED_COMMANDS_RULE,
  BATCHED_QUERIES_RULE,
  OWN_REVISION_RULE,
  TOKEN_RULE,
  unbatched,
} from "../checkers/batches.ts";
import type { Checker } from "../checkers/checker.ts";
import { ORDER_RULE } from "../checkers/order.ts";
import type { TrueChain } from "../checkers/true_chain.ts";
import type { Subject } from "../storms/subject.ts";
import type { NodeClass } from "../world/host.ts";
import { type BugDefinition, causing, PLAIN, withBuggyParts, withChange } from "./bug.ts";
import { withParts } from "../world/with_parts.ts";

/** Each note has the ID of its command, and the next number. Two long results do not fit in one batch. */
const Diary = machine({
  name: "diary",
  idempotencyTtlMs: 60_000,
  collections: { notes: collection<string, number>(), latest: collection<string, number>() },
  commands: {
    note({ notes, latest }, length: number, { id }) {
      notes.set(id, notes.scan().length + 1);
      latest.set("number", notes.get(id)!);
      return [notes.get(id), "-".repeat(length)];
    },
  },
  // A batch has another path for long answers.
  queries: { all: ({ notes }, length: number) => [notes.scan(), "-".repeat(length)] },
});

/**
 * The results of each instance must count up from the notes before it to those after it. The history must have each new
 * number in its note and as the latest, under the revision of its command.
 */
function diaryChecker(chain: TrueChain): Checker {
  const notesBefore = (instanceNumber: number): number =>
    (chain.before(instanceNumber)?.machine as Row[])?.filter(([key]) => key.startsWith("_machine/notes/")).length;
  return {
    announced(_witness, effect) {
      if (effect.kind !== "chosen") return null;
      const { instanceNumber, results } = effect;
      let count = notesBefore(instanceNumber);
      const numbers: number[] = [];
      const expected: string[] = [];
      let isInOrder = true;
      for (const { call, isNew, result, revision } of unbatched(results)) {
        if (!isNew || result === undefined) continue;
        const [number] = fromJson<[number]>(result);
        numbers.push(number);
        if (call.idempotencyKey !== undefined && number <= count) continue;
        isInOrder &&= number === ++count;
        expected.push(`notes ${number} at ${revision}`, `latest ${number} at ${revision}`);
      }
      const after = notesBefore(instanceNumber + 1);
      if (!isInOrder || after !== count) {
        const message = `instance ${instanceNumber} returns the numbers [${numbers}], ` +
          `and leads from ${notesBefore(instanceNumber)} notes to ${after}`;
        return { kind: "exactly-once", rule: BATCHED_COMMANDS_RULE, message };
      }
      const actual = chain.changesOf(instanceNumber)?.flatMap((change) => {
        const name = /^_machine\/(notes|latest)\//.exec(change[0])?.[1];
        return name === undefined ? [] : `${name} ${change[1]} at ${revisionOf(change)}`;
      });
      if (actual === undefined || String(actual) === String(expected)) return null;
      const message = `the history of instance ${instanceNumber} has [${actual}] instead of [${expected}]`;
      return { kind: "linearizability", rule: OWN_REVISION_RULE, message };
    },
  };
}

export const NOTING: Subject = {
  ...PLAIN,
  nodeClass: FollowingNode,
  createMachine: () => new Diary(),
  sample: (random) => JSON.stringify(["note", Math.floor(10 * random()) + (random() < 0.4 ? 500 : 0)]),
  batchedQueries: ['["all",0]', '["all",500]'],
  createChecker: diaryChecker,
};

/** Returns a node class that answers some reads from its own state, without asking its peers. */
function nodeTrusting(
  isRecent: (request: ClientRequest & { operation: "get" }, instance: number) => boolean,
): NodeClass {
  class TrustingExecution extends Execution {
    override receive(address: ClientAddress, request: ClientRequest): void {
      const isLocal = request.operation === "get" && isRecent(request, this.node.instanceNumber);
      super.receive(address, isLocal ? { ...request, local: true } : request);
    }
  }
  return withParts(FollowingNode, { Execution: TrustingExecution });
}

/** Adds the writes of the command that ran last to its batch, even if the batch has ended before that command. */
class KeepsLeftOutWrites extends CommandRunner {
  override complete(entry: Entry, selection: Selection, source: CommandSource): Entry {
    let last = null as Output | null;
    const speculate: CommandSource["speculate"] = (...job) => {
      const speculation = source.speculate(...job);
      const run = speculation.run.bind(speculation);
      speculation.run = (...call) => last = run(...call);
      return speculation;
    };
    const done = super.complete(entry, selection, { ...source, speculate });
    const commit = done.operations?.at(-1);
    if (commit?.kind !== "commit" || commit.call.kind !== "batch" || last === null) return done;
    const writes = [...commit.writes, ...last.writes.filter((write) => !commit.writes.includes(write))];
    return { ...done, operations: done.operations!.with(-1, { ...commit, writes }) };
  }
}

/** Runs updates as they come, whatever has become of their predecessors. */
class IgnoresPredecessors extends Writes {
  override propose(requester: Requester, { after: _, ...request }: ProposeRequest): void {
    super.propose(requester, request);
  }
}

export const BATCH_BUGS: readonly BugDefinition[] = causing(["linearizability"], [
  {
    // A and B choose a note. C has not heard of it, and answers a batch at once.
    name: "batch-skips-barrier",
    rule: BATCHED_QUERIES_RULE,
    ruleRef: "C20",
    ...withChange({ nodeClass: nodeTrusting(({ batch, atLeast }) => !!batch && atLeast === undefined) }, NOTING),
  },
  {
    // The second result does not fit. The client would send that command again, and it would take effect twice.
    name: "batch-keeps-extra-writes",
    rule: BATCHED_COMMANDS_RULE,
    ruleRef: "C20",
    ...withBuggyParts({ CommandRunner: KeepsLeftOutWrites }, NOTING),
    kinds: ["exactly-once"],
  },
  {
    // The first batch is cut short, and the second runs before the client can send the rest again.
    name: "batch-overtakes-cut-batch",
    rule: ORDER_RULE,
    ruleRef: "C22",
    ...withBuggyParts({ Writes: IgnoresPredecessors }, NOTING),
  },
  {
    // C is at the token's instance, so it has applied only those before it.
    name: "token-off-by-one",
    rule: TOKEN_RULE,
    ruleRef: "C21",
    ...withChange({ nodeClass: nodeTrusting(({ atLeast }, instance) => instance === atLeast) }, NOTING),
  },
]);
