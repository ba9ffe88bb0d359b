// The options and output that the `kv` commands have in common.
import type { KvEntry } from "../../client/client.ts";
import { keyError } from "../../state/limits.ts";
import { UsageError } from "../../platform/errors.ts";
import { TIMEOUT } from "../shared/cluster.ts";
import { CONNECTION, JSON_OUTPUT } from "../shared/command.ts";

export const COMMON = { ...TIMEOUT, ...JSON_OUTPUT, ...CONNECTION } as const;
export const LOCAL = { local: "read a node's local copy, which needs no quorum but may be stale" } as const;

/** An empty key is usually an unset shell variable, which with --prefix would delete everything. */
export function checkKey(key: string): string {
  const problem = key === "" ? "KEY is empty; for the unnamed value, use propose and get" : keyError(key);
  if (problem !== null) throw new UsageError(problem);
  return key;
}

/** The unnamed value is not a key of the `kv` commands. */
export function isNamed({ key }: KvEntry): boolean {
  return key !== "";
}
