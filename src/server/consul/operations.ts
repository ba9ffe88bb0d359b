// Translates Consul's operations on keys into steps of the native store. `/v1/kv` uses the verbs of `/v1/txn` too.
import type { KvStep } from "../../client/client.ts";
import type { Access } from "../http/access/access.ts";
import type { Draft } from "../../common/draft.ts";
import { MAX_KEY_UNITS } from "../../store/limits.ts";
import { isElectionFlags } from "../../store/rows/row.ts";
import { RequestError } from "../http/requests.ts";
import { commitWithLocks } from "./locks.ts";
import type { Committed } from "./protocol.ts";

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

/** Bounds the search for a common prefix. A shorter one is safe, because `within` selects the keys. */
const MAX_PREFIX_LENGTH = 100;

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
  // The store takes a write with these flags for a contender's, and clients send back the flags that they have read.
  if (isElectionFlags(flags)) set.ifExists = false;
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

/** Applies all operations or none. With `keepsRevisions`, a write that changes nothing keeps the key's index. */
export async function execute(
  access: Access,
  operations: readonly Operation[],
  keepsRevisions = true,
): Promise<Committed> {
  const steps = operations.map((operation) => stepOf(operation, keepsRevisions));
  while (true) {
    const outcome = await commitWithLocks(access, steps);
    if (outcome.outcome === "chosen" || outcome.failedStep === undefined) return outcome;
    const { verb, key, flags } = operations[outcome.failedStep]!;
    if (outcome.failure === "mismatch" && SETS.includes(verb) && isElectionFlags(flags)) {
      const advice = "use other flags and another key, or delete the key to evict its holder";
      throw new RequestError(`the flags ${flags} are reserved for paxos elect and acquire: ${advice}`, 403);
    }
    if (outcome.failure !== "missing" || verb !== "delete-cas") return outcome;
    // In Consul, `delete-cas` succeeds if the key is absent, so retry with a check for absence. If the key has been
    // created meanwhile, it has a new index, and the operation is right to fail.
    steps[outcome.failedStep] = { op: "check", key, ifExists: false };
  }
}
