import { ALL_VALUES } from "./limits.ts";
import { REFUSALS } from "./refusals.ts";
import { type Applied, type Command, PLACE, type StateMachine, VERSIONS } from "./state_machine.ts";
import type { Row } from "./store/steps.ts";
import { Store } from "./store/store.ts";
import { attributesOf, createRevisionOf } from "./store/row.ts";

/** A value with its key and the instance that set it. */
export type NamedValue = readonly [key: string, value: string, instanceNumber: number];

const stores = new WeakMap<StateMachine, Store>();

/** Returns whether a subclass of `Values` overrides one of these methods. */
export function overrides(machine: StateMachine, ...names: (keyof StateMachine)[]): boolean {
  return names.some((name) => machine[name] !== Values.prototype[name]);
}

/** Returns whether a subclass of `Values` does more than add refusals. Protocol version 3 gives it no store. */
export function isCustomized(machine: StateMachine): boolean {
  return overrides(machine, "apply", "read", "decidedBy", "save", "restore") || PLACE in machine;
}

/** Returns the store behind `Values` or a subclass. A customized one with a name and versions is a state machine of its own. */
export function storeOf(machine: StateMachine): Store | null {
  return VERSIONS in machine && isCustomized(machine) ? null : stores.get(machine) ?? null;
}

/** Returns whether `Values.restore` can read this state. */
export function isRows(state: unknown): boolean {
  return Array.isArray(state) && state.every((row) => Array.isArray(row) && typeof row[0] === "string");
}

/** The default state machine: a small key-value store with conditional writes. */
export class Values implements StateMachine {
  readonly #store = new Store((command) => this.refusal(command));

  /** Creates an empty store. */
  constructor() {
    stores.set(this, this.#store);
  }

  /** Sets or deletes a value if the condition holds. It is also called for each key that a transaction or an expiry changes. */
  apply(command: Command, instanceNumber: number): Applied {
    const reason = this.refusal(command);
    if (reason !== null) return { applied: false, result: this.#store.pending === null ? reason : String(reason) };
    this.#store.write(command, instanceNumber);
    return { applied: true };
  }

  /**
   * The value under the key. Throws if it is binary. It also answers `expect` and `ifValue`. Lists and backups show what `read("*")`
   * returns: a JSON object of all keys and values. Binary values, and the changes that `paxos watch` reports, bypass an override.
   */
  read(key: string): string | null {
    const { rows, contents } = this.#store;
    if (key === ALL_VALUES) {
      const shown = rows.list.filter((row) => row[0] !== "" && !attributesOf(row).binary);
      // Without a quota, the table has this order anyway.
      if (contents.isSorted) shown.sort((a, b) => createRevisionOf(a) - createRevisionOf(b));
      return JSON.stringify(Object.fromEntries(shown));
    }
    const row = rows.get(key);
    if (attributesOf(row).binary) throw new Error("the value is binary: read it with paxos kv get");
    return row?.[1] ?? null;
  }

  /** The instance that set the value. */
  decidedBy(key: string): number | null {
    return this.#store.rows.get(key)?.[2] ?? null;
  }

  /**
   * Returns why a write is refused, or `null`. A refused step fails its transaction, which rolls back the store and whatever `save`
   * returns. A key whose expiry is refused stays, without a lease.
   */
  protected refusal(command: Command): string | null {
    const { key = "", expect, expectInstance } = command;
    if (key === ALL_VALUES) return REFUSALS.reservedKey.text(key);
    if (expect !== undefined) {
      if (attributesOf(this.#store.rows.get(key)).binary) return REFUSALS.binaryValue.text(expect);
      const value = this.read(key);
      if (expect !== value) return REFUSALS.otherValue.text(value, expect);
    }
    if (expectInstance === undefined) return null;
    const decidedBy = this.decidedBy(key);
    return expectInstance === decidedBy ? null : REFUSALS.otherInstance.text(decidedBy, expectInstance);
  }

  /**
   * Returns all values. Unchanged ones keep their identity, so that saving can skip them.
   *
   * An override may add its own state, which backups omit. It must keep each array whole, because that also holds the key's revision,
   * lease and flags. The store then has no quota, so it is limited to 300 kB, and every transaction copies it.
   */
  save(): readonly NamedValue[] {
    const { list } = this.#store.rows;
    // A subclass may modify the array.
    return (this.constructor === Values ? list : [...list]) as readonly NamedValue[];
  }

  /** Restores what `save` returned. */
  restore(state: unknown): void {
    this.#store.replaceRows(state as readonly Row[]);
  }
}
