// Messages, entries and times in words.
import type { BaseEffect } from "../../paxos/chain/ports.ts";
import { formatProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Entry } from "./exercise_chain.ts";
import type { Message, Note } from "./run.ts";

/** How a story marks the beginning and the end of an outage. */
export const MARKS = {
  "isolate": ["cut off", "reconnected"],
  "pause": ["paused", "resumed"],
  "late timers": ["timers are held up", "timers run again"],
} as const;

export function describeEntry(entry: Entry | null, leaseLabel = "a lease for"): string {
  if (typeof entry === "string") return entry === "" ? '""' : entry;
  return typeof entry?.master === "string" ? `${leaseLabel} ${entry.master}` : `${JSON.stringify(entry)}`;
}

/** Returns a text such as "accept 1.A tea @0". */
export function describeMessage(message: Message): string {
  const place = message.instanceNumber === undefined ? "" : ` @${message.instanceNumber}`;
  if (!("proposalId" in message)) return `${message.type}${place}`;
  const head = `${message.type} ${formatProposalId(message.proposalId)}`;
  if (message.type === "accept") {
    return `${head} ${describeEntry(message.value, "lease")}${place}`;
  }
  return `${head}${place}`;
}

/** Returns what a node does by sending the message, such as "promises 2.B". */
export function describeSending(message: Message): string {
  const id = "proposalId" in message ? formatProposalId(message.proposalId) : "";
  switch (message.type) {
    case "prepare":
      return `prepares ${id}`;
    case "promise":
      if (message.acceptedId === null) return `promises ${id}`;
      return `promises ${id} and reports ${describeVote(message)}`;
    case "nack":
      return `refuses ${id}`;
    case "accept":
      return `proposes ${describeEntry(message.value)} under ${id}`;
    case "accepted":
      return `accepts ${id}`;
    default:
      return `sends ${describeMessage(message)}`;
  }
}

/** Returns what a node reports about itself, such as "learns tea @0". */
export function noteOf(effect: BaseEffect): Note {
  const { kind, entry, instanceNumber, reason } = effect as BaseEffect & Record<string, unknown> & { entry: Entry };
  if (kind === "chosen") return { kind, entry, text: `learns ${describeEntry(entry)} @${instanceNumber}` };
  if (kind === "caught_up") return { kind, text: `catches up to instance ${instanceNumber}` };
  return { text: kind === "dropped" ? `drops a message (${reason})` : kind };
}

type Vote = Pick<Message & { type: "promise" }, "acceptedId" | "acceptedValue">;

export function describeVote({ acceptedId, acceptedValue }: Vote): string {
  return acceptedId === null ? "no vote" : `${describeEntry(acceptedValue)} under ${formatProposalId(acceptedId)}`;
}

/** Returns a text such as "A, B and C". */
export function describeNodes(names: Iterable<string>): string {
  return [...names].sort().join(", ").replace(/, (?=\w+$)/, " and ");
}

export function describeTime(ms: number): string {
  return Math.round(ms) < 10_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1000).toFixed(1))} s`;
}
