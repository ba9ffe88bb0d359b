// Applies updates and expiry to the store.
import { changeBytes, jsonBytesOf, OVERHEAD_BYTES } from "./rows/changes.ts";
import type { Draft } from "../common/draft.ts";
import type { Entry, Update } from "./entry.ts";
import { FULL_INSTANCE_WEIGHT, LEASED_RESERVE_BYTES, MAX_CHANGE_BYTES, MAX_KEYS, MAX_LEASE_BYTES } from "./limits.ts";
import { refusalOf } from "../machine/run/machine_errors.ts";
import type { Applied, Command } from "./state_machine.ts";
import type { KeyAttributes, SetStep, Step } from "./steps.ts";
import type { Provisional, Store } from "./store.ts";
import { type FailedStep, type Outcome, type Refusal, type RefusalCode, REFUSALS, STEP_FAILURES } from "./refusals.ts";
import { isStandIn } from "./stand_in.ts";
import { attributesOf, isElectionFlags, isUnchanged, pickContent } from "./rows/row.ts";
import { lockFailure, overwritesElection, unmetCondition } from "./conditions.ts";
import type { StoreSize, Writer } from "./writer.ts";

export type Write = Omit<Update, "session">;

export const APPLIED: Applied = { applied: true };

const TOO_MANY_CHANGES = REFUSALS.tooManyChanges(MAX_CHANGE_BYTES);

/** Room beyond `MAX_KEYS` for keys with a lease, and those of elections. */
export const RESERVED_KEYS = 200;

/** Any update that changes more keys than this also exceeds `MAX_CHANGE_BYTES`. */
const MAX_CHANGED_KEYS = MAX_CHANGE_BYTES / 12;

/** Undoing more keys than this counts towards a full instance. */
const FREE_ROLLBACK_KEYS = 16;

/** A tombstone takes about this much besides its key. */
const TOMBSTONE_BYTES = 30;

/**
 * Commits a plain write or a transaction, and returns its result. If that fails, rolls it back and returns the reason.
 */
export function applyUpdate(writer: Writer, update: Write): Outcome | Refusal {
  const { store } = writer;
  const before = { rowBytes: store.rows.bytes, leaseBytes: store.leases.bytes, keys: store.rows.size };
  const { steps } = update;
  let outcome: Outcome | Refusal;
  try {
    outcome = steps === undefined ? writer.write(update) : runSteps(writer, steps) ?? APPLIED;
  } catch (error) {
    outcome = refusalOf(error);
  }
  store.endEmptyLeases();
  if ("text" in outcome) return rollBack(store, update, outcome);
  const provisional = store.provisional(writer.revision);
  const reason = exceededLimit(writer, update, before, provisional) ?? writer.objection?.(before) ?? null;
  if (reason !== null) return rollBack(store, update, reason);
  store.commit(writer.revision, provisional);
  return outcome;
}

function rollBack(store: Store, { steps }: Write, reason: Refusal): Refusal {
  const count = store.rows.replaced.size + store.leases.replaced.size;
  if (count > FREE_ROLLBACK_KEYS) store.wastedWeight += count * OVERHEAD_BYTES;
  // A short transaction can delete large values, which are measured and hashed again when they return.
  for (const old of steps === undefined ? [] : store.rows.replaced.values()) store.wastedWeight += old?.[1].length ?? 0;
  store.rollBack();
  return reason;
}

/**
 * Returns which limit the provisional changes exceed. Only growth is refused, so renewals, releases and deletions
 * succeed in a full store.
 */
function exceededLimit(
  writer: Writer,
  { steps }: Write,
  before: StoreSize,
  { changes, weight }: Provisional,
): Refusal | null {
  const { store, limits: { quota, usesOldRules } } = writer;
  const { rows, leases } = store;
  const hasReserve = steps?.some(usesOldRules ? usesLease : usesReserve) ?? false;
  const reclaimable = writer.reclaimable?.();
  const bytes = store.bytes - (reclaimable?.bytes ?? 0);
  const keys = rows.size - (reclaimable?.keys ?? 0);
  const isFull = bytes > quota + (hasReserve ? LEASED_RESERVE_BYTES : writer.reserveBytes?.(before) ?? 0);
  if (isFull && (rows.bytes > before.rowBytes || store.mayDelayMoreKeys())) {
    return REFUSALS.valuesFull(bytes, quota);
  }
  if (leases.bytes > Math.max(before.leaseBytes, MAX_LEASE_BYTES)) {
    return REFUSALS.leasesFull(leases.bytes, MAX_LEASE_BYTES);
  }
  if (rows.size > before.keys && keys > MAX_KEYS + (hasReserve ? RESERVED_KEYS : 0)) {
    return REFUSALS.tooManyKeys(keys, MAX_KEYS);
  }
  if (jsonBytesOf(changes, weight) > MAX_CHANGE_BYTES) return TOO_MANY_CHANGES;
  // The end of a lease cannot be refused, so the size of its keys is limited now.
  for (const key of leases.size === 0 ? [] : rows.replaced.keys()) {
    const id = attributesOf(rows.get(key)).lease;
    if (id === undefined || store.contents.leasedBytes(id) <= MAX_CHANGE_BYTES) continue;
    return REFUSALS.leaseTooLarge(id, MAX_CHANGE_BYTES);
  }
  return null;
}

/**
 * Whether the instance can take no more updates. Those that fail count too, or a batch of them could block every node
 * for seconds.
 */
export function isInstanceFull({ entryWeight, wastedWeight }: Store): boolean {
  return entryWeight + wastedWeight >= FULL_INSTANCE_WEIGHT;
}

/** Ends the leases and lock delays that have not been renewed since a node found them overdue. */
export function applyExpiry(
  writer: Pick<Writer, "store" | "revision" | "endLease">,
  expired: NonNullable<Entry["expired"]>,
): void {
  const { store } = writer;
  let weight = 0;
  for (const [id, timedRevision] of expired) {
    const lease = store.leases.get(id);
    if (lease?.revision !== timedRevision) continue;
    // The remaining leases stay overdue, and a node proposes their expiry again.
    if (store.entryWeight + weight >= FULL_INSTANCE_WEIGHT) break;
    weight += store.contents.leasedBytes(id) + changeBytes(lease);
    if (lease.delayedKeys === undefined) writer.endLease(lease);
    else store.leases.set(id, undefined);
  }
  store.commit(writer.revision);
}

export function usesReserve(step: Step): boolean {
  return usesLease(step) || (step.op === "set" && isElectionFlags(step.flags));
}

function usesLease(step: Step): boolean {
  return step.op === "set" && (step.lease !== undefined || step.ifLease !== undefined);
}

/** Returns why the state machine refuses a write of a transaction; `null` if it has applied it. */
function write(writer: Writer, command: Command, attributes?: KeyAttributes): Refusal | null {
  const { applied, result = REFUSALS.noReason().text, code } = writer.write(command, attributes);
  return applied ? null : { code: code as RefusalCode, text: result };
}

/** Returns why a step failed; `null` if none has. */
function runSteps(writer: Writer, steps: readonly Step[]): Refusal | null {
  for (const [index, step] of steps.entries()) {
    const failure = ("key" in step ? unmetCondition(step, writer.row(step.key)) : null) ?? run(writer, step);
    if (failure !== null) {
      const refusal = "text" in failure ? failure : REFUSALS.step(index, failure);
      return refusal.code === "step" && isStandIn(steps) ? { ...refusal, code: "shortage" } : refusal;
    }
    // Give up early, because undoing takes as long again.
    if (writer.store.rows.replaced.size > MAX_CHANGED_KEYS) return TOO_MANY_CHANGES;
  }
  return null;
}

/** Returns a `Refusal` if the state machine refuses the step. */
function run(writer: Writer, step: Step): FailedStep | Refusal | null {
  const { store, revision } = writer;
  switch (step.op) {
    case "check":
      return null;
    case "set":
      return set(writer, step);
    case "delete":
      return step.prefix ? deletePrefix(writer, step.key) : write(writer, { key: step.key, value: null });
    case "grant": {
      const { op: _, lease: id, ...options } = step;
      if (store.leases.get(id) !== undefined) return STEP_FAILURES.leaseExists(id);
      store.leases.set(id, { id, createRevision: revision, revision, ...options });
      return null;
    }
    default: {
      const lease = store.lease(step.lease);
      if (lease === undefined) return STEP_FAILURES.noLease(step.lease);
      if (step.op === "renew") store.leases.set(lease.id, { ...lease, revision });
      else writer.endLease(lease);
      return null;
    }
  }
}

function deletePrefix(writer: Writer, prefix: string): Refusal | null {
  const keys: string[] = [];
  let bytes = 0;
  for (const key of writer.keys(prefix)) {
    keys.push(key);
    if ((bytes += key.length + TOMBSTONE_BYTES) <= MAX_CHANGE_BYTES) continue;
    writer.store.wastedWeight += bytes;
    return TOO_MANY_CHANGES;
  }
  for (const key of keys) {
    const reason = write(writer, { key, value: null });
    if (reason !== null) return reason;
  }
  return null;
}

function set(writer: Writer, step: SetStep): FailedStep | Refusal | null {
  const { store } = writer;
  const { key, value, acquire, keepLease } = step;
  const old = store.rows.get(key);
  const { lease: holder, lockIndex = 0 } = attributesOf(old);
  const lease = keepLease ? holder : step.lease;
  const fail = (failure: FailedStep): FailedStep | Refusal => writer.refusal({ key, value }) ?? failure;
  if (lease !== undefined && store.lease(lease) === undefined) return fail(STEP_FAILURES.noLease(lease));
  if (acquire && overwritesElection(writer, key, step.flags)) return fail(STEP_FAILURES.elected(key));
  const isNewHolder = acquire === true && holder !== lease;
  const locked = isNewHolder ? lockFailure(key, holder, store) : null;
  if (locked !== null) return fail(locked);
  let attributes: Draft<KeyAttributes> | undefined = pickContent(step);
  if (lease !== undefined) (attributes ??= {}).lease = lease;
  if (isNewHolder || lockIndex > 0) (attributes ??= {}).lockIndex = lockIndex + Number(isNewHolder);
  const refusal = write(writer, { key, value }, attributes);
  // A row that is put back counts as no change.
  if (step.keepRevision && old !== undefined && isUnchanged(old, store.rows.get(key))) store.rows.set(key, old);
  return refusal;
}
