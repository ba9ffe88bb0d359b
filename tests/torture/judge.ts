// What must hold, judged by what nodes have printed and clients were told.
import { ChainState } from "../../src/node/state/chain_state.ts";
import type { Entry } from "../../src/node/entry.ts";
import { Members } from "../../src/node/membership/members.ts";
import type { NodeState } from "../../src/node/node_state.ts";
import { Sessions } from "../../src/node/state/sessions.ts";
import { Values } from "../../src/node/state/values.ts";
import type { OperationOutcome } from "../../src/sim/checkers/history.ts";

/** Replays the chain through the classes that the nodes run, and compares. Every value that is proposed is different. */
export class Judge {
  /** What is wrong, a sentence each. */
  readonly violations: string[] = [];
  /** The instance that is replayed next. */
  next = 0;
  readonly #entries = new Map<number, { readonly text: string; readonly by: string }>();
  readonly #state: ChainState;
  /** Where each value was applied. */
  readonly #places = new Map<string, number>();

  /** `founders` have the address of each by its name. */
  constructor(founders: Iterable<readonly [name: string, address: string]>) {
    this.#state = new ChainState(new Members(founders), new Sessions(new Values()));
  }

  /** Takes a line that a node has printed. */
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

  /** Applies what is known by now. */
  replay(): void {
    for (let known = this.#entries.get(this.next); known !== undefined; known = this.#entries.get(this.next)) {
      for (
        const { update: { value }, applied, isNew } of this.#state.apply(JSON.parse(known.text) as Entry, this.next)
      ) {
        if (!applied || !isNew || value === null) continue;
        const place = this.#places.get(value);
        if (place !== undefined) this.violations.push(`${value} was applied by instances ${place} and ${this.next}`);
        this.#places.set(value, this.next);
      }
      this.next++;
    }
  }

  /** Whether no instance is missing so far. */
  replayedAll = true;

  /** Goes on at the state of a node: who learned the instances in between was killed before it could print them. */
  skipTo({ instanceNumber, snapshot }: NodeState): void {
    this.#state.restore(snapshot);
    this.next = instanceNumber;
    this.replayedAll = false;
  }

  /** The instance that has applied the value; `null` if none has, as far as it was replayed. */
  placeOf(value: string): number | null {
    return this.#places.get(value) ?? null;
  }

  /** Compares what a client was told with what was replayed. */
  compare(value: string, outcome: OperationOutcome): void {
    const place = this.placeOf(value);
    if (outcome.type === "chosen" && place !== outcome.instanceNumber) {
      this.violations.push(`${value} was reported chosen by instance ${outcome.instanceNumber}, not ${place}`);
    }
    if (outcome.type === "not_chosen" && place !== null) {
      this.violations.push(`${value} was reported as not chosen, and instance ${place} has applied it`);
    }
  }
}
