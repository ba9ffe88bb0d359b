// The arguments that describe a lease.
import { UsageError } from "../../platform/errors.ts";
import { MAX_LEASE_MS } from "../../state/limits.ts";
import { leaseId } from "../../wire/store_shapes.ts";
import { duration } from "../shared/arguments.ts";

/** `name` appears in the `UsageError`. */
export function checkLease(name: string, id: string): string {
  if (leaseId(id) === null) return id;
  throw new UsageError(
    `${name} is ${JSON.stringify(id)}: use an ID that \`paxos lease grant\` or \`paxos lease list\` prints`,
  );
}

export function ttlOf(name: string, time: string): number {
  return duration(name, time, 0.1, MAX_LEASE_MS / 1000);
}
