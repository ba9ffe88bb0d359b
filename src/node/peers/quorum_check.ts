import type { Heartbeats } from "./heartbeats.ts";
import type { PeerMessage, Position } from "../messages.ts";
import type { NodeView } from "../node_view.ts";

/** A peer is silent after so many questions without an answer. */
const PATIENCE = 3;
const NOT_ASKED = { times: 0, atMs: -Infinity };

/** What it needs from its node. */
export interface QuorumCheckNode extends NodeView {
  /** Knows what the peers are, and how long their answers take. */
  readonly introductions: Heartbeats;
  /** A peer has reached a later instance. */
  peerIsAhead(name: string): void;
  /** A majority answers again. */
  quorumAnswers(): void;
}

/**
 * Knows whether a majority answers this node.
 *
 * Connections may be lost while all machines work. Then one node may still reach a majority, and others reach only that one. Their prepares
 * could never succeed, and would end the promises that it has collected. So they send none. They ask a harmless question until a majority
 * answers, and send their clients to the node that can serve them.
 */
export class QuorumCheck {
  /** How often each peer was asked without an answer, and when last. */
  #asked = new Map<string, { readonly times: number; readonly atMs: number }>();
  #silent = new Set<string>();
  /** What peers have said: whether a majority answers them. */
  #told = new Map<string, boolean | undefined>();
  /** The seat that each member has last asked for. Its introduction may be lost. */
  #wanted = new Map<string, string>();
  /** The pause before the next question, in milliseconds; 0 if nobody is being asked. */
  #pauseMs = 0;

  /** `node` is the node that asks. */
  constructor(readonly node: QuorumCheckNode) {}

  /** Call this when these peers get a message that they should answer. */
  asked(names: readonly string[]): void {
    const { env, introductions: { roundTrips: { resendMs } } } = this.node;
    const atMs = env.now();
    for (const name of names) {
      const { times, atMs: lastMs } = this.#asked.get(name) ?? NOT_ASKED;
      // Several questions at one moment are one: all of them may still be answered.
      if (atMs - lastMs < resendMs) continue;
      this.#asked.set(name, { times: times + 1, atMs });
      if (times + 1 >= PATIENCE) this.#silent.add(name);
    }
    this.review();
  }

  /** If no majority answers, asks until one does. Call it after a change of the members. */
  review(): void {
    if (this.#pauseMs > 0 || this.hasQuorum) return;
    this.#pauseMs = this.node.introductions.roundTrips.resendMs;
    this.askAgain();
  }

  /** Takes note of any message from a peer. Only answers show that messages pass in both directions. */
  heard(from: string, message: PeerMessage): void {
    if (message.type === "join" && message.for === undefined && message.instead !== null) {
      if (this.node.state.members.find(from)?.memory === message.instead) this.#wanted.set(from, message.instead);
    }
    if (!isAnswerTo(this.node.name, message)) return;
    if (message.type === "position" && message.voter === null && this.#hasLostSeat(from)) return;
    if (this.#asked.has(from)) this.#asked.set(from, NOT_ASKED);
    if (this.#silent.size > 0) this.#silent.delete(from);
    if (this.#pauseMs === 0 || !this.hasQuorum) return;
    this.#pauseMs = 0;
    this.node.out.cancelTimer("reach");
    this.node.quorumAnswers();
  }

  /** Takes note of what a peer says about its connections. */
  receivePosition(from: string, { instanceNumber, hasQuorum }: Position): void {
    this.#told.set(from, hasQuorum);
    if (instanceNumber > this.node.instanceNumber) this.node.peerIsAhead(from);
  }

  /** Whether a majority answers, as far as this node knows. A peer that was not asked counts. */
  get hasQuorum(): boolean {
    return this.#silent.size === 0 || this.node.state.members.hasQuorum((name) => this.#answers(name));
  }

  /**
   * A node that can serve the clients of this one; `null` if none is known, or if it can serve them itself. A node that does not say whether
   * a majority answers it is better than none.
   */
  get delegate(): string | null {
    if (this.hasQuorum) return null;
    const answering = this.node.peers.filter((name) => this.#told.has(name) && this.#answers(name));
    return answering.find((name) => this.#told.get(name)) ??
      answering.find((name) => this.#told.get(name) === undefined) ?? null;
  }

  /** Repeats the question. Called by the timer `reach`. */
  askAgain(): void {
    const { env, out, peers, introductions: { roundTrips } } = this.node;
    if (this.#pauseMs === 0) return;
    // The number belongs to no poll. Everybody answers it, even the first release.
    for (const name of peers) out.send(name, { type: "position_request", poll: 0 });
    // A peer that falls silent now must not get this node's clients.
    this.asked(peers);
    out.setTimer("reach", this.#pauseMs * (1 + env.random() / 2));
    this.#pauseMs = roundTrips.nextPauseMs(this.#pauseMs);
  }

  /** Such a peer answers questions, but cannot vote until a majority without it has admitted it. */
  #hasLostSeat(name: string): boolean {
    const listed = this.node.state.members.find(name)?.memory ?? null;
    if (listed === null) return false;
    return this.#wanted.get(name) === listed || (this.node.introductions.of(name)?.memory ?? listed) !== listed;
  }

  #answers(name: string): boolean {
    return !this.#silent.has(name);
  }
}

function isAnswerTo(name: string, message: PeerMessage): boolean {
  switch (message.type) {
    case "promise":
    case "nack":
    case "accepted":
      return message.proposalId.node === name;
    case "position":
    case "snapshot":
      return true;
    default:
      return false;
  }
}
