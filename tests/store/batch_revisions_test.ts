// Each command of a batch has a revision of its own, and the store takes or refuses the batch as a whole.
import { collection, machine } from "../../src/machine/machine.ts";
import { BatchOutput } from "../../src/machine/run/commands/batch_output.ts";
import { Commits } from "../../src/machine/run/commands/commits.ts";
import { MachineState } from "../../src/machine/run/machine_state.ts";
import { Members } from "../../src/store/members.ts";
import type { BatchCall, Commit, Operation, Write } from "../../src/store/operations.ts";
import { isKeyChange } from "../../src/store/rows/changes.ts";
import { POSITIONS, revisionAt, revisionOf } from "../../src/store/steps.ts";
import { assert, assertEquals } from "../assert.ts";

const Notes = machine({ name: "notes", collections: { notes: collection<string, string>() }, commands: {} });
const HEADER = "_machine/";
const A = `${HEADER}notes/a`;
const B = `${HEADER}notes/b`;

class Replica {
  readonly state = new MachineState(new Members([]), new Notes());
  #instanceNumber = 0;
  #sessions = 0;

  /** Returns the commit of a batch whose commands have made these writes. */
  batch(...parts: Write[][]): Commit {
    const session = [0, `s${this.#sessions++}`, 1] as const;
    const call: BatchCall = { kind: "batch", session, commands: parts.map(() => ['["write"]']) };
    const output = new BatchOutput(call);
    for (const writes of parts) assert(output.add({ writes }, 0));
    return new Commits(this.state.data!, this.state.quota, 5).add(call, output.combine());
  }

  /** Returns the outcomes, and the changes with their positions. */
  apply(...operations: Operation[]) {
    const at = ++this.#instanceNumber;
    const outcomes = this.state.apply({ operations }, at).map((one) => one.kind === "refused" ? one.code : one.kind);
    const [[, all = []] = [], weight = 0] = this.state.store.history.since(at).next().value ?? [];
    const changes = all.filter(isKeyChange).map((
      change,
    ) => [revisionOf(change) - revisionAt(at), change[0], change[1]]);
    return { outcomes, changes, weight };
  }
}

function withItem(): Replica {
  const replica = new Replica();
  replica.apply(replica.batch([[A, "0"]]));
  return replica;
}

Deno.test("the history has every write and deletion of a batch, at the position of its command", () => {
  const replica = withItem();
  const batch = replica.batch([[A, "1"], [B, "1"]], [], [[A, null], [B, null]], [[A, "2"]], []);
  const { changes } = replica.apply(batch, { kind: "put", session: [0, "put", 1], key: "k", value: "v" });
  assertEquals(changes, [[0, A, "1"], [0, B, "1"], [2, A, null], [2, B, null], [3, A, "2"], [6, "k", "v"]]);
  const { store } = replica.state;
  assertEquals(store.rows.get(A), [A, "2", 2, 3]);
  assertEquals(store.list({ key: B, prefix: false }, 1000).revision, revisionAt(2, 2));
});

Deno.test("the machine's header gets the revision of the first command that writes", () => {
  const replica = new Replica();
  const { changes } = replica.apply(replica.batch([], [[A, "1"]], [[B, "2"]]));
  assertEquals(changes.map(([position, key]) => [position, key]), [[1, HEADER], [1, A], [2, B]]);
});

Deno.test("a batch that exceeds the quota leaves none of its writes, and ends its entry", () => {
  const replica = withItem();
  const { state } = replica;
  state.restore({ ...state.save(), quota: 1000 });
  const before = [state.store.rows.list, state.contents.digest];
  const batch = replica.batch([[A, "1"]], [[A, null]], [[A, "2"]], [[B, "x".repeat(1000)]]);
  const { outcomes, changes } = replica.apply(batch, replica.batch([[A, "3"]]));
  assertEquals([outcomes, changes], [["values_full"], []]);
  assertEquals([state.store.rows.list, state.contents.digest], before);
});

Deno.test("a batch that would pass the last position of its instance waits for the next one", () => {
  const replica = withItem();
  const batches = Array.from({ length: 40 }, () => replica.batch(...Array<Write[]>(63).fill([[A, "1"]])));
  const { outcomes, changes } = replica.apply(...batches);
  assertEquals(outcomes.length, POSITIONS / 64 - 1);
  assertEquals(new Set(changes.map(([position]) => position)).size, 63 * outcomes.length);
});

Deno.test("commands on one key fill the history no faster than as many puts", () => {
  const replica = withItem();
  const values = Array.from({ length: 50 }, (_, at) => String(at));
  const commands = replica.apply(replica.batch(...values.map((value): Write[] => [[A, value]])));
  const puts = replica.apply(
    ...values.map((value) => ({ kind: "put", session: [0, value, 1], key: A, value } as const)),
  );
  assertEquals([commands.changes, commands.weight <= puts.weight], [puts.changes, true]);
});
