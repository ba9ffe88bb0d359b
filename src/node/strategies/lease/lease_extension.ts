// Keeps an idle cluster from writing to its disks for every renewal of the lease. A master is in one of three states:
//
// - Renewing: it renews through the chain. An entry with nothing but its renewal makes it idle.
// - Idle: `#idleAt` is the current instance. When the next renewal is due, it starts a poll, unless that is likely to
//   fail or `MAX_IDLE_MS` has passed. Any other entry, or a rival's prepare, returns it to renewing.
// - Polling: `#poll` is set. Once every voter has confirmed, it moves its deadlines and is idle again. After a refusal,
//   or a timeout at which a quorum has confirmed, it proposes a renewal. Without a quorum, it keeps asking.
//
// Invariants:
//
// - The master counts the extension from its first request, and each voter from its answer, so the master's ends first.
// - A confirmation counts only for its own poll and instance, and only while this node is still master.
import type { ReplicatedValue } from "../../replicated_value.ts";
import type { Outbox, TimerName } from "../../outbox.ts";
import type { ChainMessage, PositionMessage } from "../../../protocol/messages.ts";
import type { Entry } from "../../../store/entry.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import type { Lease } from "./lease.ts";

/** The fraction of the lease that a master waits for confirmations, before it renews through the chain. */
const TIMEOUT_SHARE = 1 / 20;
/** The longest time between renewals through the chain. They are needed because only a save detects a failed disk. */
const MAX_IDLE_MS = 60_000;

/**
 * Lets an idle master extend its lease by a poll, because an instance costs every node two saves. Nothing needs saving:
 * a restarted node waits for a whole window anyway.
 *
 * A quorum is not enough. That wait ends when any member reports that the lease is over, so every member must confirm.
 */
export function LeaseExtension<B extends Constructor<ReplicatedValue & { readonly lease: Lease }>>(Base: B): B {
  return class LeaseExtension extends Base {
    declare readonly out: Outbox<TimerName>;
    /** The instance after the last entry with nothing but a renewal; -1 once a poll has failed. */
    #idleAt = -1;
    #idleSinceMs = 0;
    /** Whether the lease may last longer than the chain says. */
    #isExtended = false;
    /** The open poll: the time that it would add to the lease, and the voters that have yet to confirm it. */
    #poll: { readonly gainMs: number; readonly missing: Set<string> } | null = null;
    /** The number of the latest extension, which its confirmations echo. */
    #polls = 0;
    /**
     * The peers that still owe a confirmation. Unlike `#poll`, this outlasts decisions: until they have confirmed a
     * request, the master renews through the chain instead of waiting for them again.
     */
    #unconfirmed = new Set<string>();

    override learn(entry: Entry): void {
      if (this.#isOnlyRenewal(entry)) {
        this.#idleAt = this.instanceNumber + 1;
        this.#idleSinceMs = this.env.now();
      }
      if (entry.lease !== undefined) this.#isExtended = false;
      this.#poll = null;
      super.learn(entry);
    }

    /** A membership change renews an extended lease, because a new voter has not heard of the extension. */
    override nextEntry(): Entry | null {
      const entry = super.nextEntry();
      if (entry?.members !== undefined && this.#isExtended) {
        this.lease.restore({ ...this.lease.save(), renewFromMs: this.env.now() });
      }
      return entry;
    }

    /**
     * A late candidate may have collected higher promises. A renewal through the chain finds that out before a write
     * has to.
     */
    override isCurrent(from: string, message: ChainMessage): boolean {
      if (message.type === "prepare" && from !== this.name && this.#poll === null) this.#idleAt = -1;
      return super.isCurrent(from, message);
    }

    #isOnlyRenewal(entry: Entry | null): boolean {
      return entry?.lease?.memory === this.membership.voter.storageId && entry.lease.windowMs === this.lease.windowMs &&
        Object.keys(entry).length === 1;
    }

    get #isIdleMaster(): boolean {
      return this.#idleAt === this.instanceNumber && this.paxos.proposer.accept === null && this.isMaster;
    }

    override offer(): void {
      if (!this.#isIdleMaster || !this.#isOnlyRenewal(this.nextEntry())) return super.offer();
      if (this.#poll !== null) return;
      const { lease, voters } = this;
      const timeoutMs = TIMEOUT_SHARE * lease.windowMs;
      const isHopeless = this.roundTripMs > timeoutMs ||
        this.peers.some((name) => this.membership.heartbeats.of(name) === null);
      if (isHopeless || this.env.now() - this.#idleSinceMs > MAX_IDLE_MS) return super.offer();
      const gainMs = this.env.now() + lease.masterWindowMs - lease.save().masterUntilMs;
      this.#polls++;
      const silent = this.peers.filter((name) => this.#unconfirmed.has(name));
      if (silent.length > 0) {
        // A poll would probably fail again, and waiting for that could cost the lease. Only find out whether they are
        // back.
        this.#ask(silent);
        return super.offer();
      }
      this.#poll = { gainMs, missing: new Set(voters) };
      this.#unconfirmed = new Set(this.peers);
      this.#ask(voters);
    }

    #ask(names: readonly string[]): void {
      const request = { type: "extension_request", idleAt: this.instanceNumber, number: this.#polls } as const;
      // It leaves before the save, as an accept does. Nobody would confirm it after that accept.
      for (const name of names) this.out.send(name, request, true);
      this.expectReplies(names.filter((name) => name !== this.name));
      this.out.setTimer("extension", TIMEOUT_SHARE * this.lease.windowMs);
    }

    positionHeard(from: string, message: PositionMessage): void {
      if (message.extended === this.#polls) this.#unconfirmed.delete(from);
      const poll = this.#poll;
      // Late confirmations count too: in a latency spike, they arrive before the votes for the renewal that followed.
      if (poll === null || message.poll !== undefined || !this.isMaster) return;
      if (message.extended === undefined) return this.#renewThroughChain();
      if (message.extended !== this.#polls || message.instanceNumber !== this.instanceNumber) return;
      if (this.state.members.isVoter(from, message.voter)) poll.missing.delete(from);
      if (poll.missing.size > 0) return;
      this.#poll = null;
      this.#isExtended = true;
      // Moving the old deadlines keeps the effect of a suspend during the poll.
      const { lease, out } = this;
      const { masterUntilMs, renewFromMs, ...rest } = lease.save();
      lease.restore({ ...rest, masterUntilMs: masterUntilMs + poll.gainMs, renewFromMs: renewFromMs + poll.gainMs });
      out.put({ kind: "lease", change: "renewed", holder: this.name, forMs: lease.remainingMs(this.env.now()) });
      out.setTimer("lease", 0);
    }

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      if (name !== "extension" || this.#poll === null || !this.#isIdleMaster) return;
      const { missing } = this.#poll;
      // A master that hears no quorum must not propose. The others would finish its renewal after the extension, and
      // wait for both.
      if (this.state.members.hasQuorum((member) => !missing.has(member))) this.#renewThroughChain();
      else this.#ask([...missing]);
    }

    #renewThroughChain(): void {
      this.#idleAt = -1;
      this.offerSoon();
    }
  };
}
