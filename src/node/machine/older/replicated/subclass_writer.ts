import type { Entry, Update } from "../../../state/entry.ts";
import { ALL_VALUES, jsonBytes } from "../../../state/limits.ts";
import { type Listing, seekIn, type Selection, takeRows } from "../../../state/store/listing.ts";
import type { Checkpoints } from "./checkpoints.ts";
import type { Rules } from "../../../state/rules.ts";
import type { Command, CommandPlace } from "../../../state/state_machine.ts";
import {
  type KeyAttributes,
  type KeyConditions,
  POSITIONS,
  revisionAt,
  revisionOf,
  type Row,
} from "../../../state/store/steps.ts";
import type { Store, StoredLease } from "../../../state/store/store.ts";
import { applyExpiry, applyUpdate } from "../../../state/store/transactions.ts";
import {
  codeOfReturned,
  type Outcome,
  type Refusal,
  RefusalError,
  REFUSALS,
  refused,
} from "../../../state/refusals.ts";
import { type Backend, overrides } from "../../../state/values.ts";
import { attributesOf, hasAttributes, pickContent, withValue } from "../../../state/store/row.ts";
import type { StoreLimits, StoreRunner, Writer } from "../../../state/store/writer.ts";
import { refusalOf } from "../../../state/machine_errors.ts";
import { truncatedResult } from "../../../state/results.ts";
import { tryParse } from "../../../state/json.ts";
import { OutlivingKeys } from "../../../state/store/outliving_keys.ts";

/**
 * Runs the store behind a subclass of `Values`. Every write, also a step of a transaction or an expiry, passes through
 * `Values.apply`, so that the subclass can observe, alter or refuse it.
 */
export class SubclassWriter implements StoreRunner, Writer {
  readonly store: Store;
  /** Whether the store has rolled back an update, and a subclass's own state may still contain part of it. */
  hasRolledBack = false;
  revision = 0;
  #place: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  /** The size of a subclass's own state at the last `begin`. */
  #ownBytes = 0;
  readonly #overridesRead: boolean;
  readonly #outliving = new OutlivingKeys();

  constructor(
    private readonly backend: Backend,
    private readonly checkpoints: Checkpoints,
    readonly limits: StoreLimits,
  ) {
    this.store = backend.store;
    this.#overridesRead = overrides(checkpoints.runner.machine, "read");
  }

  get rules(): Rules {
    return this.limits.rules;
  }

  /** Call this before the updates of which `keep` will take a checkpoint. */
  begin(): void {
    this.hasRolledBack = false;
    this.#ownBytes = this.checkpoints.bytes - jsonBytes(this.store.rows.list);
  }

  apply(update: Update, place: CommandPlace, revision: number): Outcome {
    this.#place = place;
    this.revision = revision;
    const outcome = applyUpdate(this, update);
    if (!("text" in outcome)) return outcome;
    this.hasRolledBack = true;
    return refused(outcome);
  }

  /** Applies an update, and takes a checkpoint of a subclass's own state. If either fails, both are undone. */
  applyAndKeep(update: Update, place: CommandPlace, revision: number): Outcome {
    const undo = this.store.mark();
    this.begin();
    const outcome = this.apply(update, place, revision);
    const refusal = this.hasRolledBack ? null : this.keep(revision);
    if (refusal === null && !this.hasRolledBack) return outcome;
    this.checkpoints.drop();
    undo();
    return refusal === null ? outcome : refused(refusal);
  }

  /** Takes a checkpoint of a subclass's own state, which has a limit of its own. Returns the reason on failure. */
  keep(revision?: number): Refusal | null {
    const { rules, store: { rows, rows: { list } } } = this;
    const special = list.filter((row) => hasAttributes(row) && revisionOf(row) === revision);
    const keepsAttributes = () =>
      special.every((row) => JSON.stringify(attributesOf(rows.get(row[0]))) === JSON.stringify(attributesOf(row)))
        ? null
        : REFUSALS.attributesNotSaved();
    // An expiry cannot be refused, so the subclass's state may already exceed its limit. Only further growth is
    // refused.
    const maxStateBytes = Math.max(rules.maxStateBytes, this.#ownBytes) + jsonBytes(list);
    return this.checkpoints.keep({ ...rules, maxStateBytes }, keepsAttributes);
  }

  /**
   * Ends the leases that the entry names, whatever a subclass does. If the subclass cannot save its state after the
   * deletions, the keys are released from their lease and stay.
   */
  expire(expired: NonNullable<Entry["expired"]>, instanceNumber: number, now: number): void {
    const { store, checkpoints, rules } = this;
    this.#place = { instanceNumber, position: POSITIONS - 1, now };
    this.revision = revisionAt(instanceNumber, POSITIONS - 1);
    if (!checkpoints.runner.hasOwnState) return applyExpiry(this, expired);
    const keep = () => checkpoints.keep({ ...rules, maxStateBytes: Infinity });
    const undo = store.mark();
    checkpoints.begin(rules);
    applyExpiry(this, expired);
    const failure = keep();
    if (failure === null) return;
    checkpoints.drop();
    undo();
    if (expired.length > 1) return expired.forEach((lease) => this.expire([lease], instanceNumber, now));
    const { revision } = this;
    const endLease = (lease: StoredLease) => this.#endLease(lease, () => `failed after its deletion (${failure.text})`);
    applyExpiry({ store, revision, endLease }, expired);
    if (keep() !== null) checkpoints.drop();
  }

  takeWarnings(): readonly string[] {
    return this.#outliving.takeWarnings(this.store);
  }

  /**
   * Returns a page of a key or prefix as `read` presents them, including keys that a subclass computes. Throws if
   * `read` does. For a prefix, the values come from reading `ALL_VALUES`, because backups must hold those.
   */
  list(selection: Selection, maxBytes: number, place: CommandPlace): Listing {
    const { store, checkpoints } = this;
    if (!this.#overridesRead) return store.list(selection, maxBytes);
    const { key, prefix } = selection;
    this.#place = place;
    checkpoints.begin(this.rules);
    const all = prefix ? this.#allValues() : null;
    const rows = [...prefix ? this.keys(key, all) : [key]].map((name) =>
      this.#rowAsRead(name, all === null || name === "" ? undefined : all.get(name) ?? null)
    );
    const { revision } = store.list({ key, prefix }, Infinity);
    return { ...takeRows(seekIn(rows.filter((row) => row !== undefined)), selection, maxBytes), revision };
  }

  /** Returns a key as `read` presents it, or with the value that is `known` from reading `ALL_VALUES`. */
  #rowAsRead(key: string, known?: string | null): Row | undefined {
    const row = this.store.rows.get(key);
    if (attributesOf(row).binary) return row;
    const value = known === undefined ? this.checkpoints.read(key, this.#place) : known;
    if (value === null) return undefined;
    return row ? withValue(row, value) : [key, value, this.checkpoints.runner.machine.decidedBy?.(key) ?? 0];
  }

  /** Reads `ALL_VALUES`. Returns `null` unless the subclass answers with a map from keys to strings. */
  #allValues(): Map<string, string> | null {
    const all = tryParse(this.checkpoints.read(ALL_VALUES, this.#place) ?? "");
    if (all === null) return null;
    const entries = Object.entries(all as object);
    return entries.every(([, value]) => typeof value === "string") ? new Map(entries as [string, string][]) : null;
  }

  // The `Writer` interface.

  /** A stored key exists even if `read` hides it. */
  row(key: string, { ifValue, ifRevision, ifExists }: KeyConditions): Row | undefined {
    const row = this.store.rows.get(key);
    const needsRead = ifValue !== undefined || (row === undefined && (ifRevision ?? ifExists) !== undefined);
    if (!this.#overridesRead || !needsRead) return row;
    const shown = this.#rowAsRead(key);
    if (
      row === undefined && shown !== undefined && ifRevision &&
      this.checkpoints.runner.machine.decidedBy?.(key) === null
    ) {
      throw new RefusalError(REFUSALS.noRevision(key));
    }
    // A stored key that `read` hides gets the value `undefined`, so that it equals no text in a condition.
    return shown ?? row?.with(1, undefined) as Row | undefined;
  }

  keys(prefix: string, all = this.#overridesRead ? this.#allValues() : null): Iterable<string> {
    const stored = this.store.keys(prefix);
    if (!this.#overridesRead) return stored;
    const unnamed = prefix === "" && this.#rowAsRead("") !== undefined ? [""] : [];
    const named = [...all?.keys() ?? []].filter((key) => key.startsWith(prefix));
    return new Set([...stored, ...unnamed, ...named]);
  }

  refusal(command: Command): Refusal | null {
    const reason = this.backend.refusal(command);
    return reason === null ? null : { code: codeOfReturned(reason), text: String(reason) };
  }

  write(pending: Command, attributes?: KeyAttributes): Outcome {
    const { store, backend } = this;
    // `Values.apply` has no parameters for the revision and the attributes, so this callback supplies them. The
    // subclass may change the command or add others, and only a write to the given key may get the attributes.
    backend.redirect = (command) => {
      const isAsGiven = (command.key ?? "") === pending.key && (!attributes?.binary || command.value === pending.value);
      store.write(command, this.revision, isAsGiven ? attributes : undefined);
    };
    try {
      const outcome = this.checkpoints.call(pending, this.#place, this.rules);
      const isSpecial = attributes && (attributes.lease ?? pickContent(attributes));
      if (!outcome.applied || !isSpecial || attributesOf(store.rows.get(pending.key!)) === attributes) return outcome;
      return refused(REFUSALS.attributesNotStored(pending.key!));
    } finally {
      backend.redirect = null;
    }
  }

  endLease(lease: StoredLease): void {
    if (this.rules.routesEveryWrite) this.#endLease(lease, (key) => this.#tryToDelete(key));
    else this.store.endLease(lease, this.revision);
  }

  /**
   * The lease must end whatever the subclass does. `remove` tries to delete a key. If the key remains, it is only
   * released from the lease, and a warning gives the reason that `remove` has returned.
   */
  #endLease(lease: StoredLease, remove: (key: string) => string): void {
    const { store, revision } = this;
    store.endLease(lease, revision, (key) => {
      const reason = remove(key);
      if (store.rows.get(key) !== undefined) this.#outliving.add({ key, lease: lease.id, revision, reason });
    });
  }

  #tryToDelete(key: string): string {
    try {
      const { applied, result = "no reason given" } = this.write({ key, value: null });
      return applied
        ? "accepted its deletion but kept it"
        : `refused its deletion (${truncatedResult(result, this.rules)})`;
    } catch (error) {
      return `threw at its deletion (${refusalOf(error).text})`;
    }
  }
}
