// Runs the steps of a transaction. Their changes are provisional.
import type { Draft } from "../common/draft.ts";
import { lockFailure, unmetCondition } from "./conditions.ts";
import { ALL_VALUES, MAX_CHANGE_BYTES, RESTORES_KEY } from "./limits.ts";
import type { Policy } from "./operations.ts";
import { type FailedStep, type Refusal, REFUSALS, STEP_FAILURES } from "./refusals.ts";
import { attributesOf, isElectionFlags, isUnchanged, pickContent } from "./rows/row.ts";
import type { KeyAttributes, SetStep, Step } from "./steps.ts";
import type { Store, StoredLease } from "./store.ts";

/** What the steps of one operation share. */
type Scope = Readonly<{ store: Store; revision: number; policy: Policy }>;

const TOO_MANY_CHANGES = REFUSALS.tooManyChanges(MAX_CHANGE_BYTES);
/** Any operation that makes more changes than this also exceeds `MAX_CHANGE_BYTES`. */
const MAX_CHANGED_KEYS = MAX_CHANGE_BYTES / 12;
/** A tombstone takes about this much besides its key. */
const TOMBSTONE_BYTES = 30;

/** Returns why a step failed; `null` if none has. */
export function runSteps(scope: Scope, steps: readonly Step[]): Refusal | null {
  const { rows } = scope.store;
  for (const [index, step] of steps.entries()) {
    const failure = ("key" in step ? unmetCondition(step, rows.get(step.key)) : null) ?? run(scope, step);
    if (failure !== null) return "text" in failure ? failure : REFUSALS.step(index, failure);
    // Give up early, because undoing takes as long again.
    if (rows.replaced.length > MAX_CHANGED_KEYS) return TOO_MANY_CHANGES;
  }
  return null;
}

/** Sets or deletes a key for a client. Returns why that is refused, or `null`. */
export function writeKey(scope: Scope, key: string, value: string | null, attributes?: KeyAttributes): Refusal | null {
  if (key === ALL_VALUES) return REFUSALS.reservedKey(key);
  if (value !== null && overwritesElection(scope, key, attributes?.flags)) return REFUSALS.electionKey(key);
  scope.store.write(key, value, scope.revision, attributes);
  return null;
}

/** Whether a write with these flags would replace the holder of an election, or the record of a job, with data. */
function overwritesElection({ store, policy }: Scope, key: string, flags: string | undefined): boolean {
  const isElection = isElectionFlags(attributesOf(store.rows.get(key)).flags);
  return isElection && !isElectionFlags(flags) && !policy.overwritesElections;
}

/** Whether the holder of an election publishes its TTL in this lease. Without it, a contender would start too early. */
function statesElectionTtl(scope: Scope, { id, behavior, endsWhenEmpty }: StoredLease): boolean {
  const keys = behavior === "release" && endsWhenEmpty ? scope.store.contents.keysByLease.get(id) : undefined;
  return [...keys ?? []].some((key) => overwritesElection(scope, key, undefined));
}

function run(scope: Scope, step: Step): FailedStep | Refusal | null {
  const { store, revision } = scope;
  switch (step.op) {
    case "check":
      return null;
    case "set":
      return set(scope, step);
    case "delete":
      return step.prefix ? deletePrefix(scope, step.key) : writeKey(scope, step.key, null);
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
      else if (statesElectionTtl(scope, lease)) return REFUSALS.electionLease();
      else store.endLease(lease, revision);
      return null;
    }
  }
}

function deletePrefix({ store, revision }: Scope, prefix: string): Refusal | null {
  const keys: string[] = [];
  let bytes = 0;
  for (const [key] of store.rows.withPrefix(prefix)) {
    if (key !== RESTORES_KEY) keys.push(key);
    if ((bytes += key.length + TOMBSTONE_BYTES) <= MAX_CHANGE_BYTES) continue;
    store.wastedWeight += bytes;
    return TOO_MANY_CHANGES;
  }
  for (const key of keys) store.write(key, null, revision);
  return null;
}

function set(scope: Scope, step: SetStep): FailedStep | Refusal | null {
  const { store } = scope;
  const { key, value, acquire, keepLease } = step;
  const old = store.rows.get(key);
  const { lease: holder, lockIndex = 0 } = attributesOf(old);
  const lease = keepLease ? holder : step.lease;
  if (lease !== undefined && store.lease(lease) === undefined) return STEP_FAILURES.noLease(lease);
  if (acquire && overwritesElection(scope, key, step.flags)) return STEP_FAILURES.elected(key);
  const isNewHolder = acquire === true && holder !== lease;
  const locked = isNewHolder ? lockFailure(key, holder, store) : null;
  if (locked !== null) return locked;
  let attributes: Draft<KeyAttributes> | undefined = pickContent(step);
  if (lease !== undefined) (attributes ??= {}).lease = lease;
  if (isNewHolder || lockIndex > 0) (attributes ??= {}).lockIndex = lockIndex + Number(isNewHolder);
  const refusal = writeKey(scope, key, value, attributes);
  // A row that is put back counts as no change.
  if (step.keepRevision && old !== undefined && isUnchanged(old, store.rows.get(key))) store.rows.set(key, old);
  return refusal;
}
