// The frozen message schema of protocol version 1. Nodes of that version drop messages with unknown keys.
import type { PeerMessage } from "../../node/protocol/messages.ts";
import {
  anything,
  listOf,
  oneOf,
  orNull,
  record,
  type Shape,
  text,
  tuple,
  typed,
  variant,
  whole,
} from "../../node/wire/shapes.ts";

/** The release that a host runs. `first` supports only protocol version 1. */
export type Program = "first" | "newest";

/**
 * Returns whether a node at this protocol version may skip the rollback check, because a peer may be too old to answer.
 * Only the hosts of a storm with old releases name their program.
 */
export function maySkipRollbackCheck(hosts: readonly { readonly program?: Program }[], version: number): boolean {
  return version === 1 && hosts.some(({ program }) => program !== undefined);
}

export function understands(program: Program, message: PeerMessage): boolean {
  return program === "newest" || peerMessage(message) === null;
}

/** Returns the message as the given release sends it. Version 1 snapshots omit the sender's storage ID. */
export function writtenBy(program: Program, message: PeerMessage): PeerMessage {
  if (program === "newest" || message.type !== "snapshot") return message;
  const { memory: _, ...rest } = message;
  return rest;
}

const name: Shape = text(64, 1);

const proposalId: Shape = record({ number: whole(), node: name });

const update: Shape = record(
  { value: orNull(text()), session: tuple([whole(), text(16), whole()]) },
  { key: text(200), expect: orNull(text()), expectInstance: whole() },
);

const change = variant("kind", {
  admit: (kind) => record({ ...kind, name, address: text(300), memory: name, instead: text(100) }),
  remove: (kind) => record({ ...kind, name, instead: text(100) }),
});
const holder = record({ node: name, memory: name });
const entry = record({}, { members: listOf(change), lease: holder, updates: listOf(update) });

const member: Shape = record({ name, address: text(300), memory: orNull(name), since: whole() });

const snapshot = record({
  members: record({ members: listOf(member, 64), removed: listOf(member, 64) }),
  sessions: listOf(tuple([whole(), text(16), whole(), whole(), typed("boolean"), text()], 5)),
  watermark: whole(-1),
  machine: anything,
});
const instance = { instanceNumber: whole() };
const proposal = { ...instance, proposalId };
const decided = { decidedId: orNull(proposalId) };

const peerMessage: Shape = variant("type", {
  prepare: (type) => record({ ...type, ...proposal }, decided),
  promise: (type) => record({ ...type, ...proposal, acceptedId: orNull(proposalId), acceptedValue: orNull(entry) }),
  nack: (type) => record({ ...type, ...proposal, promisedId: orNull(proposalId) }),
  accept: (type) => record({ ...type, ...proposal, value: entry }, decided),
  accepted: (type) => record({ ...type, ...proposal }),
  sync: (type) => record({ ...type, ...instance }, decided),
  snapshot: (type) => record({ ...type, ...instance, snapshot, lease: leaseView, answers: orNull(name) }),
  join: (type) => record({ ...type, memory: name, address: text(300), instead: orNull(text(100)) }),
  position_request: (type) => record({ ...type, poll: whole() }),
  position: (type) =>
    record({ ...type, ...instance, poll: whole(), voter: orNull(name), hasAccepted: typed("boolean") }),
});

const noHolder = oneOf("none", "unknown");

function leaseView(json: unknown): string | null {
  return typeof json === "string" ? noHolder(json) : holder(json);
}
