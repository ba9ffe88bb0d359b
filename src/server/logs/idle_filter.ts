import type { Entry } from "../../store/entry.ts";
import { instanceAfter } from "../../protocol/instance_numbers.ts";
import type { PeerMessage, SnapshotMessage, SyncMessage } from "../../protocol/messages.ts";
import { type ClientRequest, type ClientResponse, isLiveCheck, PING } from "../../protocol/requests.ts";
import { setBounded } from "../../common/bounded_map.ts";
import { isMigration } from "../../machine/run/maintenance_updates.ts";
import type { Message, NodeEvent } from "../host/log.ts";
import { MAX_READS } from "../../node/execution/read_barrier.ts";

export type Direction = "sent" | "received";

/** Printed once, so that nobody takes the log for all of the traffic. */
export const HIDDEN_NOTICE = "hidden: heartbeats, lease renewals and idle polls; --verbose shows them";

/** The parts of an entry that a master adds to a renewal of its lease. */
const RENEWAL_PARTS: readonly string[] = ["lease", "now", "time", "leaseClockMs", "idleUpTo"];
const PAGE_PARTS: readonly string[] = [...RENEWAL_PARTS, "operations", "reservedBy"];

/**
 * The number of instances that are remembered. A node that has missed more renewals was away, and its return is shown.
 */
const MAX_ROUNDS = 4;

/**
 * Recognizes what nodes and clients repeat while nothing happens: heartbeats, lease renewals, watches and status
 * checks. The pages of a migration are hidden like renewals, because its start, failure and end are logged anyway.
 */
export class IdleFilter {
  #instanceNumber = 0;
  #master: string | null = null;
  /** Whether the latest change of the lease was a renewal. It is reported before the decision that caused it. */
  #isRenewed = false;
  /** A node without `--master` reports no changes of the lease, so only its decisions show who is master. */
  #reportsLeases = false;
  /**
   * For each recent instance, whether its messages are hidden. They are, until one shows that the instance is not just
   * a lease renewal. The index is the instance modulo `MAX_ROUNDS`.
   */
  #rounds: { readonly instanceNumber: number; isHidden: boolean }[] = [];
  /** The instance of the last snapshot that arrived, if it was hidden. */
  #hiddenSnapshot: number | null = null;
  /** The peers that have been silent since this node asked them for a snapshot. */
  readonly #silent = new Set<string>();
  /**
   * For each direction and peer, the last message if it was a hidden sync. `takeCause` returns it if a snapshot answers
   * it.
   */
  readonly #syncs = { sent: new Map<string, SyncMessage>(), received: new Map<string, SyncMessage>() };
  /** By peer, the instance of its last message. */
  readonly #positions = new Map<string, number>();
  /** By peer, the instance of the last message that told it a decision. */
  readonly #announcedInstances = new Map<string, number>();
  /** By peer, the number of the latest poll that was sent to it. Numbers rise, so a lower one is a retransmission. */
  readonly #polls = new Map<string, number>();
  /** The IDs of the latest reads by which the HTTP service and live queries test for a quorum. */
  readonly #probeIds = new Map<string, true>();
  /** By client, the request that it is waiting for, and where it was last redirected to. */
  readonly #waiting = new Map<
    string,
    Readonly<{ operation: string; subject: unknown; sequence: number }> & { master?: string }
  >();

  hides(direction: Direction, peer: string, message: Message): boolean {
    if (!("type" in message)) return this.#hidesCall(message) || this.#isRetry(peer, message);
    return direction === "sent" ? this.#hidesSent(peer, message) : this.#hidesReceived(peer, message);
  }

  #hidesSent(to: string, message: PeerMessage): boolean {
    // The report of a decision may wait for a save, and come later than a message from the next instance.
    if ("instanceNumber" in message) this.#instanceNumber = Math.max(message.instanceNumber ?? 0, this.#instanceNumber);
    if (isRoutineMessage(message)) return true;
    if (message.type === "sync" && !message.decidedId) {
      this.#syncs.sent.set(to, message);
      return true;
    }
    if (message.type === "join" && message.for === undefined) {
      if (this.#silent.has(to)) return true;
      this.#silent.add(to);
      return false;
    }
    if (message.type === "position_request") {
      if (message.poll <= (this.#polls.get(to) ?? 0)) return true;
      this.#polls.set(to, message.poll);
    }
    this.#syncs.sent.delete(to);
    if (message.type === "snapshot") return this.#skipsOnlyRenewals(message, this.#positions.get(to) ?? 0);
    if (!("decidedId" in message && message.decidedId)) return this.#hidesRenewal(message);
    const isNews = this.#announcedInstances.get(to) !== message.instanceNumber;
    this.#announcedInstances.set(to, message.instanceNumber);
    return this.#hidesRenewal(message) && (!isNews || this.#isHidden(message.instanceNumber - 1));
  }

  #hidesReceived(from: string, message: PeerMessage): boolean {
    this.#silent.delete(from);
    if ("instanceNumber" in message) this.#positions.set(from, message.instanceNumber ?? 0);
    if (isRoutineMessage(message)) return true;
    this.#syncs.received.delete(from);
    if (message.type === "sync" && !message.decidedId) {
      const isHidden = this.#areHidden(message.instanceNumber, this.#instanceNumber);
      if (isHidden) this.#syncs.received.set(from, message);
      return isHidden;
    }
    if (message.type === "snapshot") {
      const askedAt = this.#syncs.sent.get(from)?.instanceNumber ?? Infinity;
      const isHidden = this.#skipsOnlyRenewals(message, Math.min(askedAt, this.#instanceNumber));
      this.#hiddenSnapshot = isHidden ? message.instanceNumber : null;
      return isHidden;
    }
    if (!("decidedId" in message && message.decidedId)) return this.#hidesRenewal(message);
    const isNews = message.instanceNumber > this.#instanceNumber;
    return this.#hidesRenewal(message) && (!isNews || this.#isHidden(message.instanceNumber - 1));
  }

  /**
   * Returns the hidden sync that a snapshot answers, if any. Only the answer tells a request to catch up from a
   * heartbeat. `direction` is that of the sync.
   */
  takeCause(direction: Direction, peer: string, message: SnapshotMessage): SyncMessage | null {
    const sync = this.#syncs[direction].get(peer);
    this.#syncs[direction].delete(peer);
    return sync !== undefined && sync.instanceNumber < message.instanceNumber ? sync : null;
  }

  /** Returns the part of the event that is worth printing, if any. */
  filter(event: NodeEvent): NodeEvent | null {
    switch (event.kind) {
      case "listening":
        this.#instanceNumber = event.instanceNumber;
        return event;
      case "caught_up":
        if (event.instanceNumber !== this.#hiddenSnapshot) {
          this.#instanceNumber = event.instanceNumber;
          return event;
        }
        this.#instanceNumber = Math.max(event.instanceNumber, this.#instanceNumber);
        return null;
      case "chosen":
        this.#instanceNumber = Math.max(instanceAfter(event.entry, event.instanceNumber), this.#instanceNumber);
        if (!this.#reportsLeases && event.entry.lease !== undefined) {
          this.#isRenewed = event.entry.lease.node === this.#master;
          this.#master = event.entry.lease.node;
        }
        return this.#note(event.instanceNumber, this.#isRoutine(event.entry, this.#isRenewed)) ? null : event;
      case "lease":
        this.#reportsLeases = true;
        this.#isRenewed = event.change === "renewed";
        this.#master = event.change === "granted" || this.#isRenewed ? event.holder : null;
        // A renewal that is decided after the lease has ended grants a new one.
        if (this.#master === null) this.#rounds = [];
        return this.#isRenewed ? null : event;
      case "dropped": {
        const counts = new Map([...event.counts].filter(([reason]) => !event.routine?.has(reason)));
        return counts.size === 0 ? null : { ...event, counts };
      }
      default:
        return event;
    }
  }

  /**
   * Hides routine calls: status requests, pings, quorum probes, and watches, except for answers that
   * report a change.
   */
  #hidesCall(call: ClientRequest | ClientResponse): boolean {
    const isProbe = "keysOnly" in call && call.keysOnly && call.key === "" && !call.prefix;
    if (isProbe || ("operation" in call && isLiveCheck(call))) {
      setBounded(this.#probeIds, call.requestId, true, MAX_READS);
    }
    if (this.#probeIds.size > 0 && this.#probeIds.has(call.requestId)) return true;
    if ("operation" in call && call.operation === "get") return call.after !== undefined;
    if ("operation" in call && call.operation === "explain") return call.instanceNumber === PING.instanceNumber;
    if ("operation" in call) return ["status", "watch", "changes"].includes(call.operation);
    if (call.result === "status") return true;
    if (call.result === "explained") return call.decision === null;
    if (call.result === "changes") return call.changes.length === 0;
    return call.result === "updates" && call.updates.length === 0;
  }

  /**
   * Returns whether this repeats the client's last request or redirect, as happens while it waits for a quorum or a
   * master.
   */
  #isRetry(client: string, call: ClientRequest | ClientResponse): boolean {
    const waiting = this.#waiting.get(client);
    if ("operation" in call) {
      const { operation } = call;
      const subject = "update" in call ? call.update.session[1] : "key" in call ? call.key : undefined;
      const sequence = "update" in call ? call.update.session[2] : 0;
      if (waiting?.sequence === sequence && waiting.subject === subject && waiting.operation === operation) return true;
      setBounded(this.#waiting, client, { operation, subject, sequence });
      return false;
    }
    if (call.result !== "redirected") this.#waiting.delete(client);
    else if (waiting?.master === call.master) return true;
    else if (waiting !== undefined) waiting.master = call.master;
    return false;
  }

  #hidesRenewal(message: PeerMessage): boolean {
    switch (message.type) {
      case "prepare":
        return this.#note(message.instanceNumber, false);
      case "accept":
        return this.#note(message.instanceNumber, this.#isRoutine(message.value, true));
      case "accepted":
        return this.#isHidden(message.instanceNumber);
      case "sync":
        return this.#isHidden(message.instanceNumber - 1);
      default:
        return false;
    }
  }

  /**
   * Returns whether a snapshot takes its receiver, which is at instance `position`, past nothing but hidden renewals.
   * Such a snapshot answers a heartbeat that was sent just as a renewal was decided.
   */
  #skipsOnlyRenewals({ instanceNumber, answers, lease, slice }: SnapshotMessage, position: number): boolean {
    if (answers !== null || typeof lease !== "object" || lease.node !== this.#master) return false;
    if (slice?.page !== undefined || slice?.changes.some(([, { length }]) => length > 0)) return false;
    return this.#areHidden(Math.min(position, instanceNumber - 1), instanceNumber);
  }

  /** Records what a message or a decision shows of an instance, and returns whether its round is still hidden. */
  #note(instanceNumber: number, isRenewal: boolean): boolean {
    const round = this.#rounds[instanceNumber % MAX_ROUNDS];
    if (round?.instanceNumber === instanceNumber) return round.isHidden &&= isRenewal;
    if (round === undefined || round.instanceNumber < instanceNumber) {
      this.#rounds[instanceNumber % MAX_ROUNDS] = { instanceNumber, isHidden: isRenewal };
    }
    return isRenewal;
  }

  #isHidden(instanceNumber: number): boolean {
    const round = this.#rounds[instanceNumber % MAX_ROUNDS];
    return round?.instanceNumber === instanceNumber && round.isHidden;
  }

  /** Whether nothing but hidden renewals lies between two positions in the chain. */
  #areHidden(a: number, b: number): boolean {
    for (let at = Math.min(a, b); at < Math.max(a, b); at++) if (!this.#isHidden(at)) return false;
    return true;
  }

  /** Returns whether an entry has only a renewal, a page, or both. */
  #isRoutine(entry: Entry, mayRenew: boolean): boolean {
    const only = entry.operations?.length === 1 ? entry.operations[0] : undefined;
    const isPage = only?.kind === "commit" && isMigration(only.call);
    const parts = isPage ? PAGE_PARTS : RENEWAL_PARTS;
    return (entry.lease === undefined ? isPage : mayRenew && entry.lease.node === this.#master) &&
      Object.entries(entry).every(([part, value]) => parts.includes(part) || !value || value.length === 0);
  }
}

/** A probe is the heartbeat of a node that reaches no quorum. */
function isRoutineMessage(message: PeerMessage): boolean {
  switch (message.type) {
    case "position_request":
      return message.isRoutine === true;
    case "position":
      return message.isRoutine === true || (message.poll ?? message.ticket) === undefined;
    default:
      return ["hello", "conflict", "probe", "extension_request", "slow_run", "overlong"].includes(message.type);
  }
}
