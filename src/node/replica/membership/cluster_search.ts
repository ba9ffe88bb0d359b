import type { SnapshotHeader } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "../storage_id.ts";
import { storageIdsOf } from "./bootstrap.ts";

/**
 * Finds the live cluster for a node that has followed a dead one, if either has no cluster ID. A cluster has none until
 * all its members have run with protocol version 3, so one that was created again while a member was off is such a
 * case.
 *
 * Nodes without an ID ignore messages that carry one, and those of 0.1 and 0.2 do not check whether they hear a
 * majority. So the probes carry no ID, and the searching node counts the answers itself.
 */
export class ClusterSearch {
  /**
   * The storage IDs in the member lists that each peer has sent since the latest probe. Two hosts may share its name.
   */
  readonly #answers = new Map<string, ReadonlySet<string>>();
  /** The members of other clusters that the answers to the latest probe list, with their addresses. */
  #listed = new Map<string, string>();
  /** Those of the probe before, which the latest one has asked too. */
  #asked = new Map<string, string>();

  constructor(private readonly node: Context, private readonly own: Readonly<StorageIdentity>) {}

  /**
   * Asks every known node for its snapshot. A majority may need members that joined or moved after this node was
   * configured.
   */
  probe(): void {
    const { name: self, out, peers, options: { founders } } = this.node;
    this.#answers.clear();
    [this.#asked, this.#listed] = [this.#listed, new Map()];
    for (const name of new Set([...peers, ...founders.keys(), ...this.#asked.keys()])) {
      if (name === self) continue;
      out.sendWithoutClusterId(name, { type: "join", memory: this.#probeId, address: "", instead: null });
    }
  }

  addressOf(name: string): string | undefined {
    return this.#asked.get(name);
  }

  /**
   * Counts a snapshot. Returns whether a majority of its cluster has now answered, and that cluster is another than
   * this node's.
   */
  findsCluster(from: string, { answers, snapshot: { members: theirs } }: SnapshotHeader): boolean {
    if (answers !== this.#probeId) return false;
    const storageIds = storageIdsOf(theirs);
    const isSame = (others?: ReadonlySet<string>) => storageIds.some((id) => others?.has(id));
    this.#answers.set(from, new Set([...this.#answers.get(from) ?? [], ...storageIds]));
    if (isSame(new Set(storageIdsOf(this.node.state.members.save())))) return false;
    for (const { name, address } of theirs.members) this.#listed.set(name, address);
    // This node counts too: that cluster may have admitted it, and may have no reachable majority without it.
    const present = theirs.members.filter(({ name, memory }) =>
      memory === this.own.storageId || isSame(this.#answers.get(name))
    );
    return 2 * present.length > theirs.members.length;
  }

  /**
   * Sent in place of the storage ID, so that the answers to a probe differ from the invitations that answer a request
   * for a seat.
   */
  get #probeId(): string {
    return `${this.own.storageId}-probe`;
  }
}
