// Cluster names and addresses are reused, so a node may hear from an earlier or a separate cluster. Each cluster
// therefore has a unique ID, which its messages carry. A node with an empty disk takes the ID of the first cluster
// that it hears from. That one may be obsolete, so the node can change its mind until it is admitted.
//
// States:
// - Empty: the node gets its ID from `Bootstrap`, or in a snapshot.
// - Settled: the node has been admitted, or hears a majority of its cluster.
// - Alone: it has a cluster, but is not settled. `#intervalsAlone` counts how long.
// - Searching: it has been alone for `PATIENCE_INTERVALS`. If another cluster invites it, `#turn` restarts it
//   at instance 0 with that cluster's snapshot. It is settled again as soon as it hears a majority of its own.
//
// Invariants (M13 in safety.md):
// - No promise or vote with another cluster's ID reaches Paxos.
// - A storage ID that has been a member never turns to another cluster.
// - A node that turns proposes nothing that it was asked for before.
// - `#foreign` serves only reports and readiness, and never decides whether a message counts.
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import type { ConflictMessage, Hello, PeerMessage, SnapshotMessage } from "../../protocol/messages.ts";
import type { ClientAddress } from "../ports.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { Succession } from "./succession.ts";

/** Maximum number of reported peers. Without a secret, senders can invent names. */
const MAX_FOREIGN = 16;
/**
 * How long a new node waits for a majority of one cluster before it looks for another, in units of `syncIntervalMs`.
 */
const PATIENCE_INTERVALS = 2;

/** A peer whose messages have another cluster ID. */
interface ForeignPeer {
  readonly id: string;
  address: string;
  lastMs: number;
  /**
   * `ended`: the name has since been heard with the right ID. `shared`: and then with the wrong one again, so two hosts
   * use it.
   */
  conflict: "open" | "ended" | "shared";
}

/** Keeps clusters of the same name apart by their IDs. */
export class Identity {
  readonly #foreign = new Map<string, ForeignPeer>();
  #intervalsAlone = 0;

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    /** @internal */
    readonly succession: Succession,
  ) {}

  /**
   * Returns whether the message counts. Unless both sides have the same ID, only snapshots and requests for them get
   * through.
   */
  admits(from: string, message: PeerMessage): boolean {
    const { node, node: { state: { clusterId: own } } } = this;
    const { clusterId: theirs, type } = message;
    if (type === "snapshot" && this.prefers(message)) return this.#turn();
    if (own === theirs) {
      const peer = this.#foreign.get(from);
      if (peer?.conflict === "open") peer.conflict = "ended";
      return true;
    }
    const isPeriodic = type === "sync" || type === "hello";
    if (own === undefined) {
      // A later member may be the only one in reach, and the node's `join` goes only to those in its configuration.
      if (isPeriodic && !node.options.founders.has(from)) node.peerIsAhead(from);
      return type === "snapshot";
    }
    if (theirs === undefined) {
      if (type === "join" && message.for === undefined) node.sendSnapshot(from, message.memory);
      if (isPeriodic) node.peerIsBehind(from);
    } else {
      // An applicant that switches clusters may give up a seat, so invite it only if it is likely to be admitted here.
      const invites = type === "join" && (this.#hearsMajority || node.state.members.isVoter(from, message.memory));
      if (invites) node.sendSnapshot(from, message.memory);
      // A peer that is not a member would never learn of the conflict.
      if (isPeriodic && !node.peers.includes(from)) node.out.send(from, this.reply());
      if (isPeriodic || type === "conflict") {
        this.succession.receiveForeign(from, theirs, message);
        this.#record(from, theirs, type === "hello" ? message.hello : undefined);
      }
      node.out.drop(`${type}: of a cluster with another ID`);
    }
    return false;
  }

  /**
   * Returns the reply to a node of the cluster with another ID.
   *
   * @internal
   */
  reply(): ConflictMessage {
    return this.succession.reply(this.#hearsMajority);
  }

  /** Returns whether the snapshot makes this node turn to its cluster. */
  prefers({ answers, snapshot: { clusterId } }: SnapshotMessage): boolean {
    return this.isSearching && clusterId !== undefined && clusterId !== this.node.state.clusterId &&
      answers === this.own.storageId;
  }

  /** The storage ID stays: it has had no vote in the cluster that it leaves. */
  #turn(): true {
    this.#intervalsAlone = 0;
    this.#foreign.clear();
    this.succession.predecessors = [];
    this.node.leaveCluster();
    return true;
  }

  /**
   * Whether this storage ID was never admitted, and reaches no majority of its cluster. The first peer that it met may
   * be left from an earlier one.
   */
  get isSearching(): boolean {
    return this.#intervalsAlone >= PATIENCE_INTERVALS && this.#isAlone;
  }

  get #isAlone(): boolean {
    return !this.own.wasMember && this.node.state.clusterId !== undefined && !this.#hearsMajority;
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
  }

  get troubles(): Diagnostic[] {
    const { name, state: { clusterId } } = this.node;
    const text = `node ${name} has found the cluster with ID ${clusterId}, but no majority of it`;
    const next = "start its members, or see `paxos doctor` if they have lost their state. " +
      `If that cluster is obsolete, stop its nodes, and node ${name} joins a running one in its configuration`;
    return [
      ...this.isSearching ? [diagnostic("waiting", name, text, next)] : [],
      ...this.succession.troubles,
      ...[...this.#foreign].filter(([, peer]) => this.#isReported(peer))
        .map(([about, peer]) => this.#diagnose(about, peer)),
    ];
  }

  #record(from: string, id: string, hello: Hello | undefined): void {
    const nowMs = this.node.env.now();
    let peer = this.#foreign.get(from);
    const wasReported = peer !== undefined && this.#isReported(peer) && (peer.address !== "" || !hello?.address);
    if (peer === undefined || peer.id !== id || !this.#isRecent(peer)) {
      if (this.#foreign.size >= MAX_FOREIGN) this.#foreign.clear();
      this.#foreign.set(from, peer = { id, address: "", lastMs: nowMs, conflict: "open" });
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

  #isReported(peer: ForeignPeer): boolean {
    return peer.conflict !== "ended" && this.#isRecent(peer);
  }

  #diagnose(peer: string, { id, address }: ForeignPeer): Diagnostic {
    const { name, state: { clusterId } } = this.node;
    const who = `node ${peer}${address && ` at ${address}`}`;
    if (this.succession.isReplaced(id)) {
      const text = `${who} has started with a state file from before the recovery`;
      const next = "stop it if it still runs, rename that file, and start it again";
      return diagnostic("replaced_cluster", peer, text, next);
    }
    const text = `${who} has the cluster ID ${id}, and node ${name} has ${clusterId}`;
    const next =
      "they were created separately or one was recovered. Keep all state files until you know which has your data";
    const found = diagnostic("separate_clusters", peer, text, next);
    // If a second host has a member's name, nothing is wrong with that member's configuration.
    return this.heartbeats.of(peer) === null ? found : { ...found, kind: "other" };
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
