import type { Entry } from "../../state/entry.ts";
import type { Message, NodeEvent } from "../../server/log.ts";

/** Drops that are normal while nodes start or a master changes. The sender retries. */
const ROUTINE_DROP = /\byet\b|may not vote for its sender now|not known to have the version/;

/** Requests and responses that a client repeats while nothing happens, or that only prepare another one. */
const ROUTINE_CALLS: readonly string[] = ["status", "open", "opened", "watch", "changes"];

/** Recognizes what is neither Paxos nor a client's work: start-up, heartbeats, polls and lease renewals. */
export class IdleFilter {
  #master: string | null = null;
  /** The last instance in which the master proposed nothing but its lease. */
  #renewal = -1;
  #hasProposal = false;

  constructor(private readonly isReady: () => boolean = () => true) {}

  hides(message: Message): boolean {
    if ("operation" in message) {
      this.#hasProposal ||= message.operation === "propose";
      return ROUTINE_CALLS.includes(message.operation);
    }
    if ("result" in message) {
      if (message.result === "changes") return message.changes.length === 0;
      return message.result === "updates" ? message.updates.length === 0 : ROUTINE_CALLS.includes(message.result);
    }
    if (message.type === "sync") return message.updates === undefined;
    if (!("proposalId" in message) || !(this.#hasProposal || this.isReady())) return true;
    if (message.type === "accept") this.#renewal = this.#isRenewal(message.value) ? message.instanceNumber : -1;
    return (message.type === "accept" || message.type === "accepted") && message.instanceNumber === this.#renewal;
  }

  /** Returns the part of the event that is worth printing, if any. */
  filter(event: NodeEvent): NodeEvent | null {
    if (event.kind === "lease") {
      this.#master = event.change === "granted" || event.change === "renewed" ? event.holder : null;
      return event.change === "renewed" ? null : event;
    }
    if (event.kind === "chosen") return this.#isRenewal(event.entry) ? null : event;
    if (event.kind !== "dropped") return event;
    const counts = new Map([...event.counts].filter(([reason]) => !ROUTINE_DROP.test(reason)));
    return counts.size === 0 ? null : { ...event, counts };
  }

  #isRenewal({ lease, updates, members, version, machineVersion }: Entry): boolean {
    return lease?.node === this.#master && !updates?.length && !members?.length && !version && !machineVersion;
  }
}
