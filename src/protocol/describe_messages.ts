// Describes messages, and the entries and values in them, in words.
import type { Entry, EntryDraft } from "../store/entry.ts";
import { describeItem, describeKey, describeParts, formatCommand, itemsOf } from "../store/entry_text.ts";
import type { PeerMessage, Place, Slice, SnapshotMessage } from "./messages.ts";
import type { ClientRequest, ClientResult, ClientUpdate } from "./requests.ts";
import type { Command } from "../store/state_machine.ts";
import type { Row } from "../store/steps.ts";
import { formatProposalId, type ProposalId } from "../paxos/instance/proposal_id.ts";

/** The longest value that is shown whole, in characters. */
const MAX_VALUE_LENGTH = 24;
/** Maximum displayed length of a user-defined command or state, in characters. */
const MAX_EXCERPT_LENGTH = 60;

/** Example: `admit B, "x"`. */
export function describeEntry(entry: EntryDraft, write = describeWrite): string {
  return describeParts(entry, itemsOf(entry).map((item) => describeItem(item, write)));
}

/** Example: `; @2 chose 4.C`, by which a node that has accepted 4.C in instance 2 learns the decision. */
export function describeDecided({ instanceNumber, decidedId }: Place): string {
  return decidedId ? `; @${instanceNumber - 1} chose ${formatProposalId(decidedId)}` : "";
}

/** Example: `prepare 4.C @3`. */
function describeRound({ type, proposalId, instanceNumber }: Extract<PeerMessage, { proposalId: unknown }>): string {
  return `${type} ${formatProposalId(proposalId)} @${instanceNumber}`;
}

/** `write` describes the key and the value of an update. */
export function describeMessage(message: PeerMessage, write = describeWrite): string {
  switch (message.type) {
    case "prepare":
    case "accepted":
      return describeRound(message) + describeDecided(message);
    case "promise":
      return `${describeRound(message)}, ${describeAccepted(message.acceptedId, message.acceptedValue, write)}`;
    case "nack":
      return `${describeRound(message)}, promised ${formatProposalId(message.promisedId)}`;
    case "accept":
      return `${describeRound(message)} ${describeEntry(message.value, write)}${describeDecided(message)}`;
    case "snapshot":
      return `snapshot of @${message.instanceNumber}, ${describeSnapshot(message)}`;
    case "sync":
      return `sync, is at @${message.instanceNumber}${describeDecided(message)}`;
    case "fetch":
      return `fetch ${message.since === null ? "the store" : `changes from @${message.since}`}` +
        (message.cursor ? ` and the page at ${describeValue(message.cursor.slice(1))}` : "");
    case "slice":
      return `slice, ${describeSlice(message.slice)}`;
    case "forward":
      return `forwards ${message.removal ? `the removal of ${message.removal.name}` : describeEntry(message, write)}`;
    case "join":
      if (message.for !== undefined) return `forwards the request to admit ${message.for.name}`;
      return message.instead === null ? "asks for a snapshot" : "asks for a snapshot and admission";
    case "position_request":
    case "probe":
      return "poll";
    case "ticket_request":
      return "poll for a successor";
    case "extension_request":
      return "poll to extend the lease";
    case "position": {
      const { instanceNumber, voter, hasAccepted } = message;
      const accepted = hasAccepted ? "something" : "none";
      return `poll answer: is at @${instanceNumber}${voter === null ? ", no vote" : ""}, accepted ${accepted}`;
    }
    default:
      return message.type.replace("_", " ");
  }
}

export function describeRequest(request: ClientRequest, write = describeWrite): string {
  switch (request.operation) {
    case "propose":
      return describeProposal(request.update, write);
    case "get": {
      const { key = "", batch, atLeast } = request;
      if (batch === undefined && atLeast === undefined) return "get";
      const queries = (batch ?? [key]).map((value) => write({ value })).join(" and ");
      return `request for ${queries}${atLeast === undefined ? "" : ` after @${atLeast}`}`;
    }
    case "list":
      return `request to list ${describeKey(request.key)}`;
    case "changes":
      return `request for the changes of ${describeKey(request.key)} above revision ${request.after}`;
    case "remove":
      return `request to remove ${request.member}`;
    case "create":
      return "request to create the cluster";
    case "advance":
      return `request to skip to instance ${request.instanceNumber}`;
    default:
      return request.operation;
  }
}

export function describeResult(result: ClientResult): string {
  switch (result.result) {
    case "proposed":
      return result.outcome.replace("_", " ") + (result.instanceNumber === null ? "" : ` @${result.instanceNumber}`);
    case "value":
      if (result.answers) return `${result.answers.length} answers before @${result.nodeInstanceNumber}`;
      return `value ${describeValue(result.value)}`;
    case "redirected":
      return `redirected to ${result.master}`;
    default:
      return result.result;
  }
}

export function describeAccepted(id: ProposalId | null, entry: Entry | null, write = describeWrite): string {
  return id === null || entry === null
    ? "accepted none"
    : `accepted ${formatProposalId(id)} ${describeEntry(entry, write)}`;
}

/** Example: `value "x"`. */
export function describeMachine(rows: readonly Row[]): string {
  const named = rows.map(([key, value]) => `${key === "" ? "value" : `${key} =`} ${describeValue(value)}`);
  return named.length === 0 ? "no value" : named.join(", ");
}

function describeProposal(update: ClientUpdate, write: typeof describeWrite): string {
  const { session, key = "", steps, quota, batch } = update;
  if (quota !== undefined) return describeItem({ kind: "quota", session, bytes: quota }, write);
  if (steps !== undefined) return describeItem({ kind: "transaction", session, steps }, write);
  if (batch === undefined) return `request to set ${describeItem({ ...update, kind: "put", key }, write)}`;
  return `request to run a ${describeItem({ kind: "batch", session, commands: batch }, write)}`;
}

/** In a simulation, only a state machine gets values that look like commands. */
export function describeWrite(write: Command): string {
  const { value } = write;
  return value !== null && isMachineCommand(value) ? excerpt(formatCommand(value)) : describeLiteralWrite(write);
}

/** Example: `owner = "x"`. What looks like a command may be a value, so it stays JSON, which needs no quotes. */
export function describeLiteralWrite({ key, value }: Command): string {
  const text = value === null ? "(deleted)" : isMachineCommand(value) ? excerpt(value) : describeValue(value);
  return key ? `${describeKey(key)} = ${text}` : text;
}

/** Whether the value encodes a command for a state machine. */
export function isMachineCommand(value: string): boolean {
  return value.startsWith("[") && formatCommand(value) !== value;
}

export function excerpt(text: string, length: number = MAX_EXCERPT_LENGTH): string {
  return text.length <= length ? text : `${text.slice(0, length)}...`;
}

/** Quotes a value as JSON, truncating a long one. */
export function describeValue(value: string | null): string {
  if (value === null) return "none";
  return value.length <= MAX_VALUE_LENGTH
    ? JSON.stringify(value)
    : `${JSON.stringify(value.slice(0, MAX_VALUE_LENGTH))}...`;
}

/** A summary has only a digest of its keys. */
function describeSnapshot({ snapshot: { digest, machine }, slice, lease }: SnapshotMessage): string {
  const parts = [digest === undefined ? describeMachine(machine) : `${counted(digest.keys, "key")} in all`];
  if (digest !== undefined && slice !== undefined) parts.push(describeSlice(slice));
  if (lease !== "none") parts.push(`master ${lease === "unknown" ? lease : lease.node}`);
  return parts.join(", ");
}

/** Example: `carries 3 changes since @7 and 100 keys`. */
function describeSlice({ since, changes, page }: Slice): string {
  const count = changes.reduce((sum, [, { length }]) => sum + length, 0);
  const parts = page === undefined ? [] : [counted(page.rows.length, "key")];
  if (count > 0 || page === undefined) parts.unshift(`${counted(count, "change")} since @${since}`);
  return `carries ${parts.join(" and ")}`;
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
