// The options, arguments and output that the `kv` and `lease` commands have in common.
import type { KvEntry } from "../../client/client.ts";
import { keyError, MAX_LEASE_MS } from "../../store/limits.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { leaseId } from "../../protocol/wire/store_shapes.ts";
import { duration, integerInRange } from "../shared/arguments.ts";
import { TIMEOUT } from "../shared/cluster.ts";
import { CONNECTION, JSON_OUTPUT } from "../shared/command.ts";

export const COMMON = { ...TIMEOUT, ...JSON_OUTPUT, ...CONNECTION } as const;
export const LOCAL = { local: "read a node's local copy, which needs no quorum but may be stale" } as const;

/**
 * Returns the key if it is valid. An empty one is refused: it is usually an unset variable, and with --prefix would
 * delete everything.
 */
export function checkKey(key: string): string {
  const problem = key === "" ? "KEY is empty; for the unnamed value, use propose and get" : keyError(key);
  if (problem !== null) throw new UsageError(problem);
  return key;
}

/** The unnamed value is not a key of the `kv` commands. */
export function isNamedKey({ key }: KvEntry): boolean {
  return key !== "";
}

/** Returns the ID if it is a valid lease ID. Otherwise throws a `UsageError` that calls the argument `name`. */
export function checkLease(name: string, id: string): string {
  if (leaseId(id) === null) return id;
  throw new UsageError(
    `${name} is ${JSON.stringify(id)}: use an ID that \`paxos lease grant\` or \`paxos lease list\` prints`,
  );
}

export function ttlOf(name: string, time: string): number {
  return duration(name, time, 0.1, MAX_LEASE_MS / 1000);
}

export function checkRevision(name: string, text: string): number {
  return integerInRange(name, text, 1, Number.MAX_SAFE_INTEGER);
}
