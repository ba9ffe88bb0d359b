// Nodes with different lists of initial members have quorums that need not intersect, so they must not count each
// other's votes. This part compares the member lists in their snapshots.
//
// It serves only until the chain has a cluster ID. From then on `Identity` has checked every message, and all peers
// pass.
//
// A storage ID belongs to only one cluster, so two member lists that share one describe the same cluster. During
// bootstrap the lists have no storage IDs yet, and must contain the same names.
//
// States of a peer:
// - Unverified: its latest message that needs verification is held, and its snapshot is requested. `hear` then
//   classifies it.
// - Verified: it holds its seat, or its list has matched (`#proofs`). The held message is released. A proof lapses when
//   the peer's storage ID changes, and one from the bootstrap lapses when that ends.
// - Foreign: its list did not match (`#foreignPeers`). A later snapshot may clear it.
// - Rival: it is foreign while both nodes are still bootstrapping. That ends when its heartbeat shows this node's
//   configuration, or when no snapshot has confirmed it for `DIAGNOSTIC_INTERVALS`.
//
// Invariants (M12 in safety.md):
// - Only the Paxos messages of verified peers count.
// - A node does not vote in an open seat while it has a rival.
// - An existing cluster takes precedence over an unfinished bootstrap. A node that has abandoned one sends its
//   proposals only to peers with a proof.
import type { Heartbeats } from "../peers/heartbeats.ts";
import { type MemberList, NO_SEAT, OPEN_SEAT } from "../../state/members.ts";
import type { PeerMessage, SnapshotHeader } from "../../protocol/messages.ts";
import type { NodeState } from "../node_state.ts";
import { type Diagnostic, diagnostic, DIAGNOSTIC_INTERVALS } from "../../protocol/diagnostic.ts";
import { setBounded } from "../bounded_map.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "../storage_id.ts";

/** Minimum interval between requests for a peer's member list. */
const ASK_PAUSE_MS = 50;
/** Maximum number of messages held for unverified senders. */
const MAX_HELD = 32;

/** A peer that belongs to, or is bootstrapping, another cluster. */
interface ForeignPeer {
  /** The members of that cluster. */
  readonly names: string;
  /** Whether that cluster is still bootstrapping. */
  readonly isFounding: boolean;
  readonly atMs: number;
}

/** Evidence from a peer's member list that it belongs to this cluster. */
interface Proof {
  /** The storage ID in the peer's latest heartbeat at that time. */
  readonly storageId: string | null;
  /** The storage ID sent with the member list. */
  readonly applicant: string | undefined;
  readonly isFounding: boolean;
}

/**
 * Keeps clusters apart that were bootstrapped under one name with different initial members.
 *
 * @internal
 */
export class Bootstrap {
  #proofs = new Map<string, Proof>();
  #foreignPeers = new Map<string, ForeignPeer>();
  #askedAtMs = new Map<string, number>();
  /** The latest message from each unverified peer. */
  #held = new Map<string, PeerMessage>();

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
  ) {}

  /**
   * Returns whether the configured initial members changed before bootstrap finished. A node that has accepted a
   * proposal keeps its saved list: that vote may have created the cluster, and must not count in another.
   */
  isOutdated({ snapshot: { members }, acceptor: { acceptedId } }: NodeState): boolean {
    return acceptedId === null && areOpen(members) && namesOf(members) !== this.#configured;
  }

  /**
   * Returns whether the message may be sent. After an abandoned bootstrap, recipients must be verified first: former
   * peers would count this node's proposals in their own cluster, or admit its new storage ID.
   */
  maySend(to: string, message: PeerMessage): boolean {
    if (!this.own.hasLeftFounding || this.#hasId) return true;
    const isUnasked = "proposalId" in message ? message.proposalId.node !== to : "decidedId" in message;
    const wantsFreeSeat = message.type === "join" && (message.instead === OPEN_SEAT || message.instead === NO_SEAT);
    if (!(isUnasked || wantsFreeSeat) || this.#hasProof(to)) return true;
    this.requestMembers(to);
    return false;
  }

  /**
   * Returns whether the sender is verified as part of this cluster. If not, holds the message and requests its member
   * list.
   */
  admits(from: string, message: PeerMessage): boolean {
    if (this.#hasId) return true;
    if (!this.includes(from)) setBounded(this.#held, from, message, MAX_HELD);
    else if (message.type !== "join" || this.#isCurrentApplicant(from, message.memory)) return true;
    this.requestMembers(from);
    return false;
  }

  /** A delayed `join` may date from the sender's bootstrap of another cluster. */
  #isCurrentApplicant(name: string, storageId: string): boolean {
    return (this.#proofs.get(name)?.applicant ?? storageId) === storageId;
  }

  /** On each sync message, requests the sender's member list unless it is known to be in this cluster. */
  heard(from: string): void {
    const { members } = this.node.state;
    const mayDiffer = this.#foreignPeers.has(from) || !members.find(from)?.memory;
    if (!members.isFounding && mayDiffer && !this.includes(from)) this.requestMembers(from);
  }

  /** Removes and returns the peer's held message once the peer is verified. */
  release(from: string): PeerMessage | null {
    const message = this.#held.get(from);
    if (message === undefined || this.#hasId || !this.includes(from)) return null;
    this.#held.delete(from);
    return message;
  }

  /** Returns whether the peer is known to belong to the cluster of this node. */
  includes(name: string): boolean {
    if (name === this.node.name || this.#hasId) return true;
    return (this.#isSeated(name) && this.#foreignPeers.get(name)?.isFounding !== false) || this.#hasProof(name);
  }

  get #hasId(): boolean {
    return this.node.state.clusterId !== undefined;
  }

  #hasProof(name: string): boolean {
    const { state: { members } } = this.node;
    const storageId = this.heartbeats.last(name)?.memory ?? null;
    const proof = this.#proofs.get(name);
    return proof !== undefined && proof.isFounding === members.isFounding &&
      (proof.storageId === null || proof.storageId === storageId);
  }

  /** Classifies the sender by the member list in its snapshot. Returns whether the snapshot may be applied. */
  hear(from: string, { snapshot: { members: theirs }, memory: applicant }: SnapshotHeader): boolean {
    if (this.#hasId) return true;
    const { options, instanceNumber, state: { members } } = this.node;
    const storageId = this.heartbeats.last(from)?.memory ?? null;
    const { isFounding } = members;
    // Only `startOver` leaves a node with members at instance 0.
    if (instanceNumber === 0 && !isFounding) return true;
    const areFounding = areOpen(theirs);
    const names = namesOf(theirs);
    const isKnown = storageIdsOf(theirs).includes(this.own.storageId);
    const isForeign = this.#isForeign(theirs);

    const isNew = isForeign && this.#foreignPeers.get(from)?.names !== names;
    setBounded(this.#foreignPeers, from, isForeign ? { names, isFounding, atMs: this.node.env.now() } : null);
    if (isNew && (!isFounding || (!options.join && this.rivals.includes(from)))) {
      this.node.out.put({ kind: "trouble", text: this.troubles.find(({ about }) => about === from)!.text });
    }
    // An existing cluster takes precedence over an unfinished bootstrap.
    const isOther = !isKnown && names !== members.names.join(", ");
    if (isFounding && !areFounding && !options.join && isOther) {
      this.#proofs.clear();
      this.node.actOn("other cluster");
    }
    setBounded(this.#proofs, from, isForeign ? null : { storageId, applicant, isFounding: areFounding });
    return !isForeign || isFounding;
  }

  /** Returns what `hear` would, without recording anything. */
  wouldApply({ snapshot: { members: theirs } }: SnapshotHeader): boolean {
    const { instanceNumber, state: { members } } = this.node;
    return this.#hasId || instanceNumber === 0 || members.isFounding || !this.#isForeign(theirs);
  }

  #isForeign(theirs: MemberList): boolean {
    const { members } = this.node.state;
    if (members.isFounding !== areOpen(theirs)) return false;
    if (members.isFounding) return namesOf(theirs) !== members.names.join(", ");
    // The sender's own seat proves nothing: it may have joined another cluster since its last heartbeat.
    const mine = [this.own.storageId, ...storageIdsOf(members.save())];
    return !storageIdsOf(theirs).some((one) => mine.includes(one)) && !this.#wereAllReplaced(theirs);
  }

  /** Forgets all peers, and trusts the next snapshot. Call it when this node turns to another cluster. */
  startOver(): void {
    this.#proofs.clear();
    this.#foreignPeers.clear();
    this.#held.clear();
    this.node.forgetPosition();
  }

  /**
   * Returns whether every member known to this never-admitted node has since been replaced, as after restoring a very
   * old file.
   */
  #wereAllReplaced({ members, removed }: MemberList): boolean {
    const { instanceNumber, state } = this.node;
    const isReplaced = (name: string) =>
      [...members, ...removed].some((member) => member.name === name && member.since >= instanceNumber);
    return !this.own.wasMember && state.members.save().members.every(({ name, memory }) => memory && isReplaced(name));
  }

  /** Peers that are bootstrapping with different initial members. Any such peer blocks the bootstrap. */
  get rivals(): readonly string[] {
    if (!this.node.state.members.isFounding) return [];
    // A node started with `join` lists no initial members in its heartbeat.
    const differs = (name: string) => {
      const hello = this.heartbeats.last(name);
      return hello === null || (hello.founders !== undefined && hello.founders.join(", ") !== this.#configured);
    };
    return this.#recentForeignPeers.flatMap(([name, { isFounding }]) => isFounding && differs(name) ? [name] : []);
  }

  /** One diagnostic for each peer of another cluster. */
  get troubles(): Diagnostic[] {
    if (this.#hasId) return [];
    const { name, state: { members } } = this.node;
    const mine = members.names.join(", ");
    return this.#recentForeignPeers.flatMap(([peer, { names, isFounding }]): Diagnostic[] => {
      if (isFounding !== members.isFounding) return [];
      if (!isFounding) {
        const text = `node ${peer} belongs to another cluster of the same name, with the members ${names}, ` +
          `and node ${name} to one with the members ${mine}`;
        const next = "they were bootstrapped separately, so keep all state files until you know which has your data";
        return [diagnostic("separate_clusters", peer, text, next)];
      }
      if (mine !== this.#configured) {
        const text = `node ${name} has voted to found a cluster of ${mine} before its file was changed, ` +
          `and node ${peer} one of ${names}`;
        const next = `if no value was ever chosen, delete the state of node ${name}`;
        return [diagnostic("other_configuration", peer, text, next)];
      }
      const text = `node ${peer} is configured to found a cluster of ${names}, and node ${name} a cluster of ${mine}`;
      return [diagnostic("other_configuration", peer, text)];
    });
  }

  /** The initial members that the configuration file names. */
  get #configured(): string {
    return [...this.node.options.founders.keys()].sort().join(", ");
  }

  #isSeated(name: string): boolean {
    const storageId = this.heartbeats.last(name)?.memory ?? null;
    const seated = this.node.state.members.find(name)?.memory ?? null;
    return seated !== null && (storageId === null || storageId === seated);
  }

  get #recentForeignPeers(): [string, ForeignPeer][] {
    const { env, settings: { syncIntervalMs } } = this.node;
    return [...this.#foreignPeers].filter(([, { atMs }]) => env.now() - atMs < DIAGNOSTIC_INTERVALS * syncIntervalMs);
  }

  /** Asks a peer for its snapshot, at a limited rate. */
  requestMembers(name: string): void {
    const { env, out } = this.node;
    if (env.now() - (this.#askedAtMs.get(name) ?? -Infinity) < ASK_PAUSE_MS) return;
    setBounded(this.#askedAtMs, name, env.now());
    out.send(name, { type: "join", memory: this.own.storageId, address: "", instead: null });
  }
}

function areOpen({ members }: MemberList): boolean {
  return members.every(({ memory }) => memory === null);
}

function namesOf({ members }: MemberList): string {
  return members.map(({ name }) => name).sort().join(", ");
}

/** Includes removed members, which may be the only ones that a long-absent node knows. */
function storageIdsOf({ members, removed }: MemberList): string[] {
  return [...members, ...removed].flatMap(({ memory }) => memory ?? []);
}
