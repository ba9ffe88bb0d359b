// Applies updates and expiry to the built-in store, from protocol version 3 on.
import type { Draft } from "./draft.ts";
import type { Entry, Update } from "./entry.ts";
import { LEASED_RESERVE_BYTES, MAX_LEASE_BYTES, stateTooLarge } from "./limits.ts";
import { refusalOf } from "./machine_errors.ts";
import type { Applied, Command } from "./state_machine.ts";
import {
  type KeyAttributes,
  type KeyConditions,
  POSITIONS,
  revisionAt,
  revisionOf,
  type Row,
  type SetStep,
  type Step,
  type StepFailure,
} from "./steps.ts";
import type { Store } from "./store.ts";
import { quote } from "./values.ts";

type Failure = readonly [code: StepFailure, reason: string];

const APPLIED: Applied = { applied: true };

/** Applies a plain write or a transaction completely, or not at all. */
export function applyUpdate(store: Store, update: Update, revision: number, maxBytes: number): Applied {
  const [rowBytes, leaseBytes] = [store.rows.bytes, store.leases.bytes];
  const { steps } = update;
  let result = steps === undefined ? write(store, update, revision) : runSteps(store, steps, revision);
  store.endEmptyLeases();
  // Only growth is refused, so renewals, releases and deletions succeed however full the store is.
  if (store.rows.bytes > rowBytes && store.bytes > maxBytes + (steps?.some(usesLease) ? LEASED_RESERVE_BYTES : 0)) {
    result ??= stateTooLarge(store.bytes, maxBytes);
  }
  if (store.leases.bytes > Math.max(leaseBytes, MAX_LEASE_BYTES)) {
    result ??= stateTooLarge(store.leases.bytes, MAX_LEASE_BYTES, "leases");
  }
  if (result === null) store.commit(revision);
  else store.rollBack();
  return result === null ? APPLIED : { applied: false, result };
}

/** Ends the leases and lock delays that have not been renewed since a node found them overdue. */
export function applyExpiry(store: Store, expired: NonNullable<Entry["expired"]>, instanceNumber: number): void {
  const revision = revisionAt(instanceNumber, POSITIONS - 1);
  for (const [id, timedRevision] of expired) {
    const lease = store.leases.get(id);
    if (lease?.revision !== timedRevision) continue;
    if (lease.delayedKeys === undefined) store.endLease(lease, revision);
    else store.leases.set(id, undefined);
  }
  store.commit(revision);
}

function usesLease(step: Step): boolean {
  return step.op === "set" && (step.lease !== undefined || step.ifLease !== undefined);
}

/** A subclass of `Values` may throw, or return anything. */
function refusal(store: Store, command: Command): string | null {
  try {
    const reason = store.refusal(command);
    return reason === null ? null : String(reason);
  } catch (error) {
    return refusalOf(error);
  }
}

function write(store: Store, update: Update, revision: number): string | null {
  const { key = "", value } = update;
  const row = store.rows.get(key);
  const reason = refusal(store, update);
  if (reason !== null) return reason;
  if (value !== null) {
    store.put(key, value, revision, row?.[5]?.lockIndex ? { lockIndex: row[5].lockIndex } : undefined);
  } else if (row !== undefined) store.rows.set(key, undefined);
  else store.announceDeletion(key);
  return null;
}

/** Returns why a step failed. `failedStepOf` parses this text, because sessions cache nothing else. */
function runSteps(store: Store, steps: readonly Step[], revision: number): string | null {
  for (const [index, step] of steps.entries()) {
    const failure = ("key" in step ? check(step, store.rows.get(step.key)) : null) ?? run(store, step, revision);
    if (typeof failure === "string") return failure;
    if (failure !== null) return `steps[${index}] failed (${failure[0]}): ${failure[1]}`;
  }
  return null;
}

function check(step: KeyConditions & { readonly key: string }, row: Row | undefined): Failure | null {
  const { key, ifRevision, ifValue, ifExists, ifLease } = step;
  if (row === undefined) {
    const isNeeded = ifRevision || ifExists || ifValue !== undefined || ifLease !== undefined;
    return isNeeded ? ["missing", `the key ${quote(key)} does not exist`] : null;
  }
  const mismatch = (reason: string): Failure => ["mismatch", `the key ${quote(key)} ${reason}`];
  if (ifExists === false || ifRevision === 0) return mismatch("exists");
  if (ifRevision && ifRevision !== revisionOf(row)) {
    return mismatch(`has revision ${revisionOf(row)}, not ${ifRevision}`);
  }
  if (ifValue !== undefined && (row[5]?.binary || ifValue !== row[1])) return mismatch("has another value");
  return ifLease === undefined || ifLease === row[5]?.lease ? null : mismatch(`is not attached to lease ${ifLease}`);
}

/** Returns text if the state machine refuses the step. */
function run(store: Store, step: Step, revision: number): Failure | string | null {
  switch (step.op) {
    case "check":
      return null;
    case "set":
      return refusal(store, { key: step.key, value: step.value }) ?? set(store, step, revision);
    case "delete":
      for (const [key] of step.prefix ? store.rowsWith(step.key) : [[step.key] as const]) {
        const reason = refusal(store, { key, value: null });
        if (reason !== null) return reason;
        store.rows.set(key, undefined);
      }
      return null;
    case "grant": {
      const { op: _, lease: id, ...options } = step;
      if (store.leases.get(id) !== undefined) return ["lease_exists", `the lease ID ${id} is in use`];
      store.leases.set(id, { id, createRevision: revision, revision, ...options });
      return null;
    }
    default: {
      const lease = store.lease(step.lease);
      if (lease === undefined) return noLease(step.lease);
      if (step.op === "renew") store.leases.set(lease.id, { ...lease, revision });
      else store.endLease(lease, revision);
      return null;
    }
  }
}

function set(store: Store, step: SetStep, revision: number): Failure | null {
  const { key, value, binary, flags = "0", acquire, keepLease } = step;
  const { lease: holder, lockIndex = 0 } = store.rows.get(key)?.[5] ?? {};
  const lease = keepLease ? holder : step.lease;
  if (lease !== undefined && store.lease(lease) === undefined) return noLease(lease);
  const isNewHolder = acquire === true && holder !== lease;
  if (isNewHolder && holder !== undefined) return ["locked", `lease ${holder} holds the key ${quote(key)}`];
  if (isNewHolder && store.isDelayed(key)) return ["locked", `the key ${quote(key)} is in its lock delay`];
  const attributes: Draft<KeyAttributes> = {};
  if (binary) attributes.binary = true;
  if (flags !== "0") attributes.flags = flags;
  if (lease !== undefined) attributes.lease = lease;
  if (isNewHolder || lockIndex > 0) attributes.lockIndex = lockIndex + Number(isNewHolder);
  store.put(key, value, revision, Object.keys(attributes).length > 0 ? attributes : undefined);
  return null;
}

function noLease(id: string): Failure {
  return ["no_lease", `lease ${id} has ended or never existed`];
}
