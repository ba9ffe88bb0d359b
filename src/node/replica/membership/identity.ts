// Cluster names and addresses are reused, so a node may hear from an earlier or a separate cluster. Each chain
// therefore chooses a random ID, which its messages carry. A node with an empty disk takes the ID of the first cluster
// that it hears from. That one may be obsolete, so the node can change its mind until it is admitted.
//
// States:
// - Without an ID: `Bootstrap` tells clusters apart. The ID arrives in a chosen entry or in a snapshot.
// - Settled: the node has been admitted, or hears a majority of its cluster.
// - Alone: it has a cluster, but is not settled. `#intervalsAlone` counts how long.
// - Searching: it has been alone for `PATIENCE_INTERVALS`. If another cluster invites it, `#turnTo` restarts it
//   at instance 0 with that cluster's snapshot. It is settled again as soon as it hears a majority of its own.
//
// Invariants (M13 in safety.md):
// - No promise or vote with another cluster's ID reaches Paxos.
// - A storage ID that has been a member never turns to another cluster.
// - A node that turns takes a new storage ID, unless the new cluster already lists its present one.
// - A node that turns forgets its votes, so it never again claims an open seat in a cluster where it may have voted.
// - A node that turns proposes nothing that it was asked for before.
// - `#foreign` serves only reports and readiness, and never decides whether a message counts.
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import type { Entry } from "../../state/entry.ts";
import type { Hello, PeerMessage, SnapshotHeader, SyncMessage } from "../../protocol/messages.ts";
import type { ClientAddress } from "../ports.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import { FOREIGN_REPLY_INSTANCE, helloOf } from "../../protocol/sync.ts";
import type { Context } from "../context.ts";
import type { NodeState } from "../node_state.ts";
import { type StorageIdentity, timedClusterId } from "../storage_id.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { Bootstrap } from "./bootstrap.ts";
import type { Succession } from "./succession.ts";
import { Seniority } from "./seniority.ts";

/** Maximum number of reported peers. Without a secret, senders can invent names. */
const MAX_FOREIGN = 16;
/**
 * How long a new node waits for a majority of one cluster before it looks for another, in units of `syncIntervalMs`.
 */
const PATIENCE_INTERVALS = 2;

/** A peer whose messages have another cluster ID, or none. */
interface ForeignPeer {
  readonly id: string | undefined;
  address: string;
  readonly firstMs: number;
  lastMs: number;
  /**
   * `ended`: the name has since been heard with the right ID. `shared`: and then with the wrong one again, so two hosts
   * use it.
   */
  conflict: "open" | "ended" | "shared";
}

/** Keeps clusters of the same name apart by a random ID, which the chain chooses in its first entry. */
export class Identity {
  readonly #foreign = new Map<string, ForeignPeer>();
  readonly #seniority: Seniority;
  #intervalsAlone = 0;
  /** The IDs of the clusters that this node has left after it may have voted there. */
  #abandonedClusterIds: readonly string[] = [];

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    private readonly bootstrap: Bootstrap,
    /** @internal */
    readonly succession: Succession,
  ) {
    this.#seniority = new Seniority(node, own, heartbeats, () => this.#hearsMajority);
  }

  /**
   * Returns this part's fields of the state file.
   *
   * @internal
   */
  save(): Pick<NodeState, "abandonedClusterIds" | "predecessors"> {
    const abandonedClusterIds = this.#abandonedClusterIds;
    return { ...this.succession.tell(), ...(abandonedClusterIds.length > 0 && { abandonedClusterIds }) };
  }

  /** @internal */
  restore({ abandonedClusterIds = [], predecessors = [] }: NodeState): void {
    this.#abandonedClusterIds = abandonedClusterIds;
    this.succession.predecessors = predecessors;
  }

  /**
   * Whether this node may have forgotten votes in its present cluster. If so, it must wait for admission.
   *
   * @internal
   */
  get mayHaveForgottenVotes(): boolean {
    const { clusterId } = this.node.state;
    // A state without an ID may be an earlier one of any of those clusters.
    return this.#abandonedClusterIds.some((id) => clusterId === undefined || id === clusterId);
  }

  /**
   * Returns whether the message counts. Unless both sides have the same ID, only snapshots and requests for them get
   * through.
   */
  admits(from: string, message: PeerMessage): boolean {
    const { node, node: { state: { clusterId: own } } } = this;
    const { clusterId: theirs, type } = message;
    if (type === "snapshot" && this.prefers(message)) return this.#turnTo(message);
    if (own === theirs) {
      const peer = this.#foreign.get(from);
      if (peer?.conflict === "open") peer.conflict = "ended";
      return true;
    }
    if (own === undefined) {
      // `Bootstrap` checks the snapshot. A node that has accepted the ID just does not know yet that it was chosen.
      if (type === "snapshot" || theirs === node.paxos.acceptor.acceptedValue?.clusterId) return true;
      this.bootstrap.requestMembers(from);
    } else if (theirs === undefined) {
      if (type === "join" && message.for === undefined) node.sendSnapshot(from, message.memory);
      if (type === "sync" || type === "prepare" || type === "accept") node.peerIsBehind(from);
    } else {
      // An applicant that switches clusters may give up a seat, so invite it only if it is likely to be admitted here.
      const invites = type === "join" && (this.#hearsMajority || node.state.members.isVoter(from, message.memory));
      if (invites) node.sendSnapshot(from, message.memory);
      // A peer that is not a member would never learn of the conflict.
      const isUninformed = type === "sync" && message.instanceNumber !== FOREIGN_REPLY_INSTANCE &&
        !node.peers.includes(from);
      if (isUninformed) node.out.send(from, this.replyTo(from, theirs));
      if (type === "sync") {
        this.succession.hearForeign(from, theirs, message);
        this.#seniority.hearForeign(from, theirs, message);
      }
      node.out.drop(`${type}: of a cluster with another ID`);
    }
    const hasChain = type === "sync" && (theirs !== undefined || message.instanceNumber > 0);
    if (own !== undefined && hasChain) this.#record(from, theirs, helloOf(message));
    return false;
  }

  /**
   * Returns the reply to a node of the cluster with another ID.
   *
   * @internal
   */
  replyTo(name: string, theirs: string | undefined): SyncMessage {
    return { ...this.succession.reply(this.#hearsMajority), ...this.#seniority.claimTo(name, theirs) };
  }

  /**
   * Returns the fields of a heartbeat that concern other clusters.
   *
   * @internal
   */
  tell(): Partial<Hello> {
    return { ...this.succession.tell(), ...this.#seniority.tell() };
  }

  /** Returns whether the snapshot makes this node turn to its cluster. */
  prefers({ answers, snapshot: { clusterId } }: SnapshotHeader): boolean {
    return this.isSearching && clusterId !== undefined && clusterId !== this.node.state.clusterId &&
      answers === this.own.storageId;
  }

  #turnTo({ snapshot: { members } }: SnapshotHeader): true {
    this.#recordAbandonedCluster();
    this.#intervalsAlone = 0;
    this.#foreign.clear();
    this.succession.predecessors = [];
    // Keep the storage ID if that cluster lists it: an initial member may have been admitted there just before it met
    // an obsolete cluster.
    if (!members.members.some(({ memory }) => memory === this.own.storageId)) this.node.actOn("other cluster");
    this.bootstrap.startOver();
    return true;
  }

  /** The seat need not be open any more: a peer that lags behind may still list it as open. */
  #recordAbandonedCluster(): void {
    const { state: { clusterId }, paxos: { acceptor } } = this.node;
    if (acceptor.promisedId === null || clusterId === undefined || this.mayHaveForgottenVotes) return;
    this.#abandonedClusterIds = [...this.#abandonedClusterIds, clusterId];
  }

  /**
   * Whether this storage ID was never admitted, and reaches no majority of its cluster. The first peer that it met may
   * be left from an earlier one.
   */
  get isSearching(): boolean {
    return this.#intervalsAlone >= PATIENCE_INTERVALS && this.#isAlone;
  }

  get #isAlone(): boolean {
    return !this.own.wasMember && !this.node.state.members.isFounding && !this.#hearsMajority;
  }

  get #hearsMajority(): boolean {
    const { name: self, state: { members } } = this.node;
    return members.hasQuorum((name) =>
      members.isVoter(name, name === self ? this.own.storageId : this.heartbeats.of(name)?.memory ?? null)
    );
  }

  /** Call once per sync interval. */
  timePasses(): void {
    this.#intervalsAlone = this.#isAlone ? this.#intervalsAlone + 1 : 0;
    for (const [name, peer] of this.#foreign) if (this.#isReported(peer)) this.#seniority.stayInTouch(name, peer.id);
  }

  get troubles(): Diagnostic[] {
    const { name, state: { clusterId } } = this.node;
    const text = `node ${name} has found the cluster with ID ${clusterId}, but no majority of it`;
    const next = "start its members. " +
      `If that cluster is obsolete, stop its nodes, and node ${name} turns to a running one in its configuration`;
    return [
      ...this.isSearching ? [diagnostic("waiting", name, text, next)] : [],
      ...this.succession.troubles,
      ...this.#seniority.troubles,
      ...[...this.#foreign].filter(([, peer]) => this.#isReported(peer))
        .map(([about, peer]) => this.#diagnose(about, peer)),
    ];
  }

  #record(from: string, id: string | undefined, hello: Hello | undefined): void {
    const nowMs = this.node.env.now();
    let peer = this.#foreign.get(from);
    const wasReported = peer !== undefined && this.#isReported(peer) && (peer.address !== "" || !hello?.address);
    if (peer === undefined || peer.id !== id || !this.#isRecent(peer)) {
      if (this.#foreign.size >= MAX_FOREIGN) this.#foreign.clear();
      this.#foreign.set(from, peer = { id, address: "", firstMs: nowMs, lastMs: nowMs, conflict: "open" });
    }
    if (peer.conflict === "ended") peer.conflict = "shared";
    peer.lastMs = nowMs;
    peer.address = hello?.address ?? peer.address;
    if (!wasReported && this.#isReported(peer)) {
      this.node.out.put({ kind: "trouble", text: this.#diagnose(from, peer).text });
    }
  }

  #isRecent({ lastMs }: ForeignPeer): boolean {
    return this.node.env.now() - lastMs < DIAGNOSTIC_INTERVALS * this.node.settings.syncIntervalMs;
  }

  /** A peer without an ID may only have missed that entry. It counts as foreign once it has had time to catch up. */
  #isReported(peer: ForeignPeer): boolean {
    const patienceMs = PATIENCE_INTERVALS * this.node.settings.syncIntervalMs;
    return peer.conflict !== "ended" && this.#isRecent(peer) &&
      (peer.id !== undefined || peer.lastMs - peer.firstMs > patienceMs);
  }

  #diagnose(peer: string, { id, address }: ForeignPeer): Diagnostic {
    const { name, state: { clusterId } } = this.node;
    const who = `node ${peer}${address && ` at ${address}`}`;
    if (this.succession.isReplaced(id)) {
      const text = `${who} has started with a state file from before the recovery`;
      const next = "stop it if it still runs, rename that file, and start it again";
      return diagnostic("replaced_cluster", peer, text, next);
    }
    const text = `${who} has ${id ? `the cluster ID ${id}` : "no cluster ID"}, and node ${name} has ${clusterId}`;
    const next =
      "they were bootstrapped separately or one was recovered. Keep all state files until you know which has your data";
    const found = diagnostic("separate_clusters", peer, text, next);
    // If a second host has a member's name, nothing is wrong with that member's configuration.
    return this.heartbeats.of(peer) === null ? found : { ...found, kind: "other" };
  }

  /** Adds a candidate for the cluster ID to an entry, until one is chosen. */
  addTo(entry: Entry | null): Entry | null {
    const { env, state: { clusterId } } = this.node;
    return entry === null || clusterId !== undefined ? entry : { ...entry, clusterId: timedClusterId(env) };
  }

  /** Returns whether to serve the request. One that names another cluster is refused. */
  serves(from: ClientAddress, { operation, requestId, clusterId: wanted }: ClientRequest): boolean {
    const { name, out, state: { clusterId } } = this.node;
    if (wanted === undefined || wanted === clusterId || operation === "status") return true;
    const ownId = clusterId === undefined ? "no ID yet" : `the ID ${clusterId}`;
    const reason = `the request is for the cluster with ID ${wanted}, and node ${name} has ` +
      `${ownId}: if the cluster was replaced, restart the client`;
    out.respond(from, { result: "refused", reason, cause: "other_cluster", requestId, node: name });
    return false;
  }
}
