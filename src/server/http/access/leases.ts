// Finds the key leases that a token may see or use.
import type { KeyLease, KeyLeaseDetails } from "../../../store/steps.ts";
import type { Token } from "../../../system/security/token.ts";
import { RequestError } from "../requests.ts";
import { TRY_AGAIN } from "../responses.ts";
import { type StoreOptions, TIMEOUT_MS } from "../store.ts";
import { covers, type LeaseUse, mayUseLease } from "./rights.ts";

export type Leases = readonly (KeyLease & KeyLeaseDetails)[];

export interface LeaseViewer {
  /** Viewers with the same ID see the same leases. */
  readonly id: string;
  readonly shown: (leases: Leases) => Leases;
}

const NO_KEYS: ReadonlySet<string> = new Set();

/** Returns the filter for a token that may not read every key. */
export function viewerFor(token: Token, store: StoreOptions): LeaseViewer {
  const isReadable = (key: string): boolean => covers(token, "read", { key });
  return {
    id: JSON.stringify([token.name, token.read, token.write]),
    shown: (leases) =>
      leases.filter((lease) => mayUse(token, "read", lease, store))
        .map((lease) => lease.keys ? { ...lease, keys: lease.keys.filter(isReadable) } : lease),
  };
}

export function mayUse(token: Token, use: LeaseUse, lease: KeyLease, { node }: StoreOptions): boolean {
  return mayUseLease(token, use, lease, node.state.store.contents.keysByLease.get(lease.id) ?? NO_KEYS);
}

/** Reads a lease linearizably, because this node may not have learned of its grant yet. */
export async function readLease({ client }: StoreOptions, lease: string): Promise<KeyLease | undefined> {
  const found = await client.kv.leases({ lease, timeoutMs: TIMEOUT_MS });
  if (found.outcome === "value") return found.leases[0];
  throw new RequestError(`this node cannot tell who owns lease ${lease}: ${found.reason}`, 503, TRY_AGAIN);
}
