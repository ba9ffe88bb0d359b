// A node that is cut off from a busy leader in either direction cannot take over, because its prepares reach the others
// after they have left the instance. So a node that keeps losing instances also asks its peers, in turn, to relay its
// updates to their leader.
import type { ForwardedChange } from "../../protocol/messages.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import type { Entry } from "../../store/entry.ts";

/**
 * How many lost instances still pass for an ordinary duel. A node that expects no leader asks too in the end, because
 * one that lags may see too few entries to notice the load.
 */
const LOST_INSTANCES = { withLeader: 2, withoutLeader: 4 };

/** Notices that a node starves, and asks for a relay. */
export class RelayRequests {
  /** In how many instances the node has prepared since its last success. */
  #attempts = 0;
  #lastInstance = -1;

  constructor(private readonly node: ReplicatedValue) {}

  /** Call this when the node starts phase 1 for an entry. */
  prepares(mayHaveLeader: boolean): void {
    const { node, node: { instanceNumber, peers } } = this;
    if (this.#lastInstance === instanceNumber) return;
    if (peers.length === 0 || !node.mayVoteFor(node.name)) return;
    this.#lastInstance = instanceNumber;
    if (++this.#attempts <= LOST_INSTANCES[mayHaveLeader ? "withLeader" : "withoutLeader"]) return;
    node.replication.proposals.dropForwarded();
    const entry = node.nextEntry();
    const change = changeIn(node, entry);
    if (entry?.updates === undefined && change === null) return;
    const message = { type: "forward", instanceNumber, updates: entry?.updates ?? [], ...change, relay: true } as const;
    node.out.send(peers[this.#attempts % peers.length]!, message);
  }

  /** Call this after a decision or a snapshot, with the number of updates that were pending before it. */
  advanced(pendingBefore: number): void {
    if (this.#attempts === 0) return;
    if (this.node.replication.proposals.size < pendingBefore || this.node.nextEntry() === null) this.#attempts = 0;
  }
}

/** Returns the removal or skip in an entry. */
export function changeIn(
  { membership: { memberChanges } }: ReplicatedValue,
  entry: Entry | null,
): ForwardedChange | null {
  if (entry?.skipTo !== undefined) return { skipTo: entry.skipTo };
  const change = entry?.members?.find(({ kind }) => kind === "remove");
  if (change === undefined) return null;
  return { removal: { name: change.name, instead: change.instead, force: memberChanges.isForced(change) } };
}
