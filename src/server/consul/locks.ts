// Lets a lock take the key of an election whose holder has died. The store refuses to lock the key of any election.
import type { KvStep } from "../../client/client.ts";
import { claimOf, keyLeaseOf } from "../../client/leases/claim.ts";
import { keyValueOf } from "../../store/rows/row.ts";
import type { KeyValue } from "../../store/steps.ts";
import type { Access } from "../http/access/access.ts";
import { hasCopy } from "../http/node_view.ts";
import { readEntry, type StoreOptions } from "../http/store.ts";
import { commit, type Committed, failureOf } from "./protocol.ts";

/** Like `commit`. If a dead holder blocks a lock, it tries again with a step that first deletes that key. */
export async function commitWithLocks(access: Access, steps: readonly KvStep[]): Promise<Committed> {
  const outcome = await commit(access, steps);
  if (outcome.outcome === "chosen" || outcome.failure !== "locked") return outcome;
  const index = outcome.failedStep!;
  const { key } = steps[index] as KvStep & { op: "set" };
  const before = steps[index - 1];
  // A lock delay outlasts the deletion.
  if (before?.op === "delete" && before.key === key) return outcome;
  const ifRevision = await revisionOfDeadHolder(access, key);
  if (ifRevision === null) return outcome;
  const again = await commitWithLocks(access, steps.toSpliced(index, 0, { op: "delete", key, ifRevision }));
  if (again.outcome === "chosen" || again.failedStep! < index) return again;
  return again.failedStep === index ? outcome : { ...again, failedStep: again.failedStep! - 1 };
}

/** Maximum number of holders that a node times. Forgetting one only restarts the wait. */
const MAX_HOLDERS = 10_000;

/** The last write of an election's holder, and when this node first saw it. */
interface Holder extends Pick<KeyValue, "revision" | "createRevision"> {
  readonly ttlMs: number;
  readonly sinceMs: number;
}

const holdersByNode = new WeakMap<StoreOptions["node"], Map<string, Holder>>();

/**
 * Returns the revision of a key whose election has lost its holder; otherwise `null`. The node's own copy saves a read.
 * It may be stale, so only a write that expects this revision is safe.
 */
async function revisionOfDeadHolder(access: Access, key: string): Promise<number | null> {
  const options = access.read({ key });
  const isLocal = hasCopy(options.node);
  const row = isLocal ? options.node.state.store.rows.get(key) : undefined;
  const found = isLocal ? row && keyValueOf(row) : await readKey(options, key);
  return found && keyLeaseOf(found) === undefined && !mayBeAlive(options, found) ? found.revision : null;
}

async function readKey(options: StoreOptions, key: string): Promise<KeyValue | undefined> {
  const found = await readEntry(options, key, false);
  if (found.outcome !== "value") throw failureOf(found);
  const [entry] = found.entries;
  return entry && { ...entry, value: entry.text ?? "" };
}

/**
 * Like any contender, presumes a holder dead once it has seen the same write for the holder's whole ttl. The store
 * cannot tell, because that takes a contender's clock.
 */
function mayBeAlive({ node, client }: StoreOptions, found: KeyValue): boolean {
  const claim = claimOf(found.value, found);
  // The record of a finished job has no ttl. It must stay, or the run could be repeated.
  if (!claim?.ttlMs) return true;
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
