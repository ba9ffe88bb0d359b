import type { Member, MemberList } from "../../state/members.ts";
import type { Context } from "../context.ts";
import type { SnapshotHeader } from "../messages.ts";
import type { StorageIdentity } from "../storage_id.ts";
import { storageIdsOf } from "./bootstrap.ts";

/**
 * Finds the live cluster for a node that has followed a dead one, if either has no cluster ID. A cluster has none until all its members
 * have run with protocol version 3, so one that was created again while a member was off is such a case.
 *
 * Nodes without an ID ignore messages that carry one, and those of 0.1 and 0.2 do not check whether they hear a majority. So the probes carry no
 * ID, and the searching node counts the answers itself.
 *
 * @internal
 */
export class ClusterSearch {
  /** The storage IDs in the member list of each peer that has answered the latest probe. */
  readonly #answers = new Map<string, readonly string[]>();

  constructor(private readonly node: Context, private readonly own: Readonly<StorageIdentity>) {}

  /** Asks the configured nodes and the known members for their snapshots. */
  probe(): void {
    const { name: self, out, peers, options: { founders } } = this.node;
    this.#answers.clear();
    for (const name of new Set([...peers, ...founders.keys()])) {
      if (name === self) continue;
      out.sendWithoutClusterId(name, { type: "join", memory: this.#tag, address: "", instead: null });
    }
  }

  /** Counts a snapshot. Returns whether a majority of its cluster has now answered, and that cluster is another than this node's. */
  findsCluster(from: string, { answers, snapshot: { members: theirs } }: SnapshotHeader): boolean {
    if (answers !== this.#tag) return false;
    const storageIds = storageIdsOf(theirs);
    this.#answers.set(from, storageIds);
    const isSame = (others: readonly string[] = []) => others.some((id) => storageIds.includes(id));
    // That cluster may have admitted this node, and have no reachable majority without it.
    return !isSame(storageIdsOf(this.node.state.members.save())) &&
      isMajority(theirs, ({ name, memory }) => memory === this.own.storageId || isSame(this.#answers.get(name)));
  }

  /** Tells the answers to a probe from those to a request for a seat, which a cluster with an ID sends only as an invitation. */
  get #tag(): string {
    return `${this.own.storageId}-probe`;
  }
}

function isMajority({ members }: MemberList, test: (member: Member) => boolean): boolean {
  return 2 * members.filter(test).length > members.length;
}
