// A decision needs only a quorum, so the other followers can vote later, for many instances with one save. This
// strategy filters the node's effects: the chain still broadcasts, and some copies are held back.
//
// Under load, each voting peer is in one of two states:
//
// - In the quorum: it is sent everything at once. A peer enters `#quorum` with a vote or an answer that was still
//   needed, and displaces the peer whose last such answer is oldest.
// - Spare: its polls may be held, and also its accepts if its latest message, apart from answers to polls, was a vote
//   with `mayLag`.
//
// A peer's held messages are released when one for it cannot be held, as at a limit, when the load ends, or when the
// timer expires. That timer has three states (`#timed`):
//
// - A held message still lacks answers: the quorum has `HEDGE_MS` and a round trip to give them.
// - "idle": only decided accepts are held. They wait `IDLE_MS` for the next one.
// - `null`: nothing is held.
//
// Invariants:
//
// - The messages to one peer keep their order. Only polls that have ended are dropped.
// - The timer runs whenever something is held, so a failure in the quorum only delays a decision.
// - A retransmitted accept is never held, nor is one with a lease or a membership change.
import type { ReplicatedValue } from "../../replicated_value.ts";
import type { TimerName } from "../../outbox.ts";
import type { Effect, Input } from "../../ports.ts";
import type { PeerMessage } from "../../../protocol/messages.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import { LoadDetector, SpareFollower } from "./spare_follower.ts";

const TIMER = "thrifty";

/**
 * How long the quorum may take after this node's own save, besides its round trip, before the other peers are asked
 * too.
 */
const HEDGE_MS = 3;
/**
 * How long decided accepts wait for the next one. They must arrive before the announcement of the last decision does.
 */
const IDLE_MS = 6;
/** The longest time without a message to a spare peer, so that it stays close and can prove to be the faster one. */
const MAX_LAG_MS = 25;
/** A second limit on that time, as a fraction of the shortest retransmission timeout. */
const MAX_LAG_SHARE = 1 / 2;

type Send = Extract<Effect, { kind: "send" }>;

/** Maximum number of messages held for one peer. They arrive as a burst, which must fit in its receive buffer. */
const MAX_COUNT = 24;
/** Maximum total size of their updates, for the same reason. */
const MAX_BYTES = 64_000;

/** The accepts and polls that one peer has not been sent yet, oldest first. */
class HeldRequests {
  sends: Send[] = [];
  hasPolls = false;
  /** Whether the peer's latest message, apart from answers to polls, was a vote that allows accepts to be held. */
  mayLag = false;
  #bytes = 0;
  #releasedAtMs = -Infinity;

  /** Returns false, and holds nothing, if a limit is reached or the peer has been sent nothing since `sinceMs`. */
  hold(send: Send, bytes: number, sinceMs: number): boolean {
    if (this.sends.length >= MAX_COUNT || this.#bytes + bytes > MAX_BYTES || this.#releasedAtMs < sinceMs) return false;
    this.sends.push(send);
    this.#bytes += bytes;
    this.hasPolls ||= send.message.type !== "accept";
    return true;
  }

  releaseInto(effects: Effect[], nowMs: number): void {
    if (this.sends.length > 0) effects.push(...this.sends.splice(0));
    this.hasPolls = false;
    this.#bytes = 0;
    this.#releasedAtMs = nowMs;
  }
}

/**
 * Under load, sends accepts and polls at once only to the peers that formed the last quorum. A spare peer gets its
 * accepts in bursts, which share a save, and few of the polls. If the quorum is late, everybody is asked, and the
 * fastest peers form the next one.
 *
 * It only delays, drops and repeats messages, as a network may, so it cannot affect safety.
 *
 * Source: Moraru, Andersen and Kaminsky, *There Is More Consensus in Egalitarian Parliaments*, SOSP 2013.
 */
export function Thrifty<B extends Constructor<ReplicatedValue>>(Base: B): B {
  return class Thrifty extends SpareFollower(Base) {
    readonly #load = new LoadDetector(this);
    /** By peer; empty without load. */
    readonly #held = new Map<string, HeldRequests>();
    /** The peers whose answers were needed most recently. */
    #quorum: readonly string[] = [];
    /** What the timer is set for. */
    #timed: Send | "idle" | null = null;
    /** Whether the timer has expired since the last `takeEffects`. */
    #hasTimedOut = false;

    override step(input: Input): void {
      if (input.kind === "message") this.#heard(input.from, input.message);
      super.step(input);
    }

    #heard(from: string, message: PeerMessage): void {
      const held = this.#held.get(from);
      // Any other message than a vote may be on behalf of a client.
      if (held !== undefined && message.type !== "position") held.mayLag = "mayLag" in message && !!message.mayLag;
      const isNeeded = message.type === "position"
        ? message.voter !== null && message.poll !== undefined && this.membership.polls.isOpen(message.poll)
        : message.type === "accepted" && message.instanceNumber === this.instanceNumber && this.promisedEarlier;
      if (!isNeeded || !this.voters.includes(from)) return;
      this.#load.countRound();
      if (this.#quorum[0] === from) return;
      this.#quorum = [from, ...this.#quorum.filter((name) => name !== from)].slice(0, this.quorumSize - 1);
    }

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      if (name === TIMER) this.#hasTimedOut = true;
    }

    override takeEffects(): Effect[] {
      const effects = super.takeEffects();
      const { isUnderLoad } = this.#load;
      if (!isUnderLoad && this.#held.size === 0) return effects;
      const nowMs = this.env.now();
      for (const held of this.#held.values()) {
        if (!held.hasPolls) continue;
        held.sends = held.sends.filter(({ message }) => message.type === "accept" || this.#isAwaited(message));
      }
      const passed = this.#withoutHeld(effects, nowMs);
      if (this.#hasTimedOut || !isUnderLoad) this.#held.forEach((held) => held.releaseInto(passed, nowMs));
      this.#hasTimedOut = false;
      if (!isUnderLoad) this.#held.clear();
      this.#updateTimer(passed);
      return passed;
    }

    /** Returns the effects that are not held. Sending a message to a peer first releases what was held for it. */
    #withoutHeld(effects: readonly Effect[], nowMs: number): Effect[] {
      const passed: Effect[] = [];
      // Within a broadcast, the quorum's copies must not queue behind a burst.
      const toSpares: Send[] = [];
      for (const effect of effects) {
        const send = effect.kind === "send" ? effect : undefined;
        if (toSpares.length > 0 && send?.message !== toSpares.at(-1)!.message) passed.push(...toSpares.splice(0));
        const held = send && this.#heldFor(send.to);
        if (send === undefined || held === undefined) passed.push(effect);
        else if (!this.#holds(send, held, nowMs)) {
          const list: Effect[] = this.#quorum.includes(send.to) ? passed : toSpares;
          held.releaseInto(list, nowMs);
          list.push(send);
        }
      }
      return toSpares.length === 0 ? passed : passed.concat(toSpares);
    }

    #heldFor(name: string): HeldRequests | undefined {
      if (!this.#held.has(name) && this.voters.includes(name)) this.#held.set(name, new HeldRequests());
      return this.#held.get(name);
    }

    #holds(send: Send, held: HeldRequests, nowMs: number): boolean {
      if (this.#quorum.includes(send.to) || this.#quorum.length < this.quorumSize - 1) return false;
      const { message, beforeSave } = send;
      const sinceMs = nowMs - Math.min(MAX_LAG_MS, this.settings.retransmitMinMs * MAX_LAG_SHARE);
      if (message.type === "position_request") {
        // A follower's read may need a decision that only the leader knows.
        const isFollowing = (this.paxos.acceptor.acceptedId?.node ?? this.name) !== this.name;
        return !isFollowing && this.#isAwaited(message) && held.hold(send, 0, sinceMs);
      }
      // Only the first transmission leaves before the save.
      if (message.type !== "accept" || !beforeSave || !held.mayLag || !this.promisedEarlier) return false;
      // The queue includes the entry, so its size is an upper bound.
      return (message.value.lease ?? message.value.members) === undefined &&
        held.hold(send, this.replication.proposals.bytes, sinceMs);
    }

    /** Returns whether an accept or poll still lacks answers. */
    #isAwaited(message: PeerMessage): boolean {
      return message.type === "position_request"
        ? this.membership.polls.isOpen(message.poll)
        : message.type === "accept" && message.instanceNumber === this.instanceNumber;
    }

    #updateTimer(effects: Effect[]): void {
      let timed: Send | "idle" | null = null;
      for (const { sends, hasPolls } of this.#held.values()) {
        if (sends.length === 0 || (timed !== null && timed !== "idle")) continue;
        // Of the accepts, only the last can be for the current instance.
        const oldest = hasPolls ? sends.find(({ message }) => this.#isAwaited(message)) : sends.at(-1);
        timed = oldest !== undefined && this.#isAwaited(oldest.message) ? oldest : "idle";
      }
      if (timed === this.#timed) return;
      this.#timed = timed;
      const delayMs = timed === "idle" ? IDLE_MS : HEDGE_MS + this.membership.heartbeats.roundTrips.quorumMs;
      effects.push(
        timed === null ? { kind: "cancel_timer", name: TIMER } : { kind: "set_timer", name: TIMER, delayMs },
      );
    }
  };
}
