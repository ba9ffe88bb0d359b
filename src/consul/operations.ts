// Translates Consul's operations on keys into steps of the native store. `/v1/kv` uses the verbs of `/v1/txn` too.
import type { KvStep } from "../client/client.ts";
import { RequestError } from "../http/requests.ts";
import type { StoreOptions } from "../http/store.ts";
import { commit, type Committed } from "./protocol.ts";

export interface Operation {
  readonly verb: string;
  readonly key: string;
  readonly value: Uint8Array;
  readonly flags: string;
  readonly index: number;
  readonly session: string;
}

function stepOf({ verb, key, value, flags, index, session }: Operation): KvStep {
  const set = { op: "set", key, value, ...(flags !== "0" && { flags }) } as const;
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
    default:
      throw new RequestError(`paxos does not support ${verb} in a transaction that writes: read in a separate one`);
  }
}

/** Applies all operations or none. */
export async function execute(options: StoreOptions, operations: readonly Operation[]): Promise<Committed> {
  const steps = operations.map(stepOf);
  while (true) {
    const outcome = await commit(options, steps);
    if (outcome.outcome === "chosen" || outcome.failure !== "missing") return outcome;
    const { verb, key } = operations[outcome.failedStep!]!;
    if (verb !== "delete-cas") return outcome;
    // Consul lets this verb pass if the key is absent. Should the key reappear, its index is new, and failing is right.
    steps[outcome.failedStep!] = { op: "check", key, ifExists: false };
  }
}
