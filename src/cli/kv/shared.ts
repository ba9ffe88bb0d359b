// The options and output that the `kv` commands have in common.
import type { KvEntry } from "../../client/client.ts";
import { toBase64 } from "../../client/kv/encoding.ts";
import { keyError } from "../../node/state/limits.ts";
import { UsageError } from "../../platform/errors.ts";
import { TIMEOUT } from "../shared/cluster.ts";
import { CONFIG } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";

export const COMMON = { ...TIMEOUT, json: "print one JSON object", ...CONFIG } as const;

/** An empty key is usually an unset shell variable, which with --prefix would delete everything. */
export function checkKey(key: string): string {
  const problem = key === "" ? "KEY is empty; for the unnamed value, use propose and get" : keyError(key);
  if (problem !== null) throw new UsageError(problem);
  return key;
}

export function entryToJson({ key, text, bytes, revision, instanceNumber, lease }: KvEntry): Record<string, unknown> {
  const value_base64 = text === null ? toBase64(bytes) : null;
  return { key, value: text, value_base64, revision, instance_number: instanceNumber, lease: lease ?? null };
}

export function entryLine({ key, text, bytes }: KvEntry): string {
  return escapeForTerminal(`${key} ${text ?? `(${bytes.length} bytes)`}`);
}
