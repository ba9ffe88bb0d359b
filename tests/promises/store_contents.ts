// The keys and leases of a cluster as plain data, for a recording to store and for tests to compare.
import type { KeyLease, KvEntry, KvReadOptions, PaxosClient } from "../../src/client/client.ts";

/** A key with its value in base64, and its metadata. */
export type StoredKey = Omit<KvEntry, "text" | "bytes"> & { readonly base64: string };

export interface Contents {
  readonly keys: readonly StoredKey[];
  readonly leases: readonly KeyLease[];
}

export async function keysOf({ kv }: PaxosClient, options: KvReadOptions = {}): Promise<StoredKey[]> {
  const found = await kv.list("", { timeoutMs: 20_000, ...options });
  if (found.outcome !== "value") throw new Error(`cannot list the keys: ${found.reason}`);
  return found.entries.map(({ text: _, bytes, ...metadata }) => ({ ...metadata, base64: bytes.toBase64() }));
}

export async function contentsOf(client: PaxosClient): Promise<Contents> {
  const found = await client.kv.leases({ timeoutMs: 20_000 });
  if (found.outcome !== "value") throw new Error(`cannot list the leases: ${found.reason}`);
  return { keys: await keysOf(client), leases: found.leases };
}
