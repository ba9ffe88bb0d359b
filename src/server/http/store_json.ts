// The JSON output of the key-value store, shared by the HTTP API and `paxos kv --json`.
import type { KeyLease, KeyLeaseDetails, KvEntry, KvUpdate, ProposeOutcome } from "../../client/client.ts";
import type { KeyHistory } from "../../client/kv/history.ts";
import type { KeyAttributes } from "../../store/steps.ts";
import { splitNote } from "../../system/security/lease_owner.ts";

/** The field that shows each attribute; `null` if there is none. */
const FIELDS: Record<keyof KeyAttributes, string | null> = {
  binary: null,
  lease: "lease",
  flags: "flags",
  lockIndex: null,
};
const SHOWN = Object.entries(FIELDS).filter(([, field]) => field !== null) as [keyof KvEntry, string][];

/** A binary value has `value: null` and its bytes in `base64`. */
export function entryToJson(entry: KvEntry): Record<string, unknown> {
  const { key, text, bytes, revision } = entry;
  const json: Record<string, unknown> = {
    key,
    value: text,
    ...(text === null && { base64: bytes.toBase64() }),
    revision,
  };
  for (const [name, field] of SHOWN) json[field] = entry[name] ?? null;
  return json;
}

/** Returns the JSON for a missing or deleted key, with the same fields as for an existing one. */
export function absentToJson(key: string, revision: number): Record<string, unknown> {
  return { key, value: null, revision, ...Object.fromEntries(SHOWN.map(([, field]) => [field, null])) };
}

/** Removes `flags: null` from steps. Entries show missing flags that way, and scripts turn entries into steps. */
export function withoutNullFlags(steps: unknown): unknown {
  if (!Array.isArray(steps)) return steps;
  return steps.map((step) => {
    if (step?.flags !== null) return step;
    const { flags: _, ...rest } = step;
    return rest;
  });
}

export function updateToJson({ revision, written, deleted }: KvUpdate): Record<string, unknown> {
  return { revision, written: written.map(entryToJson), deleted };
}

export function historyToJson({ key, since, more, versions }: KeyHistory): Record<string, unknown> {
  return {
    key,
    since,
    more,
    versions: versions.map((one) =>
      "deleted" in one ? { ...one, ...absentToJson(key, one.revision) } : entryToJson(one)
    ),
  };
}

export function leaseToJson(lease: KeyLease & KeyLeaseDetails): Record<string, unknown> {
  const { id, ttlMs = null, remainingMs = null, name, behavior = "delete", keys } = lease;
  const { owner } = splitNote(lease.note);
  const details = keys && { remaining_ms: remainingMs, name: name || null, behavior, keys };
  return { lease: id, ttl_ms: ttlMs, ...details, ...(owner !== null && { token: owner }) };
}

/** The fields that the store adds to the outcome of a write. */
export function storeOutcomeToJson(outcome: ProposeOutcome & { readonly lease?: string }): Record<string, unknown> {
  if (outcome.outcome === "chosen") {
    return { revision: outcome.revision, lease: outcome.lease, deleted_count: outcome.deletedCount };
  }
  return outcome.outcome === "not_chosen" ? { failed_step: outcome.failedStep, failure: outcome.failure } : {};
}
