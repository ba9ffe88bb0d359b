// Decides which messages are visible, and what is written on them.
import { formatProposalId } from "../../../paxos/instance/proposal_id.ts";
import { drinkOf } from "./node_views.ts";
import type { Flight, Moment, NodeView } from "./moment.ts";

/** Which protocol details are drawn. Lessons reveal each one after explaining it. */
export interface Visibility {
  /** Proposal IDs. */
  readonly numbers?: boolean;
  /** Prepares, promises and nacks. */
  readonly promises?: boolean;
  /** Prepares alone. Without numbers they are plain questions. */
  readonly questions?: boolean;
  readonly disks?: boolean;
  /** The chain of each node, and the instance of every message and value. */
  readonly chain?: boolean;
  /** Promises that are kept for later decisions. */
  readonly lasting?: boolean;
  /** Elections, and how long each lease lasts. */
  readonly leases?: boolean;
  /** The messages that renew a lease. They never end, so without this the diagram only sums them up. */
  readonly renewals?: boolean;
  /** Late messages, which change nothing while all rules are on. */
  readonly late?: boolean;
  /** Keeps the diagram from marking a value as chosen, while the lesson asks about that. */
  readonly hidesChosen?: boolean;
  /** Messages that are not needed to understand the rules. */
  readonly housekeeping?: boolean;
}

/** What is visible once the rules of Paxos are known. */
export const PAXOS_VISIBILITY: Visibility = { numbers: true, promises: true };

/** Returns whether a message belongs in the space-time diagram. */
export function isCharted({ message, isRelevant, isLease, isRenewal }: Flight, visibility: Visibility): boolean {
  const { housekeeping, leases, renewals } = visibility;
  if (message === null) return false;
  if (housekeeping) return true;
  if (isLease) return (isRenewal ? renewals : leases) === true;
  return isRelevant && message.type !== "hello";
}

/** Returns whether a message belongs on the stage, which omits those that change nothing. */
export function isSeen(flight: Flight, moment: Moment, visibility: Visibility): boolean {
  const { message, from, to } = flight;
  const receiver = moment.nodes.get(to);
  const sender = moment.nodes.get(from);
  if (message === null || receiver === undefined || sender === undefined) return false;
  if (visibility.housekeeping) return true;
  if (moment.cuts.has(`${from}>${to}`)) return false;
  if (!isCharted(flight, visibility)) return false;
  if (message.type === "join") return !receiver.isDown && !sender.hasVote;
  if (message.type === "sync" && !message.decidedId) {
    return !visibility.late && sender.instanceNumber < receiver.instanceNumber && !receiver.isDown;
  }
  const isBehind = receiver.instanceNumber < ("instanceNumber" in message ? message.instanceNumber : 0);
  if (message.type === "snapshot") return isBehind && !receiver.isDown && receiver.drink?.value !== flight.drink;
  if (message.type === "sync") return isBehind && !receiver.isDown;
  if (!("proposalId" in message)) return false;
  const isQuestion = message.type === "prepare" && visibility.questions;
  if (!visibility.promises && !isQuestion && message.type !== "accept" && message.type !== "accepted") return false;
  // Every vote goes to all nodes. Only those to the proposer are shown.
  if (message.type === "accepted" && message.proposalId.node !== to) return false;
  if (visibility.late || flight.isLease) return true;
  const isOver = ({ instanceNumber }: NodeView) => instanceNumber > message.instanceNumber;
  if (message.type === "promise" || message.type === "nack") {
    return !isOver(receiver) && receiver.tally?.id === formatProposalId(message.proposalId);
  }
  if (message.type === "accepted") return !isOver(receiver) && !receiver.isDown;
  return !isOver(receiver) || !isOver(sender);
}

/** Returns the visible messages. If several say the same, only one is shown. */
export function seenFlights(moment: Moment, visibility: Visibility): Flight[] {
  const seen = new Map<string, Flight>();
  for (const flight of moment.flights) {
    if (isSeen(flight, moment, visibility)) seen.set(keyOf(flight, visibility), flight);
  }
  // Hide a prepare if an accept is on its way on the same link, because its proposer needs no more promises.
  return [...seen.values()].filter(({ from, to, message }) =>
    visibility.housekeeping || message?.type !== "prepare" ||
    ![...seen.values()].some((other) => other.from === from && other.to === to && other.message?.type === "accept")
  );
}

/** Messages that say the same have the same key. */
export function keyOf(flight: Flight, visibility: Visibility): string {
  return `${flight.from}>${flight.to} ${labelOf(flight, visibility).join(" ")}`;
}

/** Returns a text with its instance, such as "tea @2", if the chain is visible. */
export function inInstance(text: string, instanceNumber: number, { chain }: Visibility): string {
  return chain ? `${text} @${instanceNumber}` : text;
}

/** Names a message in the words of `paxos serve`. */
export function labelOf(
  { message, drink, topic }: Flight,
  visibility: Visibility,
): readonly [kind: string, about: string] {
  if (message === null) return ["client", ""];
  const { numbers, chain } = visibility;
  const id = numbers && "proposalId" in message
    ? inInstance(formatProposalId(message.proposalId), message.instanceNumber, visibility)
    : "";
  switch (message.type) {
    case "prepare":
      return numbers ? ["prepare", id] : [`${drink}?`, ""];
    case "promise": {
      const reported = drinkOf(message.acceptedValue, null);
      if (reported === null || message.acceptedId === null) return ["promise", id];
      return [`promise ${id},`, `accepted ${reported} ${formatProposalId(message.acceptedId)}`];
    }
    case "nack":
      return ["nack", id];
    case "accept":
      return [`accept ${topic ?? "other things"}`, id];
    case "accepted":
      return ["accepted", `${topic ?? "other things"} ${id}`.trim()];
    case "snapshot":
      return ["snapshot", chain ? `of @${message.instanceNumber}` : drink ?? "nothing"];
    case "join":
      return ["asks for", message.instead === null ? "a snapshot" : "admission"];
    case "position_request":
    case "probe":
    case "ticket_request":
    case "extension_request":
      return ["poll", ""];
    case "position":
      return ["poll answer", ""];
  }
  if (message.type !== "sync") return [message.type === "forward" ? "forwards" : message.type, ""];
  if (!message.decidedId) return chain ? ["sync,", `is at @${message.instanceNumber}`] : ["sync", ""];
  return ["sync,", `${chain ? `@${message.instanceNumber - 1} chose` : "chosen:"} ${topic ?? "other things"}`];
}

/** Returns the value that determines the colour of a message. */
export function colourOf({ message, drink }: Flight): string | null {
  if (message?.type === "promise") return drinkOf(message.acceptedValue, null);
  return message?.type === "prepare" || message?.type === "nack" ? null : drink;
}
