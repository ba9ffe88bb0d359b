import type { Entry, Update } from "./entry.ts";
import { jsonBytes } from "./limits.ts";
import type { MachineRunner } from "./machine_runner.ts";
import type { Rules } from "./rules.ts";
import type { Applied, Command, CommandPlace } from "./state_machine.ts";
import { type KeyAttributes, POSITIONS, revisionAt, revisionOf, type Row } from "./steps.ts";
import type { Store, StoredLease } from "./store.ts";
import { applyExpiry, applyUpdate, type Writer } from "./transactions.ts";
import { ALL_VALUES, overrides, quote } from "./values.ts";

/**
 * Runs the built-in store behind its state machine. Every write, also a step of a transaction or an expiry, passes through `Values.apply`,
 * so that a subclass can observe, alter or refuse it.
 */
export class StoreRunner implements Writer {
  /** Whether the store has rolled back an update, and a subclass's own state may still contain part of it. */
  hasRolledBack = false;
  #place: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  #revision = 0;
  readonly #overridesRead: boolean;

  constructor(
    readonly store: Store,
    private readonly runner: MachineRunner,
    private readonly state: { readonly rules: Rules },
  ) {
    this.#overridesRead = overrides(runner.machine, "read");
  }

  get rules(): Rules {
    return this.state.rules;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Applies an update completely, or not at all. */
  apply(update: Update, place: CommandPlace, revision: number): Applied {
    [this.#place, this.#revision] = [place, revision];
    const outcome = applyUpdate(this, update);
    if (typeof outcome !== "string") return outcome;
    this.hasRolledBack = true;
    return { applied: false, result: outcome };
  }

  /** Applies an update, and takes a checkpoint of a subclass's own state. If either fails, both are undone. */
  applyAndKeep(update: Update, place: CommandPlace, revision: number): Applied {
    const undo = this.store.mark();
    this.hasRolledBack = false;
    const outcome = this.apply(update, place, revision);
    const reason = this.hasRolledBack ? outcome.result! : this.keep(revision);
    if (reason === null) return outcome;
    this.runner.drop();
    undo();
    return { applied: false, result: reason };
  }

  /** Takes a checkpoint of a subclass's own state, which has a limit of its own. Returns the reason on failure. */
  keep(revision?: number): string | null {
    const { rules, store: { rows, rows: { list } } } = this;
    const special = list.filter((row) => row[5] !== undefined && revisionOf(row) === revision);
    const keepsAttributes = () =>
      special.every(([key, , , , , attributes]) => JSON.stringify(rows.get(key)?.[5]) === JSON.stringify(attributes))
        ? null
        : "save() of the subclass of Values drops a key's lease, flags or binary mark: keep each row whole";
    return this.runner.keep({ ...rules, maxStateBytes: rules.maxStateBytes + jsonBytes(list) }, keepsAttributes);
  }

  /** Ends the leases that the entry names. */
  expire(expired: NonNullable<Entry["expired"]>, instanceNumber: number, now: number): void {
    const { runner, rules } = this;
    this.#place = { instanceNumber, position: POSITIONS - 1, now };
    this.#revision = revisionAt(instanceNumber, POSITIONS - 1);
    runner.begin(rules);
    applyExpiry(this, expired);
    if (runner.hasOwnState && runner.keep({ ...rules, maxStateBytes: Infinity }) !== null) runner.drop();
  }

  /** Returns the rows of a key or prefix as `read` presents them, including keys that a subclass computes. Throws if that does. */
  list(key: string, prefix: boolean, place: CommandPlace): { rows: Row[]; revision: number } {
    const { store, runner } = this;
    const found = store.list(key, prefix);
    if (!this.#overridesRead) return found;
    runner.begin(this.rules);
    const named = prefix ? keysOf(runner.read(ALL_VALUES, place)).filter((name) => name.startsWith(key)) : [];
    const keys = new Set([...found.rows.map((row) => row[0]), ...named, ...prefix && key !== "" ? [] : [key]]);
    const rows = [...keys].flatMap((name): Row[] => {
      const row = store.rows.get(name);
      const value = row?.[5]?.binary ? row[1] : runner.read(name, place);
      if (value === null) return [];
      return [row?.with(1, value) as Row | undefined ?? [name, value, runner.machine.decidedBy?.(name) ?? 0]];
    });
    return { ...found, rows };
  }

  // `Writer`.

  read(key: string): string | null {
    return this.runner.read(key, this.#place);
  }

  write(command: Command, attributes?: KeyAttributes): Applied {
    const { store } = this;
    store.pending = { command, revision: this.#revision, attributes };
    try {
      const outcome = this.runner.call(command, this.#place, this.rules);
      const isSpecial = attributes?.lease ?? attributes?.binary ?? attributes?.flags;
      if (!outcome.applied || !isSpecial || store.rows.get(command.key!)?.[5] === attributes) return outcome;
      const result = `the subclass of Values does not store the key ${quote(command.key!)} as given, ` +
        "so it cannot have a lease, flags or a binary value";
      return { applied: false, result };
    } finally {
      store.pending = null;
    }
  }

  endLease(lease: StoredLease): void {
    this.store.endLease(lease, this.#revision, (key) => {
      if (!this.rules.routesEveryWrite) return this.store.rows.set(key, undefined);
      try {
        this.write({ key, value: null });
      } catch {
        // The lease must end whatever the subclass does. A key that remains is only released.
      }
    });
  }
}

/** A subclass may answer anything when it is asked for all values. */
function keysOf(json: string | null): string[] {
  try {
    return Object.keys(JSON.parse(json ?? "{}"));
  } catch {
    return [];
  }
}
