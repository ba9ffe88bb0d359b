import type { Heartbeats } from "./heartbeats.ts";
import type { PeerMessage, Position } from "../../protocol/messages.ts";
import type { Context } from "../context.ts";

/** Number of unanswered requests after which a peer counts as unreachable. */
const MAX_UNANSWERED = 3;
const NOT_ASKED = { times: 0, atMs: -Infinity };

/**
 * Tracks whether a majority is reachable, like CheckQuorum and PreVote in Raft.
 *
 * In a partial partition, prepares from a node without a majority cannot succeed, but would preempt a node that has
 * one. Such a node therefore sends only probes until a majority replies, and redirects its clients meanwhile.
 *
 * @internal
 */
export class QuorumCheck {
  /** Per peer, the number of unanswered requests and the time of the last one. */
  #asked = new Map<string, { readonly times: number; readonly atMs: number }>();
  #unreachable = new Set<string>();
  /** Whether each peer reports that it reaches a majority. */
  #peerHasQuorum = new Map<string, boolean | undefined>();
  /** The seat that each member last requested. This reveals a disk loss even if the member's heartbeat is lost. */
  #requestedSeats = new Map<string, string>();
  /** The delay before the next probe; 0 when not probing. */
  #pauseMs = 0;

  constructor(readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** Call this when these peers get a message that they should answer. */
  asked(names: readonly string[]): void {
    const { resendMs } = this.heartbeats.roundTrips;
    const atMs = this.node.env.now();
    for (const name of names) {
      const { times, atMs: lastMs } = this.#asked.get(name) ?? NOT_ASKED;
      // Requests within one retransmission timeout count once, since their replies may still be in flight.
      if (atMs - lastMs < resendMs) continue;
      this.#asked.set(name, { times: times + 1, atMs });
      if (times + 1 >= MAX_UNANSWERED) this.#unreachable.add(name);
    }
    if (this.#unreachable.size > 0) this.review();
  }

  /** Starts probing if no majority is reachable. Call it after a membership change. */
  review(): void {
    if (this.#pauseMs > 0 || this.hasQuorum) return;
    this.#pauseMs = this.heartbeats.roundTrips.resendMs;
    this.askAgain();
  }

  /** Marks the sender as reachable if the message is a reply. Only replies prove that both directions work. */
  heard(from: string, message: PeerMessage): void {
    if (message.type === "join" && message.for === undefined && message.instead !== null) {
      if (this.node.state.members.find(from)?.memory === message.instead) {
        this.#requestedSeats.set(from, message.instead);
      }
    }
    if (!isAnswerTo(this.node.name, message)) return;
    if (message.type === "position" && message.voter === null && this.#hasLostSeat(from)) return;
    if (this.#asked.has(from)) this.#asked.set(from, NOT_ASKED);
    if (this.#unreachable.size > 0) this.#unreachable.delete(from);
    if (this.#pauseMs === 0 || !this.hasQuorum) return;
    this.#pauseMs = 0;
    this.node.out.cancelTimer("reach");
    this.node.quorumAnswers();
  }

  /** Records whether a peer reaches a majority. */
  receivePosition(from: string, { instanceNumber, hasQuorum }: Position): void {
    this.#peerHasQuorum.set(from, hasQuorum);
    if (instanceNumber > this.node.instanceNumber) this.node.peerIsAhead(from);
  }

  /** Whether a majority is reachable. Peers are presumed reachable until requests go unanswered. */
  get hasQuorum(): boolean {
    return this.#unreachable.size === 0 || this.node.state.members.hasQuorum((name) => this.#isReachable(name));
  }

  /**
   * The peer to redirect clients to while this node has no majority, or `null`. Prefers a peer that reports having one.
   */
  get delegate(): string | null {
    if (this.hasQuorum) return null;
    const answering = this.node.peers.filter((name) => this.#peerHasQuorum.has(name) && this.#isReachable(name));
    return answering.find((name) => this.#peerHasQuorum.get(name)) ??
      answering.find((name) => this.#peerHasQuorum.get(name) === undefined) ?? null;
  }

  /** Probes all peers. Called by the `reach` timer. */
  askAgain(): void {
    const { env, out, peers } = this.node;
    if (this.#pauseMs === 0) return;
    for (const name of peers) out.send(name, { type: "probe" });
    // Count the probes too, so that clients are not redirected to a peer that has since become unreachable.
    this.asked(peers);
    out.setTimer("reach", this.#pauseMs * (1 + env.random() / 2));
    this.#pauseMs = this.heartbeats.roundTrips.nextPauseMs(this.#pauseMs);
  }

  /**
   * A peer that has lost its disk replies to probes, but cannot vote until it is readmitted. Nor can one whose file is
   * unconfirmed.
   */
  #hasLostSeat(name: string): boolean {
    const listed = this.node.state.members.find(name)?.memory ?? null;
    if (listed === null) return this.node.state.clusterId !== undefined;
    const hello = this.heartbeats.of(name);
    const isUnconfirmed = hello?.recalls !== undefined && hello.progress === undefined;
    return this.#requestedSeats.get(name) === listed || (hello?.memory ?? listed) !== listed || isUnconfirmed;
  }

  #isReachable(name: string): boolean {
    return !this.#unreachable.has(name);
  }
}

function isAnswerTo(name: string, message: PeerMessage): boolean {
  const { type } = message;
  if (type === "promise" || type === "nack" || type === "accepted") return message.proposalId.node === name;
  return type === "position" || type === "snapshot";
}
