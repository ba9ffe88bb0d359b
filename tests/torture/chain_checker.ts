// Checks agreement and exactly-once application from the nodes' logs and the clients' outcomes.
import { MachineState } from "../../src/machine/run/machine_state.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { Operation } from "../../src/store/operations.ts";
import { Members } from "../../src/store/members.ts";
import type { NodeState } from "../../src/node/node_state.ts";
import type { OperationOutcome } from "../../src/sim/checkers/history.ts";
import { BALLAST_PREFIX } from "./ballast.ts";
import type Journal from "./keyed_journal.ts";

/** Consul's API writes through steps. So does the ballast, whose values are left out because they repeat. */
function valuesOf(operation: Operation): string[] {
  if (operation.kind === "put") return operation.value === null ? [] : [operation.value];
  // A machine's commands repeat, and have their own check.
  const steps = operation.kind === "transaction" ? operation.steps : [];
  return steps.flatMap((step) => step.op === "set" && !step.key.startsWith(BALLAST_PREFIX) ? [step.value] : []);
}

/** Replays the logged chain through the nodes' own state classes. Assumes that all proposed values are distinct. */
export class ChainChecker {
  readonly violations: string[] = [];
  /** The instance that is replayed next. */
  next = 0;
  readonly #entries = new Map<number, { readonly text: string; readonly by: string }>();
  readonly #state: MachineState;
  /** The instance that applied each value. */
  readonly #appliedIn = new Map<string, number>();

  constructor(
    initialMembers: Iterable<readonly [name: string, address: string]>,
    machine?: InstanceType<typeof Journal>,
  ) {
    this.#state = new MachineState(new Members(initialMembers), machine);
  }

  /** Records a node's log line, and checks that nodes agree on each chosen entry. */
  printed(name: string, line: string): void {
    if (!line.startsWith("{")) return;
    const { event, instance_number: instance, entry } = JSON.parse(line);
    if (event !== "chosen") return;
    const text = JSON.stringify(entry);
    const known = this.#entries.get(instance);
    if (known === undefined) this.#entries.set(instance, { text, by: name });
    else if (known.text !== text) {
      this.violations.push(`instance ${instance} chose ${known.text} at node ${known.by}, and ${text} at node ${name}`);
    }
  }

  /** Applies the logged entries up to the first gap. */
  replay(): void {
    for (let known = this.#entries.get(this.next); known !== undefined; known = this.#entries.get(this.next)) {
      const results = this.#state.apply(JSON.parse(known.text) as Entry, this.next);
      const applied = results.filter(({ kind, isNew }) => kind === "applied" && isNew);
      for (const value of applied.flatMap(({ operation }) => valuesOf(operation))) {
        const instance = this.#appliedIn.get(value);
        if (instance !== undefined) {
          this.violations.push(`${value} was applied by instances ${instance} and ${this.next}`);
        }
        this.#appliedIn.set(value, this.next);
      }
      this.next++;
    }
  }

  /** Whether no instance is missing so far. */
  replayedAll = true;

  /** Skips a gap by restoring a node's state. Gaps arise when nodes are killed between learning and logging. */
  skipTo({ instanceNumber, snapshot }: NodeState): void {
    this.#state.restore(snapshot);
    this.next = instanceNumber;
    this.replayedAll = false;
  }

  /** Returns the replayed instance that applied the value, or `null`. */
  instanceOf(value: string): number | null {
    return this.#appliedIn.get(value) ?? null;
  }

  /** Checks a client's outcome against the replayed chain. */
  compare(value: string, outcome: OperationOutcome): void {
    const instance = this.instanceOf(value);
    if (outcome.type === "chosen" && instance === null) {
      this.violations.push(`${value} was reported chosen, but no instance has applied it`);
    } else if (outcome.type === "chosen" && instance !== (outcome.instanceNumber ?? instance)) {
      this.violations.push(`${value} was reported chosen by instance ${outcome.instanceNumber}, not ${instance}`);
    }
    if (outcome.type === "not_chosen" && instance !== null) {
      this.violations.push(`${value} was reported as not chosen, and instance ${instance} has applied it`);
    }
  }
}
