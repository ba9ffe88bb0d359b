// The JSON output of the key-value store, shared by the HTTP API and `paxos kv --json`.
import type { KeyLease, KeyLeaseDetails, KvEntry, KvUpdate, ProposeOutcome } from "../client/client.ts";
import { toBase64 } from "../client/kv/encoding.ts";

/** A binary value has `value: null` and its bytes in `base64`. */
export function entryToJson(entry: KvEntry): Record<string, unknown> {
  const { key, text, bytes, revision, lease = null } = entry;
  return { key, value: text, ...(text === null && { base64: toBase64(bytes) }), revision, lease };
}

export function updateToJson({ revision, written, deleted }: KvUpdate): Record<string, unknown> {
  return { revision, written: written.map(entryToJson), deleted };
}

export function leaseToJson(lease: KeyLease & KeyLeaseDetails): Record<string, unknown> {
  const { id, ttlMs = null, remainingMs = null, name, behavior = "delete", keys } = lease;
  return { lease: id, ttl_ms: ttlMs, ...(keys && { remaining_ms: remainingMs, name: name || null, behavior, keys }) };
}

/** The fields that the store adds to the outcome of a write. */
export function storeOutcomeToJson(outcome: ProposeOutcome & { readonly lease?: string }): Record<string, unknown> {
  if (outcome.outcome === "chosen") {
    return { revision: outcome.revision, lease: outcome.lease, deleted_count: outcome.deletedCount };
  }
  return outcome.outcome === "not_chosen" ? { failed_step: outcome.failedStep, failure: outcome.failure } : {};
}
