import { ALL_VALUES } from "./limits.ts";
import { type Applied, type Command, PLACE, type StateMachine, VERSIONS } from "./state_machine.ts";
import type { Row } from "./store/steps.ts";
import { Store } from "./store/store.ts";
import { attributesOf, createRevisionOf } from "./store/row.ts";
import { commandRefusal } from "./store/conditions.ts";

/** A value with its key and the instance that set it. */
export type NamedValue = readonly [key: string, value: string, instanceNumber: number];

/** The private side of a `Values`. */
export interface Backend {
  readonly store: Store;
  /** Calls the protected method. */
  refusal(command: Command): string | null;
  /**
   * Takes the writes while `SubclassWriter` calls the machine. Otherwise they are final and have no revision, as before
   * protocol version 3.
   */
  redirect: ((command: Command) => void) | null;
}

const backends = new WeakMap<StateMachine, Backend>();

/** Returns whether a subclass of `Values` overrides one of these methods. */
export function overrides(machine: StateMachine, ...names: (keyof StateMachine)[]): boolean {
  return names.some((name) => machine[name] !== Values.prototype[name]);
}

/** Returns whether a subclass of `Values` does more than add refusals. Protocol version 3 gives it no store. */
export function isCustomized(machine: StateMachine): boolean {
  return overrides(machine, "apply", "read", "decidedBy", "save", "restore") || PLACE in machine;
}

/** Returns whether the machine is a `Values` none of whose methods was overridden or replaced. */
export function isPlain(machine: StateMachine): boolean {
  return machine.apply === apply && machine.read === read && machine.decidedBy === decidedBy && machine.save === save &&
    machine.restore === restore && (machine as Values)["refusal"] === refusal && machine.constructor === Values;
}

/**
 * Returns what is behind `Values` or a subclass. A customized one with a name and versions is a state machine of its
 * own.
 */
export function backendOf(machine: StateMachine): Backend | null {
  return VERSIONS in machine && isCustomized(machine) ? null : backends.get(machine) ?? null;
}

export function storeOf(machine: StateMachine): Store | null {
  return backendOf(machine)?.store ?? null;
}

/** Returns whether `Values.restore` can read this state. */
export function isRows(state: unknown): boolean {
  return Array.isArray(state) && state.every((row) => Array.isArray(row) && typeof row[0] === "string");
}

/** The default state machine: a small key-value store with conditional writes. */
export class Values implements StateMachine {
  readonly #store = new Store();
  readonly #backend: Backend = { store: this.#store, refusal: (command) => this.refusal(command), redirect: null };

  /** Creates an empty store. */
  constructor() {
    backends.set(this, this.#backend);
  }

  /**
   * Sets or deletes a value if the condition holds. An override is also called for each key that a transaction or an
   * expiry changes.
   */
  apply(command: Command, instanceNumber: number): Applied {
    const reason = this.refusal(command);
    const { store: { rows }, redirect } = this.#backend;
    if (reason !== null) return { applied: false, result: redirect === null ? reason : String(reason) };
    if (redirect !== null) redirect(command);
    else {
      const { key = "", value } = command;
      rows.set(key, value === null ? undefined : [key, value, instanceNumber]);
      rows.commit();
    }
    return { applied: true };
  }

  /**
   * The value under the key. Throws if it is binary. It also answers `expect` and `ifValue`. Lists and backups show
   * what `read("*")` returns: a JSON object of all keys and values. Binary values, and the changes that `paxos watch`
   * reports, bypass an override.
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
   * Returns why a write is refused, or `null`. A refused step fails its transaction, which rolls back the store and
   * whatever `save` returns. A key whose expiry is refused stays, without a lease, and the log warns of it.
   */
  protected refusal(command: Command): string | null {
    return commandRefusal(command, this.#store, this)?.text ?? null;
  }

  /**
   * Returns all values. Unchanged ones keep their identity, so that saving can skip them.
   *
   * An override may add its own state, which backups omit. It must keep each array whole, because that also holds the
   * key's revision, lease and flags. The store then has no quota, so it is limited to 300 kB, and every transaction
   * copies it.
   */
  save(): readonly NamedValue[] {
    const { list } = this.#store.rows;
    // A subclass may modify the array.
    return (this.constructor === Values ? list : [...list]) as readonly NamedValue[];
  }

  /** Restores what `save` returned. */
  restore(state: unknown): void {
    // Within a write, the new rows must remain provisional.
    this.#store.rows[this.#backend.redirect === null ? "load" : "replaceAll"](state as readonly Row[]);
  }
}

/** The original methods, for `isPlain`. */
const { apply, read, decidedBy, save, restore } = Values.prototype;
const refusal = Values.prototype["refusal"];
