// Consul ends a session when its node leaves the cluster. Nothing else would end one that has no TTL.
import type { KeyLease, PaxosClient } from "../../client/client.ts";
import { hasCopy, isFinal, type NodeView } from "../http/node_view.ts";
import { parseSessionNote } from "../../system/security/lease_owner.ts";
import type { MemberList } from "../../store/members.ts";
import { revisionAt } from "../../store/steps.ts";

/**
 * How many leases to revoke concurrently. Each has its own request: a joint transaction would fail if another node
 * revoked one first.
 */
const BATCH = 100;

/** Returns a function to call periodically. It searches the leases once for each change of the members. */
export function orphanReaper(node: NodeView, client: PaxosClient, log: (text: string) => void): () => Promise<void> {
  let searched: MemberList | null = null;
  // The revision at which each node was removed. It is kept here, because the member list forgets a removal when the
  // node rejoins.
  const removedAt = new Map<string | undefined, number>();
  const isOrphan = ({ ttlMs, note, createRevision }: KeyLease): boolean =>
    ttlMs === undefined && createRevision < (removedAt.get(parseSessionNote(note)?.node) ?? 0);
  return async () => {
    const list = node.state.members.save();
    if (list === searched || !hasCopy(node) || !isFinal(node) || !node.execution.health.isInTouch) return;
    searched = list;
    for (const { name, since } of list.removed) removedAt.set(name, revisionAt(since + 1));
    const orphans = removedAt.size === 0 ? [] : [...node.state.store.leases.withPrefix("")].filter(isOrphan);
    let ended = 0;
    while (orphans.length > 0 && searched === list) {
      await Promise.all(
        orphans.splice(-BATCH).filter(({ id }) => node.state.store.lease(id)).map(async ({ id }) => {
          const result = await client.kv.revoke(id).catch(() => null);
          if (result?.outcome === "chosen") ended++;
          else if (result?.outcome !== "not_chosen" || result.failure !== "no_lease") searched = null;
        }),
      );
    }
    if (ended > 0) log(`ended Consul sessions without a TTL, because their node was removed: ${ended}`);
  };
}
