// Translates Consul's operations on keys into steps of the native store. `/v1/kv` uses the verbs of `/v1/txn` too.
import type { KvStep } from "../../client/client.ts";
import type { Access } from "../http/access/access.ts";
import type { Draft } from "../../node/state/draft.ts";
import { MAX_KEY_UNITS } from "../../node/state/limits.ts";
import { STEP_FAILURES } from "../../node/state/refusals.ts";
import { isCustomized } from "../../node/state/values.ts";
import { lockCondition } from "./elections.ts";
import { commit, type Committed } from "./protocol.ts";

export interface Operation {
  readonly verb: string;
  readonly key: string;
  readonly value: Uint8Array;
  readonly flags: string;
  readonly index: number;
  readonly session: string;
}

export const GETS: readonly string[] = ["get", "get-or-empty", "get-tree"];
export const CHECKS: readonly string[] = ["check-index", "check-session", "check-not-exists"];
export const SETS: readonly string[] = ["set", "cas", "lock", "unlock"];
export const DELETES: readonly string[] = ["delete", "delete-cas", "delete-tree"];

/**
 * Bounds the search for a common prefix. Cutting the prefix short is safe: at worst, more keys are read from a store
 * without a quota.
 */
const MAX_PREFIX_LENGTH = 100;

/** How often a key may change just before its lock until it counts as constantly written, and until the lock fails. */
const BUSY_CONFLICTS = 5;
const MAX_CONFLICTS = 20;

/**
 * Returns the operations' common prefix and the keys and prefixes `within` it, so that one atomic read can fetch all
 * their keys.
 */
export function selectionOf(
  operations: readonly Pick<Operation, "verb" | "key">[],
): { key: string; within: (readonly [string, boolean])[] } {
  const common = [...operations[0]?.key ?? ""].slice(0, MAX_PREFIX_LENGTH);
  while (!operations.every(({ key }) => key.startsWith(common.join("")))) common.pop();
  const within = operations.filter(({ key }) => key.length <= MAX_KEY_UNITS)
    .map(({ verb, key }) => [key, verb === "get-tree"] as const);
  return { key: common.join(""), within };
}

function stepOf({ verb, key, value, flags, index, session }: Operation, keepRevision: boolean): KvStep {
  const set: Draft<Extract<KvStep, { op: "set" }>> = { op: "set", key, value };
  if (flags !== "0") set.flags = flags;
  if (keepRevision) set.keepRevision = true;
  switch (verb) {
    // Locks are advisory: a plain write succeeds and keeps the holder.
    case "set":
      return { ...set, keepLease: true };
    case "cas":
      return { ...set, keepLease: true, ifRevision: index };
    case "lock":
      return { ...set, lease: session, acquire: true };
    case "unlock":
      return { ...set, ifLease: session };
    case "delete":
      return { op: "delete", key };
    case "delete-cas":
      return { op: "delete", key, ifRevision: index };
    case "delete-tree":
      return { op: "delete", key, prefix: true };
    case "check-index":
      return { op: "check", key, ifExists: true, ifRevision: index };
    case "check-session":
      return { op: "check", key, ifLease: session };
    case "check-not-exists":
      return { op: "check", key, ifExists: false };
    case "get":
      return { op: "check", key, ifExists: true };
    // The other reads cannot fail. They become a check without conditions, so that each step keeps the index of its
    // operation.
    default:
      return { op: "check", key: "" };
  }
}

/** Adds `lockCondition` to each lock, or returns why one cannot be had. `conflicts` counts the failed conditions. */
async function guardLocks(access: Access, steps: readonly KvStep[], conflicts: number): Promise<KvStep[] | Committed> {
  const guarded = [...steps];
  for (const [index, step] of steps.entries()) {
    if (step.op !== "set" || !step.acquire) continue;
    const { key } = step;
    // A condition would see the transaction's own write, and a customized machine may not support it.
    const canCheck = !isCustomized(access.cluster().node.state.machine) &&
      !steps.slice(0, index).some((earlier) => writes(earlier, key));
    const condition = await lockCondition(access, key, canCheck && conflicts === 0);
    if (condition === null) return lockedAt(index, `an election holds the key ${JSON.stringify(key)}`);
    if (!canCheck) continue;
    const { ifLease: holder = step.lease!, ifRevision } = condition;
    // Another session has won the race, and may have passed the lock on before a further attempt arrives.
    if (conflicts > 0 && holder !== step.lease) return lockedAt(index, STEP_FAILURES.held(key, holder)[1]);
    // Constant writes must not starve the lock. They keep elections from taking over too.
    guarded[index] = { ...step, ...(ifRevision && conflicts >= BUSY_CONFLICTS ? { ifExists: true } : condition) };
  }
  return guarded;
}

function lockedAt(failedStep: number, reason: string): Committed {
  return { outcome: "not_chosen", cause: "condition", failure: "locked", failedStep, reason, node: null };
}

function writes(step: KvStep, key: string): boolean {
  if (step.op === "delete" && step.prefix) return key.startsWith(step.key);
  return (step.op === "set" || step.op === "delete") && step.key === key;
}

/** Applies all operations or none. With `keepsRevisions`, a write that changes nothing keeps the key's index. */
export async function execute(
  access: Access,
  operations: readonly Operation[],
  keepsRevisions: boolean = access.cluster().node.state.rules.keepsRevisions,
): Promise<Committed> {
  const steps = operations.map((operation) => stepOf(operation, keepsRevisions));
  for (let conflicts = 0;;) {
    const guarded = await guardLocks(access, steps, conflicts);
    const outcome = Array.isArray(guarded) ? await commit(access, guarded) : guarded;
    if (outcome.outcome === "chosen") return outcome;
    const { verb, key } = operations[outcome.failedStep!]!;
    const isConflict = verb === "lock" && (outcome.failure === "missing" || outcome.failure === "mismatch");
    if (isConflict && ++conflicts < MAX_CONFLICTS) continue;
    if (verb !== "delete-cas" || outcome.failure !== "missing") return outcome;
    // In Consul, `delete-cas` succeeds if the key is absent, so retry with a check for absence. If the key has been
    // created meanwhile, it has a new index, and the operation is right to fail.
    steps[outcome.failedStep!] = { op: "check", key, ifExists: false };
  }
}
