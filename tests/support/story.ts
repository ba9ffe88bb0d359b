// Formats cluster events as one-line strings for traces and golden tests.
import { formatProposalId, type ProposalId } from "../../src/paxos/instance/proposal_id.ts";
import { describeEntry } from "../../src/store/entry_text.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { PeerMessage, Place } from "../../src/protocol/messages.ts";
import type { NodeState } from "../../src/node/node_state.ts";
import type { Announcement } from "../../src/node/ports.ts";
import type { ClientResult } from "../../src/protocol/requests.ts";

/** Formats type, proposal ID, instance and payload: `promise 2.B @1, accepted 1.A x`. */
export function formatMessage(message: PeerMessage): string {
  const { type } = message;
  const at = "instanceNumber" in message && type !== "join" ? ` @${message.instanceNumber}` : "";
  const id = "proposalId" in message ? ` ${formatProposalId(message.proposalId)}` : "";
  switch (type) {
    case "promise":
      return `promise${id}${at}, ${accepted(message.acceptedId, message.acceptedValue)}`;
    case "nack":
      return `nack${id}${at}, promised ${formatProposalId(message.promisedId)}`;
    case "accept":
      return `accept${id}${at} ${describeEntry(message.value)}${decided(message)}`;
    case "prepare":
      return `prepare${id}${at}${decided(message)}`;
    case "sync":
      return `sync${at}${decided(message)}`;
    case "position":
      return `position${at}, accepted ${message.hasAccepted ? "something" : "nothing"}`;
    default:
      return `${type}${id}${at}`;
  }
}

/** Formats the instance and acceptor state: `@1, promised 2.B, accepted 1.A x`. */
export function formatState(
  { instanceNumber, acceptor: { promisedId, acceptedId, acceptedValue } }: NodeState,
): string {
  return `@${instanceNumber}, promised ${formatProposalId(promisedId)}, ${accepted(acceptedId, acceptedValue)}`;
}

/** `chosen 1`, `unknown`, `value x`, ... */
export function formatResult(result: ClientResult): string {
  if (result.result === "value") return `value ${result.value}`;
  if (result.result !== "proposed") return result.result;
  return result.instanceNumber === null ? result.outcome : `${result.outcome} ${result.instanceNumber}`;
}

/** `learns that instance 1 chose x`, `is no longer master`, ... */
export function formatAnnouncement(event: Announcement): string {
  switch (event.kind) {
    case "chosen":
      return `learns that instance ${event.instanceNumber} chose ${describeEntry(event.entry)}`;
    case "caught_up":
      return `catches up with ${event.from} to instance ${event.instanceNumber}`;
    case "dropped":
      return `ignores ${event.reason}`;
    case "lease":
      if (event.change === "waits") return "votes for nobody yet: a lease may stand";
      if (event.change === "lost") return "is no longer master";
      return `knows the lease of ${event.holder}: ${event.change}`;
    default:
      return event.text;
  }
}

function decided({ instanceNumber, decidedId }: Place): string {
  return decidedId ? `; ${formatProposalId(decidedId)} decided @${instanceNumber - 1}` : "";
}

function accepted(id: ProposalId | null, entry: Entry | null): string {
  return entry === null ? "accepted nothing" : `accepted ${formatProposalId(id)} ${describeEntry(entry)}`;
}
