import type { Heartbeats } from "../peers/heartbeats.ts";
import { type MemberList, NO_SEAT, OPEN_SEAT } from "./members.ts";
import type { PeerMessage, SnapshotMessage } from "../messages.ts";
import type { NodeState } from "../node_state.ts";
import type { NodeView } from "../node_view.ts";
import type { Diagnostic } from "../diagnostic.ts";

/** How often to ask a peer for its list of members, in milliseconds. */
const ASK_PAUSE_MS = 50;
/** How long an answer from another founding counts, in units of `syncIntervalMs`. */
const VALID_INTERVALS = 8;
/** How many peers to remember. Without a secret anybody can make up names. */
const MAX_KNOWN = 256;
/** How many messages to keep until their senders have answered. */
const MAX_HELD = 32;

/** What foundings need from their node. */
export interface BootstrapNode extends NodeView {
  /** Knows the memories of the peers. */
  readonly introductions: Heartbeats;
  /** Takes part in the founding. */
  readonly seat: {
    readonly memory: string;
    readonly wasMember: boolean;
    readonly hasLeftFounding: boolean;
    leaveFounding(): void;
  };
}

/** A peer that belongs to another cluster, or wants to found another one. */
interface Outsider {
  /** The members of that cluster. */
  readonly names: string;
  /** Whether it is not founded yet. */
  readonly isFounding: boolean;
  readonly atMs: number;
}

/** A peer whose list has shown that it belongs here. */
interface Proof {
  /** The memory with which it had introduced itself last. It may have taken another one since. */
  readonly memory: string | null;
  /** The memory that came with the list. */
  readonly applicant: string | undefined;
  readonly isFounding: boolean;
}

/**
 * Tells the peers of this cluster from those of another one that was founded apart, because the configuration files named other founders.
 *
 * Every memory belongs to one cluster only. So two lists of members are of the same cluster if they have a memory in common. Before there are
 * any, both nodes must want to found a cluster of the same nodes.
 */
export class Bootstrap {
  #proofs = new Map<string, Proof>();
  #outsiders = new Map<string, Outsider>();
  #askedAtMs = new Map<string, number>();
  /** The last message of each peer that has to show where it belongs. */
  #held = new Map<string, PeerMessage>();

  /** `node` is the node whose peers to judge. */
  constructor(readonly node: BootstrapNode) {}

  /**
   * Returns whether the saved list is of no use, because the configuration file was corrected before the cluster was founded. A node that has
   * accepted something keeps its list: that vote may have founded the cluster, and must not count in another one.
   */
  isOutdated({ snapshot: { members }, acceptor: { acceptedId } }: NodeState): boolean {
    return acceptedId === null && areOpen(members) && namesOf(members) !== this.#configured;
  }

  /**
   * Returns whether the message may leave. A node that has left a founding may have a seat there. Those peers would take its proposals for
   * their own cluster's, or admit its new memory. So each receiver has to show first that it belongs here.
   */
  maySend(to: string, message: PeerMessage): boolean {
    if (!this.node.seat.hasLeftFounding) return true;
    const isUnasked = "proposalId" in message ? message.proposalId.node !== to : "decidedId" in message;
    const wantsFreeSeat = message.type === "join" && (message.instead === OPEN_SEAT || message.instead === NO_SEAT);
    if (!(isUnasked || wantsFreeSeat) || this.#hasProof(to)) return true;
    this.#ask(to);
    return false;
  }

  /** Returns whether the sender is known to belong to the cluster of this node. Otherwise it asks, and keeps the message until then. */
  admits(from: string, message: PeerMessage): boolean {
    if (!this.includes(from)) remember(this.#held, from, message, MAX_HELD);
    else if (message.type !== "join" || this.#mayApply(from, message.memory)) return true;
    this.#ask(from);
    return false;
  }

  /** A late `join` may be from the time when its sender founded another cluster. */
  #mayApply(name: string, memory: string): boolean {
    return (this.#proofs.get(name)?.applicant ?? memory) === memory;
  }

  /** Call this when a peer that may want nothing is heard. It asks again and again where the peer belongs while that is not here. */
  heard(from: string): void {
    const { members } = this.node.state;
    const mayDiffer = this.#outsiders.has(from) || !members.find(from)?.memory;
    if (!members.isFounding && mayDiffer && !this.includes(from)) this.#ask(from);
  }

  /** Returns the message that waited until its sender has shown that it belongs here, if there is one. */
  release(from: string): PeerMessage | null {
    const message = this.#held.get(from);
    if (message === undefined || !this.includes(from)) return null;
    this.#held.delete(from);
    return message;
  }

  /** Returns whether the peer is known to belong to the cluster of this node. */
  includes(name: string): boolean {
    if (name === this.node.name) return true;
    return (this.#isSeated(name) && this.#outsiders.get(name)?.isFounding !== false) || this.#hasProof(name);
  }

  #hasProof(name: string): boolean {
    const { state: { members }, introductions } = this.node;
    const memory = introductions.last(name)?.memory ?? null;
    const proof = this.#proofs.get(name);
    return proof !== undefined && proof.isFounding === members.isFounding &&
      (proof.memory === null || proof.memory === memory);
  }

  /** Takes note of a peer's list. Returns whether this node may use the snapshot. */
  hear(from: string, { snapshot: { members: theirs }, memory: applicant }: SnapshotMessage): boolean {
    const { options, state: { members }, introductions, seat } = this.node;
    const memory = introductions.last(from)?.memory ?? null;
    const { isFounding } = members;
    const areFounding = areOpen(theirs);
    const names = namesOf(theirs);
    const [known, mine] = [theirs, members.save()].map(memoriesOf);
    const isKnown = known!.includes(seat.memory);
    // A seat of the sender proves nothing: it may have entered another cluster since it introduced itself.
    const haveCommon = () => isKnown || known!.some((one) => mine!.includes(one));
    const isOutsider = isFounding === areFounding &&
      (isFounding ? names !== members.names.join(", ") : !haveCommon() && !this.#hasMissedAll(theirs));

    const isNews = isOutsider && this.#outsiders.get(from)?.names !== names;
    remember(this.#outsiders, from, isOutsider ? { names, isFounding, atMs: this.node.env.now() } : null);
    if (isNews && (!isFounding || (!options.join && this.rivals.includes(from)))) {
      this.node.out.put({ kind: "trouble", text: this.troubles.find(({ about }) => about === from)!.text });
    }
    // A cluster that exists is preferred. This memory may have a seat in the other one by now.
    const isOther = !isKnown && names !== members.names.join(", ");
    if (isFounding && !areFounding && !options.join && isOther) {
      this.#proofs.clear();
      seat.leaveFounding();
    }
    remember(this.#proofs, from, isOutsider ? null : { memory, applicant, isFounding: areFounding });
    return !isOutsider || isFounding;
  }

  /** Returns whether every member has got a new memory since this node, which has no seat, saw them. An old copy of a file looks like this. */
  #hasMissedAll({ members, removed }: MemberList): boolean {
    const { seat, instanceNumber, state } = this.node;
    const isReplaced = (name: string) =>
      [...members, ...removed].some((member) => member.name === name && member.since >= instanceNumber);
    return !seat.wasMember && state.members.save().members.every(({ name, memory }) => memory && isReplaced(name));
  }

  /** The nodes that want to found a cluster of other nodes. Until they agree, nobody founds any. */
  get rivals(): readonly string[] {
    if (!this.node.state.members.isFounding) return [];
    // A node that is told to join introduces itself without founders.
    const founds = (name: string) => {
      const hello = this.node.introductions.last(name);
      return hello === null || (hello.founders !== undefined && hello.founders.join(", ") !== this.#configured);
    };
    return this.#current.filter(([name, { isFounding }]) => isFounding && founds(name)).map(([name]) => name);
  }

  /** Returns which peers do not belong here. */
  get troubles(): Diagnostic[] {
    const { name, state: { members } } = this.node;
    const mine = members.names.join(", ");
    return this.#current.flatMap(([peer, { names, isFounding }]): Diagnostic[] => {
      if (isFounding !== members.isFounding) return [];
      const isCorrected = isFounding && mine !== this.#configured;
      const text = isCorrected
        ? `node ${name} has voted to found a cluster of ${mine} before its file was changed, and node ${peer} founds one ` +
          `of ${names}: if no value was ever chosen, delete the state of node ${name}`
        : isFounding
        ? `node ${peer} is configured to found a cluster of ${names}, and node ${name} a cluster of ${mine}`
        : `node ${peer} belongs to another cluster of the same name, with the members ${names}, and node ${name} to one ` +
          `with the members ${mine}: they were founded apart, so give one of them another "cluster" name`;
      return [{ kind: "other_configuration", about: peer, text }];
    });
  }

  /** The founders that the configuration file names. */
  get #configured(): string {
    return [...this.node.options.founders.keys()].sort().join(", ");
  }

  #isSeated(name: string): boolean {
    const memory = this.node.introductions.last(name)?.memory ?? null;
    const seated = this.node.state.members.find(name)?.memory ?? null;
    return seated !== null && (memory === null || memory === seated);
  }

  get #current(): [string, Outsider][] {
    const { env, settings: { syncIntervalMs } } = this.node;
    return [...this.#outsiders].filter(([, { atMs }]) => env.now() - atMs < VALID_INTERVALS * syncIntervalMs);
  }

  #ask(name: string): void {
    const { env, out, seat: { memory } } = this.node;
    if (env.now() - (this.#askedAtMs.get(name) ?? -Infinity) < ASK_PAUSE_MS) return;
    remember(this.#askedAtMs, name, env.now());
    out.send(name, { type: "join", memory, address: "", instead: null });
  }
}

function remember<T>(map: Map<string, T>, name: string, value: T | null, most = MAX_KNOWN): void {
  map.delete(name);
  if (value !== null) map.set(name, value);
  const [oldest] = map.keys();
  if (map.size > most) map.delete(oldest!);
}

function areOpen({ members }: MemberList): boolean {
  return members.every(({ memory }) => memory === null);
}

function namesOf({ members }: MemberList): string {
  return members.map(({ name }) => name).sort().join(", ");
}

/** Removed members count as well. After a long absence a node may know no others. */
function memoriesOf({ members, removed }: MemberList): string[] {
  return [...members, ...removed].flatMap(({ memory }) => memory ?? []);
}
