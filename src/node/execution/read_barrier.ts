import { type ProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Poll } from "../membership/polls.ts";
import type { Requester } from "../replication/pending_updates.ts";
import { InFlightMap } from "../../common/in_flight_map.ts";
import { redirection, refuse, respond } from "./replies.ts";
import { recordExhausted } from "../status/recent_refusals.ts";
import type { ServingNode } from "./serving_node.ts";

/** A read that waits at the barrier. */
export interface WaitingRead {
  readonly requester: Requester;
  /** After this time, the read is dropped without an answer. */
  readonly deadlineMs: number;
  /** Set for a periodic check, whose poll is no sign of load. */
  readonly isRoutine: boolean;
  /** Called once the state is known to be current. */
  readonly proceed: () => void;
}

/** Maximum number of pending reads per node. */
export const MAX_READS = 1024;
/** Maximum number of concurrent read polls. Further reads share the next poll, which bounds the load on peers. */
export const MAX_POLLS = 16;

/**
 * Makes reads linearizable: it holds a read until the node has applied all that any node had learned when it began.
 *
 * Suppose the reader is at instance n. If n had been decided before the read began, a majority of its members would
 * have accepted it. Any other majority shares a member with that one, and this member would report that it has accepted
 * something in n or is past n. So if a majority answers and nobody reports this, the reader knows everything that was
 * chosen before the read.
 *
 * An update takes effect for clients when a node first learns it. So a private vote, which only its proposer can count,
 * does not hold a read if that proposer reports that it is still counting.
 *
 * A master skips the poll: during its lease no other node can get a value chosen, or learn a decision before it does.
 */
export class ReadBarrier {
  /** The request IDs of the waiting reads. */
  readonly #waiting = new InFlightMap<string, true>();
  /** The open polls, the newest last, each with its reads. A poll serves only reads that arrived before it began. */
  readonly #polls = new Map<Poll, WaitingRead[]>();
  /** The reads that wait because `MAX_POLLS` are open. */
  #withoutPoll: WaitingRead[] = [];
  /** The latest poll. The reads of one batch of inputs have all arrived before it began, so they share it. */
  #latest: { readonly poll: Poll; readonly batch: number } | null = null;

  /** `node` is the node to read from. */
  constructor(readonly node: ServingNode) {}

  /** How many reads are waiting. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Lets a read proceed as soon as the state is known to be current. Copies of a waiting request are ignored. */
  wait(read: WaitingRead): void {
    const { node } = this;
    if (node.isMaster && this.isCurrent(null)) return read.proceed();
    const { requester } = read;
    if (this.#waiting.has(requester.requestId)) return;
    if (this.#waiting.size >= MAX_READS) {
      recordExhausted(node, "reads");
      const reason = `node ${node.name} has too many reads waiting: try again later, or ask another node`;
      return refuse(node, requester, "busy", reason);
    }
    this.#waiting.set(requester.requestId, true);
    const unsent = this.#latest?.batch === node.out.batch ? this.#polls.get(this.#latest.poll) : undefined;
    (unsent ?? this.#withoutPoll).push(read);
    if (unsent === undefined) this.review();
  }

  /** Releases the reads that are now safe, and starts a poll for those that need one. */
  review(): void {
    if (this.#waiting.size === 0) return;
    for (const poll of this.#polls.keys()) if (this.isCurrent(poll)) this.#release(this.#endPoll(poll));
    const reads = this.#withoutPoll;
    if (reads.length === 0 || this.#polls.size >= MAX_POLLS) return;
    this.#withoutPoll = [];
    if (this.node.isMaster && this.isCurrent(null)) return this.#release(reads);
    const isRoutine = reads.every(({ isRoutine }) => isRoutine);
    const poll = this.node.membership.polls.begin(() => this.review(), { isRoutine, forRead: true });
    this.#latest = { poll, batch: this.node.out.batch };
    this.#polls.set(poll, reads);
    // A sole member is a quorum by itself.
    if (this.isCurrent(poll)) this.#release(this.#endPoll(poll));
  }

  #release(reads: readonly WaitingRead[]): void {
    for (const { requester, proceed } of reads) {
      this.#waiting.delete(requester.requestId);
      proceed();
    }
  }

  /** Returns the reads that have waited for the poll. */
  #endPoll(poll: Poll): WaitingRead[] {
    const reads = this.#polls.get(poll)!;
    this.#polls.delete(poll);
    this.node.membership.polls.end(poll);
    return reads;
  }

  /** If this node cannot reach a quorum, redirects its readers to a peer that can, master or not. */
  redirectAll(): void {
    if (this.#waiting.size === 0) return;
    const redirect = redirection(this.node, this.node.membership.quorumCheck.delegate);
    if (redirect !== null) {
      for (const { requester } of this.#drop(() => true)) {
        respond(this.node, requester, redirect);
      }
    }
  }

  /** On each poll timer, drops expired reads and drives resolution of the instance that blocks a read. */
  timePasses(): void {
    const nowMs = this.node.env.now();
    this.#drop(({ deadlineMs }) => deadlineMs <= nowMs);
    if (this.wantDecision) this.node.decisionWanted();
    if (this.#withoutPoll.length === 0) return;
    // Open polls may be stuck on stale responses. Cancel the newest and move its reads to a fresh poll.
    const newest = [...this.#polls.keys()][MAX_POLLS - 1];
    if (newest !== undefined) this.#withoutPoll.push(...this.#endPoll(newest));
    this.review();
  }

  /** Removes and returns the matching reads, and ends the polls that are left without any. */
  #drop(matches: (read: WaitingRead) => boolean): WaitingRead[] {
    const dropped = [...this.#polls.values(), this.#withoutPoll].flat().filter(matches);
    for (const { requester } of dropped) this.#waiting.delete(requester.requestId);
    const remaining = (reads: WaitingRead[]) => reads.filter((read) => !matches(read));
    this.#withoutPoll = remaining(this.#withoutPoll);
    for (const [poll, reads] of this.#polls) {
      if (reads.every(matches)) this.#endPoll(poll);
      else this.#polls.set(poll, remaining(reads));
    }
    return dropped;
  }

  /** Whether a read is blocked by a proposal that was accepted in the current instance and may have been chosen. */
  get wantDecision(): boolean {
    const { instanceNumber } = this.node;
    for (const { answers } of this.#polls.keys()) {
      for (const at of answers.values()) if (at.instanceNumber === instanceNumber && at.hasAccepted) return true;
    }
    return false;
  }

  /** Returns whether this node knows everything that any node had learned when the poll began. */
  protected isCurrent(poll: Poll | null): boolean {
    const { isMaster, state: { members }, instanceNumber } = this.node;
    if (isMaster) return true;
    if (this.node.replication.stateChecksums.outvotedAt !== undefined) return false;
    return poll !== null && members.hasQuorum((name) => {
      const position = poll.answers.get(name);
      // Ignore a replaced storage ID, whose node may not know yet that it lost its vote.
      if (position === undefined || !members.isVoter(name, position.voter)) return false;
      if (position.instanceNumber !== instanceNumber) return position.instanceNumber < instanceNumber;
      const { hasAccepted, privateVote } = position;
      return !hasAccepted || (privateVote !== undefined && this.isStillCounted(poll, privateVote));
    });
  }

  /**
   * Returns whether the process that made a proposal has answered from this node's instance, which it has thus not
   * learned. A later process of that node has no private vote for the proposal, because it never uses the ID again.
   */
  protected isStillCounted({ answers }: Poll, proposalId: ProposalId): boolean {
    const proposer = answers.get(proposalId.node);
    const { instanceNumber, state: { members } } = this.node;
    return proposer?.instanceNumber === instanceNumber && members.isVoter(proposalId.node, proposer.voter) &&
      sameProposalId(proposer.privateVote ?? null, proposalId);
  }
}
