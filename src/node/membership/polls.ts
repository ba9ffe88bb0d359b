import type { Draft } from "../../common/draft.ts";
import type { Position, PositionMessage, PositionRequestMessage } from "../../protocol/messages.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { QuorumCheck } from "./quorum_check.ts";
import type { Context } from "../context.ts";
import type { StorageIdentity } from "./storage_id.ts";

/**
 * After this many timeouts, a poll is resent only once per this many, because its peers are down or wait for admission.
 */
const FAST_ROUNDS = 8;
/** Polls count up from a random number below this one. */
const POLL_START_RANGE = 2 ** 40;

/** A request for every member's position in the chain. */
export interface Poll {
  /** A number that identifies the poll. */
  readonly number: number;
  /** Whether it only checks the cluster's health, so that the text logs can leave it out. */
  readonly isRoutine: boolean;
  /** Whether it is for a read, which need not wait for any node's save. */
  readonly forRead: boolean;
  /** The answers so far, by member. */
  readonly answers: Map<string, Position>;
  /** Called after each answer. */
  readonly answered: () => void;
}

/**
 * Asks all members for their position, and repeats the request until they answer.
 *
 * @internal
 */
export class Polls {
  #open = new Map<number, Poll>();
  /** How often the timer has fired for each open poll. */
  #rounds = new WeakMap<Poll, number>();
  #lastNumber = 0;

  constructor(
    readonly node: Context,
    private readonly own: Readonly<StorageIdentity>,
    private readonly heartbeats: Heartbeats,
    private readonly quorumCheck: QuorumCheck,
  ) {}

  /** The position of this node. */
  get position(): Position {
    const { instanceNumber, paxos, out } = this.node;
    const voter = this.node.hasVote ? this.own.storageId : null;
    const hasAccepted = paxos.acceptor.acceptedId !== null;
    const privateVote = hasAccepted ? out.votes.privateIn(instanceNumber) : null;
    return privateVote ? { instanceNumber, voter, hasAccepted, privateVote } : { instanceNumber, voter, hasAccepted };
  }

  /** Begins a poll. Call `end` when you no longer need it. `answered` is called after each answer. */
  begin(answered: () => void, { isRoutine = false, forRead = false } = {}): Poll {
    // Start at a random number, so that replies to polls from before a restart do not match.
    if (this.#lastNumber === 0) this.#lastNumber = Math.floor(this.node.env.random() * POLL_START_RANGE);
    const answers = new Map<string, Position>();
    const poll: Poll = { number: ++this.#lastNumber, isRoutine, forRead, answers, answered };
    this.#open.set(poll.number, poll);
    this.#ask(poll);
    if (this.#open.size === 1) this.#setTimer();
    return poll;
  }

  /** Returns whether the poll with this number still needs answers. */
  isOpen(number: number): boolean {
    return this.#open.has(number);
  }

  /** Ends a poll. */
  end(poll: Poll): void {
    this.#open.delete(poll.number);
  }

  /** Answers a peer with the position of this node. */
  receiveRequest(from: string, { poll, isRoutine, forRead = false }: PositionRequestMessage): void {
    const { position, node: { out }, quorumCheck: { hasQuorum } } = this;
    // If a vote has just ended an instance, the answer must not overtake it, or the peer would ask for a snapshot.
    const beforeSave = forRead && (position.hasAccepted || !out.hasVoted);
    out.send(from, { type: "position", poll, ...position, hasQuorum, ...(isRoutine && { isRoutine }) }, beforeSave);
  }

  /** Answers a peer that only needs to know that this node is there. */
  receiveProbe(from: string): void {
    this.node.out.send(from, { type: "position", ...this.position, hasQuorum: this.quorumCheck.hasQuorum });
  }

  /** Records a reply to an open poll. */
  receiveAnswer(from: string, answer: PositionMessage): void {
    const { poll, instanceNumber, voter } = answer;
    const open = poll === undefined ? undefined : this.#open.get(poll);
    if (open === undefined) return;
    // A replaced host may still answer. It is behind its successor, whose answer must stand.
    const known = open.answers.get(from);
    if (voter !== null && known?.voter && known.voter !== voter && known.instanceNumber > instanceNumber) return;
    open.answers.set(from, answer);
    if (instanceNumber > this.node.instanceNumber) this.node.peerIsAhead(from);
    open.answered();
  }

  /** Retransmits open polls. Called by the `poll` timer. */
  askAgain(): void {
    for (const poll of this.#open.values()) {
      const round = (this.#rounds.get(poll) ?? 0) + 1;
      this.#rounds.set(poll, round);
      if (round < FAST_ROUNDS || round % FAST_ROUNDS === 0) this.#ask(poll);
      else poll.answers.set(this.node.name, this.position);
      // This node's own position may have changed too.
      poll.answered();
    }
    if (this.#open.size > 0) this.#setTimer();
  }

  /**
   * Also asks peers that replied as non-voters, which may have been admitted since, and those for which a replaced host
   * replied.
   */
  #ask({ number, answers, isRoutine, forRead }: Poll): void {
    const { name: self, peers, out, instanceNumber, state: { members } } = this.node;
    answers.set(self, this.position);
    const open = peers.filter((name) => {
      const { voter = null, instanceNumber: theirs = 0 } = answers.get(name) ?? {};
      return voter === null || (theirs <= instanceNumber && !members.isVoter(name, voter));
    });
    const request: Draft<PositionRequestMessage> = { type: "position_request", poll: number };
    if (isRoutine) request.isRoutine = true;
    // The messages reveal the cluster ID, which a quorum has saved only once it has voted in instance 1.
    if (forRead && instanceNumber > 1) request.forRead = true;
    for (const name of open) out.send(name, request, request.forRead);
    this.quorumCheck.asked(open);
    // The last snapshot request or its reply may have been lost.
    const ahead = peers.filter((name) => !open.includes(name) && answers.get(name)!.instanceNumber > instanceNumber);
    for (const name of ahead) this.node.peerIsAhead(name);
  }

  #setTimer(): void {
    const { node: { env, out }, heartbeats: { roundTrips } } = this;
    out.setTimer("poll", roundTrips.resendMs * (1 + env.random() / 2));
  }
}
