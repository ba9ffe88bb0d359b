import { compareProposalIds } from "../../paxos/proposal_id.ts";
import type { ChainMessage, Hello, PeerProgress, Progress } from "../messages.ts";
import type { NodeView } from "../node_view.ts";
import { ROLLBACK_CHECK_TIMEOUT, withoutV1Peers } from "../versions/protocol_v1.ts";

/** What recollections need from their node. */
export interface RollbackDetectorNode extends NodeView {
  /** Decides whether the node may vote. */
  readonly seat: { readonly memory: string; readonly hasVote: boolean; renew(): void };
  /** Introduces the node to its peers. */
  readonly introductions: { ask(name: string): void };
  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void;
}

/**
 * Notices that an older copy of a state file was put back. Such a node has forgotten promises and votes.
 *
 * Each node remembers how far its peers have come. A node that starts from a file first asks them, and has no vote until all of them have
 * answered. One of them may be down, so after a while a majority is enough. If a peer remembers more than the file does, the node takes a new
 * memory, and the others have to admit it like a node that has lost its disk.
 */
export class RollbackDetector {
  #peers = new Map<string, PeerProgress>();
  /** What the state file said when this node started; `null` once the peers have confirmed it. */
  #restored: Progress | null = null;
  #beganAtMs = 0;
  /** When to ask again, in milliseconds after the start. */
  #askFromMs = 0;
  #answeredBy = new Set<string>();
  #heardOf = new Set<string>();

  /** `node` is the node that remembers. */
  constructor(readonly node: RollbackDetectorNode) {}

  /** Whether this node still asks whether its state is the newest. Until then it has no vote. */
  get isAsking(): boolean {
    return this.#restored !== null;
  }

  /** Returns what must survive a crash. */
  save(): readonly PeerProgress[] {
    return [...this.#peers.values()];
  }

  /** Restores what `save` returned. The state of the node comes from a file, too. */
  restore(peers: readonly PeerProgress[]): void {
    this.#peers = new Map(peers.map((peer) => [peer.name, peer]));
    if (this.#isOn) this.#restored = this.#progress;
  }

  /** The node starts. Its list may be older than its seat, so even a node that is no member asks. */
  start(): void {
    this.#beganAtMs = this.node.env.now();
    this.review();
  }

  /** Asks those who have not answered, or stops asking. Called by the timer `recall`. */
  review(): void {
    if (this.#restored === null) return;
    const { node, node: { peers, env, state: { members }, settings: { foundingMs, joinIntervalMs } } } = this;
    const silent = peers.filter((name) => !this.#answeredBy.has(name));
    const waitedMs = env.now() - this.#beganAtMs;
    const missing = withoutV1Peers(silent, this.#heardOf, node.state.version);
    const hasMajority = peers.length - missing.length + 1 >= members.quorumSize;
    const isEnough = silent.length === 0 || (waitedMs >= foundingMs && hasMajority);
    if (isEnough || waitedMs >= ROLLBACK_CHECK_TIMEOUT * foundingMs) {
      this.#restored = null;
      return node.offerSoon();
    }
    // The pauses grow, because nodes of the first release log each question.
    if (waitedMs >= this.#askFromMs) {
      this.#askFromMs = 2 * waitedMs + joinIntervalMs;
      for (const name of silent) node.introductions.ask(name);
    }
    node.out.setTimer("recall", joinIntervalMs);
  }

  /** Any message of a peer has arrived. */
  heard(from: string): void {
    if (this.isAsking && this.node.state.members.find(from)) this.#heardOf.add(from);
  }

  /** A peer has voted. The vote may be late, and then it must be younger than the memory that the list names. */
  heardVote(from: string, { type, instanceNumber, proposalId }: ChainMessage & { type: "promise" | "accepted" }): void {
    const { name, state: { members }, instanceNumber: current } = this.node;
    const member = this.#isOn && from !== name ? members.find(from) : undefined;
    if (!member?.memory || instanceNumber <= member.since || instanceNumber > current) return;
    const progress = { instanceNumber, promisedId: proposalId, acceptedId: type === "accepted" ? proposalId : null };
    this.#remember({ name: from, memory: member.memory, progress });
  }

  /** Whether this node wants to know what the peer remembers. */
  asks(name: string): boolean {
    return this.isAsking && !this.#answeredBy.has(name);
  }

  /** What this node tells a peer with that memory: how far it has come itself, and what it remembers of the peer. */
  tell(name: string, memory: string | undefined): Pick<Hello, "progress" | "recalls"> {
    if (!this.#isOn) return {};
    const known = this.#peers.get(name);
    return {
      ...(this.node.seat.hasVote && { progress: this.#progress }),
      ...(memory !== undefined && { recalls: { memory, progress: known?.memory === memory ? known.progress : null } }),
    };
  }

  /** Takes note of what a peer tells. */
  hear(from: string, { memory, progress, recalls }: Hello): void {
    if (!this.#isOn) return;
    if (progress !== undefined) this.#remember({ name: from, memory, progress });
    if (recalls?.memory !== this.node.seat.memory) return;
    const mine = this.#restored ?? this.#progress;
    if (recalls.progress !== null && isBehind(mine, recalls.progress)) {
      return this.#giveUp(from, mine, recalls.progress);
    }
    this.#answeredBy.add(from);
    this.review();
  }

  get #isOn(): boolean {
    return this.node.options.recalls === true;
  }

  get #progress(): Progress {
    const { instanceNumber, paxos: { acceptor: { promisedId, acceptedId } } } = this.node;
    return { instanceNumber, promisedId, acceptedId };
  }

  #remember(peer: PeerProgress): void {
    const known = this.#peers.get(peer.name);
    if (known?.memory !== peer.memory || isBehind(known.progress, peer.progress)) this.#peers.set(peer.name, peer);
  }

  #giveUp(from: string, mine: Progress, recalled: Progress): void {
    const { node, node: { name } } = this;
    const text = `node ${name} has started from an older copy of its state file: it ends at instance ` +
      `${mine.instanceNumber}, and node ${from} remembers node ${name} at instance ${recalled.instanceNumber}. ` +
      "The others have to admit it anew";
    node.out.put({ kind: "trouble", text });
    this.#restored = null;
    node.seat.renew();
  }
}

/** Returns whether a state has not come as far as the other one. */
export function isBehind(state: Progress, other: Progress): boolean {
  if (state.instanceNumber < other.instanceNumber) return true;
  if (compareProposalIds(state.promisedId, other.promisedId) < 0) return true;
  return state.instanceNumber === other.instanceNumber && compareProposalIds(state.acceptedId, other.acceptedId) < 0;
}
