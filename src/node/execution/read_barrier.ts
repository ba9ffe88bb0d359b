import { invariant } from "../../paxos/chain/invariant.ts";
import type { Poll } from "../membership/polls.ts";
import type { Asker } from "../replication/pending_updates.ts";
import { InFlightMap } from "../../common/in_flight_map.ts";
import { redirection, refuse, respond } from "./replies.ts";
import { noteLack } from "../status/recent_refusals.ts";
import type { ServingNode } from "./serving_node.ts";

/** A read that waits at the barrier. */
export interface WaitingRead {
  readonly asker: Asker;
  /** After this time, the read is dropped without an answer. */
  readonly deadlineMs: number;
  /** Set for a periodic check, whose poll is no sign of load. */
  readonly isRoutine: boolean;
  /** Called once the state is known to be current. */
  readonly proceed: () => void;
}

interface Read extends WaitingRead {
  /** `null` on a master, which needs no poll, and while `MAX_POLLS` are open. */
  poll: Poll | null;
}

/** Maximum number of pending reads per node. */
export const MAX_READS = 1024;
/** Maximum number of concurrent read polls. Further reads share the next poll, which bounds the load on peers. */
export const MAX_POLLS = 16;

/**
 * Makes reads linearizable: it holds a read until the node has applied every update that was chosen before it began.
 *
 * Suppose the reader is at instance n. If n had been decided before the read began, a majority of its members would
 * have accepted it. Any other majority shares a member with that one, and this member would report that it has accepted
 * something in n or is past n. So if a majority answers and nobody reports this, the reader knows everything that was
 * chosen before the read.
 *
 * A master skips the poll: during its lease no other node can get a value chosen, or learn a decision before it does.
 */
export class ReadBarrier {
  /** Pending reads by request ID. */
  readonly #waiting = new InFlightMap<string, Read>();
  /** The open polls, the newest last, each with its reads. A poll serves only reads that arrived before it began. */
  #polls = new Map<Poll, Set<Read>>();
  #withoutPoll = new Set<Read>();
  /** The latest poll. The reads of one batch of inputs have all arrived before it began, so they share it. */
  #latest: { readonly poll: Poll; readonly batch: number } | null = null;

  /** `node` is the node to read from. */
  constructor(readonly node: ServingNode) {}

  /** How many reads are waiting. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Lets a read proceed as soon as the state is known to be current. Copies of a waiting request are ignored. */
  wait({ asker, deadlineMs, isRoutine, proceed }: WaitingRead): void {
    if (this.#waiting.size === 0 && this.node.isMaster && this.isCurrent(null)) return proceed();
    const { requestId } = asker;
    if (this.#waiting.has(requestId)) return;
    if (this.#waiting.size >= MAX_READS) {
      const reason = `node ${this.node.name} has too many reads waiting: try again later, or ask another node`;
      noteLack(this.node, "reads");
      return refuse(this.node, asker, "busy", reason);
    }
    const read = { asker, deadlineMs, isRoutine, proceed, poll: null };
    this.#waiting.set(requestId, read);
    this.#withoutPoll.add(read);
    this.review();
  }

  /** Releases the reads that are now safe, and starts a poll for those that need one. */
  review(): void {
    if (this.#waiting.size === 0) return;
    for (const [poll, reads] of this.#polls) this.#release(reads, poll);
    const reads = this.#withoutPoll;
    if (reads.size === 0) return;
    if (this.node.isMaster) this.#release(reads, null);
    const { batch } = this.node.out;
    const unsent = this.#latest?.batch === batch && this.#polls.has(this.#latest.poll) ? this.#latest.poll : null;
    if (reads.size === 0 || (unsent === null && this.#polls.size >= MAX_POLLS)) return;
    const isRoutine = unsent === null && [...reads].every((read) => read.isRoutine);
    const poll = unsent ?? this.node.membership.polls.begin(() => this.review(), isRoutine);
    const served = this.#polls.get(poll) ?? new Set();
    for (const read of reads) {
      read.poll = poll;
      served.add(read);
    }
    this.#latest = { poll, batch };
    this.#polls.set(poll, served);
    this.#withoutPoll = new Set();
    this.#release(reads, poll);
  }

  #release(reads: ReadonlySet<Read>, poll: Poll | null): void {
    if (!this.isCurrent(poll)) return;
    for (const read of reads) {
      this.#end(read);
      read.proceed();
    }
  }

  /** If this node cannot reach a quorum, redirects its readers to a peer that can, master or not. */
  redirectAll(): void {
    const redirect = this.#waiting.size === 0
      ? null
      : redirection(this.node, this.node.membership.quorumCheck.delegate);
    if (redirect === null) return;
    for (const read of this.#waiting.values()) {
      this.#end(read);
      respond(this.node, read.asker, redirect);
    }
  }

  /** On each poll timer, drops expired reads and drives resolution of the instance that blocks a read. */
  timePasses(): void {
    const nowMs = this.node.env.now();
    for (const read of this.#waiting.values()) if (read.deadlineMs <= nowMs) this.#end(read);
    if (this.wantDecision) this.node.decisionWanted();
    if (this.#withoutPoll.size === 0) return;
    // Open polls may be stuck on stale responses. Cancel the newest and move its reads to a fresh poll.
    for (const read of [...this.#polls.values()][MAX_POLLS - 1] ?? []) {
      this.#leavePoll(read);
      this.#withoutPoll.add(read);
    }
    this.review();
  }

  /** Whether a read is blocked by a proposal that was accepted in the current instance and may have been chosen. */
  get wantDecision(): boolean {
    const { instanceNumber } = this.node;
    return [...this.#polls.keys()].some(({ answers }) =>
      [...answers.values()].some((at) => at.instanceNumber === instanceNumber && at.hasAccepted)
    );
  }

  /** Returns whether this node knows everything that was chosen before the poll began. */
  protected isCurrent(poll: Poll | null): boolean {
    const { isMaster, state: { members }, instanceNumber } = this.node;
    if (isMaster) return true;
    if (this.node.replication.stateChecksums.outvotedAt !== undefined) return false;
    return poll !== null && members.hasQuorum((name) => {
      const position = poll.answers.get(name);
      // Ignore a replaced storage ID, whose node may not know yet that it lost its vote.
      if (position === undefined || !members.isVoter(name, position.voter)) return false;
      return position.instanceNumber < instanceNumber ||
        (position.instanceNumber === instanceNumber && !position.hasAccepted);
    });
  }

  #end(read: Read): void {
    this.#waiting.delete(read.asker.requestId);
    this.#withoutPoll.delete(read);
    this.#leavePoll(read);
  }

  #leavePoll(read: Read): void {
    const { poll } = read;
    if (poll === null) return;
    read.poll = null;
    const reads = this.#polls.get(poll);
    invariant(reads !== undefined && reads.has(read), "a read waits for an open poll");
    reads.delete(read);
    if (reads.size > 0) return;
    this.#polls.delete(poll);
    this.node.membership.polls.end(poll);
  }
}
