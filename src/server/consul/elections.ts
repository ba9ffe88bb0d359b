// Finds out whether an election holds a key. The store cannot: an election's holder needs no key lease, and
// only a contender's clock can tell that it has died.
import { claimOf, keyLeaseOf } from "../../client/leases/claim.ts";
import { keyValueOf } from "../../node/state/store/row.ts";
import type { KeyConditions, KeyValue } from "../../node/state/store/steps.ts";
import type { Access } from "../http/access/access.ts";
import { hasCopy } from "../http/node_view.ts";
import type { StoreOptions } from "../http/store.ts";
import { failureOf } from "./protocol.ts";

/** Maximum number of holders that a node times. Forgetting one only restarts the wait. */
const MAX_HOLDERS = 10_000;

/** The last write of an election's holder, and when this node first saw it. */
interface Holder extends Pick<KeyValue, "revision" | "createRevision"> {
  readonly ttlMs: number;
  readonly sinceMs: number;
}

const holdersByNode = new WeakMap<StoreOptions["node"], Map<string, Holder>>();

/** What a session needs to know before it locks a key. */
export interface KeyState {
  /** Fails if an election takes the key meanwhile. */
  readonly condition: KeyConditions;
  /** `abandoned` if the key lease that states a dead holder's ttl remains, and would block the lock for an hour. */
  readonly election: "none" | "alive" | "ended" | "abandoned";
}

/** With `mayBeStale`, this uses the node's own copy where possible, which saves a read. */
export async function inspectKey(access: Access, key: string, mayBeStale: boolean): Promise<KeyState> {
  const options = access.read({ key });
  const isLocal = mayBeStale && hasCopy(options.node);
  const row = isLocal ? options.node.state.store.rows.get(key) : undefined;
  const found = isLocal ? row && keyValueOf(row) : await readKey(options, key);
  const condition = { ifRevision: found?.revision ?? 0 };
  if (found && keyLeaseOf(found) !== undefined) return { condition: { ifLease: found.lease! }, election: "none" };
  if (!found || !claimOf(found.value, found)) return { condition, election: "none" };
  if (!mayBeAlive(options, found)) return { condition, election: found.lease === undefined ? "ended" : "abandoned" };
  return isLocal ? await inspectKey(access, key, false) : { condition, election: "alive" };
}

async function readKey({ reads }: StoreOptions, key: string): Promise<KeyValue | undefined> {
  const found = await reads.entry(key, false);
  if (found.outcome !== "value") throw failureOf(found);
  const [entry] = found.entries;
  return entry && { ...entry, value: entry.text ?? "" };
}

/** Like any contender, presumes a holder dead once it has seen the same write for the holder's whole ttl. */
function mayBeAlive({ node, client }: StoreOptions, found: KeyValue): boolean {
  const claim = claimOf(found.value, found);
  if (!claim?.ttlMs) return false;
  const holders = holdersByNode.get(node) ?? new Map<string, Holder>();
  holdersByNode.set(node, holders);
  const { key, revision, createRevision } = found;
  const id = `${client.clusterId} ${key}`;
  const last = holders.get(id);
  if (last?.revision === revision) return performance.now() < last.sinceMs + last.ttlMs;
  // A lagging copy must not restart the wait.
  if (last !== undefined && last.revision > revision) return true;
  // Revoking the key lease erases the ttl, but the holder may still rely on it.
  const erasedMs = claim.isAssumed && last?.createRevision === createRevision ? last.ttlMs : 0;
  holders.set(id, { revision, createRevision, ttlMs: Math.max(claim.ttlMs, erasedMs), sinceMs: performance.now() });
  if (holders.size > MAX_HOLDERS) holders.delete(holders.keys().next().value!);
  return true;
}
