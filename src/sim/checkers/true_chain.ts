import type { MachineState } from "../../machine/run/machine_state.ts";
import type { Snapshot } from "../../store/chain_state.ts";
import type { Entry } from "../../store/entry.ts";
import { instanceAfter } from "../../protocol/instance_numbers.ts";
import { isKeyChange, type KeyChange } from "../../store/rows/changes.ts";
import { getOrInsert } from "../world/get_or_insert.ts";

/** A decision, as seen by an observer of all acceptors. */
export interface Decision {
  /** The chosen entry. */
  readonly entry: Entry;
  /** The proposal ID, as text. */
  readonly proposal: string;
  /** The quorum. */
  readonly acceptors: readonly string[];
}

/** The reference chain: the state that results from applying every decision in order. */
export class TrueChain {
  /** The decisions, by instance. */
  readonly decisions: Map<number, Decision> = new Map();
  readonly #states = new Map<number, Snapshot>();
  readonly #changes = new Map<number, readonly KeyChange[]>();
  #last: number;

  /** `state` is the state before instance `first`. */
  constructor(readonly state: MachineState, first = 0) {
    this.#last = first;
    this.#states.set(first, state.save());
  }

  /** Returns the state before the instance; `undefined` if it is unknown. */
  before(instanceNumber: number): Snapshot | undefined {
    for (let next = this.#last; next < instanceNumber; next = this.#last) {
      const decision = this.decisions.get(next);
      if (decision === undefined) break;
      this.state.restore(this.#states.get(next)!);
      this.state.apply(decision.entry, next);
      this.#last = instanceAfter(decision.entry, next);
      this.#states.set(this.#last, this.state.save());
    }
    return this.#states.get(instanceNumber);
  }

  /**
   * Returns what an instance has added to the history of keys; `undefined` if that is unknown.
   *
   * @internal
   */
  changesOf(instanceNumber: number): readonly KeyChange[] | undefined {
    const before = this.before(instanceNumber);
    const decision = this.decisions.get(instanceNumber);
    if (before === undefined || decision === undefined) return undefined;
    return getOrInsert(this.#changes, instanceNumber, () => {
      this.state.restore(before);
      this.state.apply(decision.entry, instanceNumber);
      return this.state.store.history.since(instanceNumber).next().value?.[0][1].filter(isKeyChange) ?? [];
    });
  }

  /** Returns the state after all decisions, and the next instance. */
  get latest(): { readonly instanceNumber: number; readonly snapshot: Snapshot } {
    this.before(Infinity);
    return { instanceNumber: this.#last, snapshot: this.#states.get(this.#last)! };
  }

  /** Adds a decision that a crashed node had learned with its own vote. */
  learned(instanceNumber: number, snapshot: Snapshot): void {
    if (this.before(instanceNumber) !== undefined || instanceNumber <= this.#last) return;
    this.#states.set(instanceNumber, snapshot);
    this.#last = instanceNumber;
  }
}

const texts = new WeakMap<object, string>();

/** `JSON.stringify`, memoized by object identity. */
export function textOf(data: object): string {
  let text = texts.get(data);
  if (text === undefined) texts.set(data, text = JSON.stringify(data));
  return text;
}
