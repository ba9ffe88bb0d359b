// The messages that share the type `sync`.
//
// Several messages are a `sync` with one more field. This module tells them apart and builds them. Do not add a kind:
// give a new message its own type (see "Disguises" in docs/internals/protocol.md).
import type { ProposalId } from "../paxos/instance/proposal_id.ts";
import type { Update } from "../store/entry.ts";
import type { Digest } from "../store/rows/changes.ts";
import type { Flow } from "./chunks.ts";
import type { CommandRun, Fetch, Hello, Overlong, PeerMessage, Slice, SyncMessage } from "./messages.ts";
import type { Successor } from "./successor.ts";

/**
 * The field that marks each kind. A message in which none has a value is a `position`.
 *
 * No node sends two marks in one message. If that happens, the first one counts.
 */
const MARKS = {
  flow: "flow",
  fetch: "fetch",
  piece: "piece",
  forward: "updates",
  heartbeat: "hello",
  run: "run",
  overlong: "overlong",
  successor: "successor",
  decision: "decidedId",
} as const;

/** The fields that say nothing about the kind. */
type OtherField =
  | ("type" | "instanceNumber")
  // Part of a `forward`.
  | (keyof ForwardedChange | "relay")
  // Flow control adds it to a `fetch` or a `heartbeat`.
  | "has"
  // `Place` declares these for the messages of Paxos.
  | ("ticket" | "mayLag" | "learners");

type MarkedKind = keyof typeof MARKS;
type Mark<Kind extends SyncKind> = typeof MARKS[Kind & MarkedKind];
type None<Field extends never> = Field;
/** Fails to compile if a field of `SyncMessage` is neither in `MARKS` nor an `OtherField`. */
type _Unclassified = None<Exclude<keyof SyncMessage, Mark<SyncKind> | OtherField>>;

/** What a `sync` means. The constructors below describe each kind. */
export type SyncKind = MarkedKind | "position";

/** A `sync` of one kind. */
export type Sync<Kind extends SyncKind> =
  & Extract<PeerMessage, SyncMessage>
  & { readonly [Field in Mark<Kind>]: NonNullable<SyncMessage[Field]> };

/** A message with its kind, so that a `switch` on the kind narrows the message. */
export type ClassifiedSync = { [Kind in SyncKind]: { readonly kind: Kind; readonly sync: Sync<Kind> } }[SyncKind];

/** An operator's request that a follower forwards to its leader. */
export type ForwardedChange = Pick<SyncMessage, "removal" | "skipTo">;

const MARKED_KINDS = Object.keys(MARKS) as readonly MarkedKind[];

function kindOf(sync: SyncMessage): SyncKind {
  for (const kind of MARKED_KINDS) if (sync[MARKS[kind]]) return kind;
  return "position";
}

/** Returns the kind of a `sync`, with the message itself. */
export function classifySync(sync: SyncMessage): ClassifiedSync {
  return { kind: kindOf(sync), sync } as ClassifiedSync;
}

/** Returns whether a message is a `sync` of this kind. */
export function isSync<Kind extends MarkedKind>(message: PeerMessage, kind: Kind): message is Sync<Kind> {
  // Every message passes several of these tests, so the usual answer must not need a search.
  return message.type === "sync" && message[MARKS[kind]] !== undefined && kindOf(message) === kind;
}

/** Returns whether a message asks for a slice. Its sender has then begun a transfer, made progress, or timed out. */
export function isFetch(message: PeerMessage): boolean {
  return isSync(message, "fetch");
}

/** Returns the fields of flow control, if it is such a message. */
export function flowOf(message: PeerMessage): Flow | undefined {
  return isSync(message, "flow") ? message.flow : undefined;
}

/** Returns the heartbeat, if it is such a message. */
export function helloOf(message: PeerMessage): Hello | undefined {
  return isSync(message, "heartbeat") ? message.hello : undefined;
}

/** Tells a peer the sender's instance, so that the one that is behind can catch up. */
export function positionSync(instanceNumber: number): Sync<"position"> {
  return { type: "sync", instanceNumber };
}

/** Announces which proposal was chosen in the instance before `instanceNumber`. */
export function decisionSync(instanceNumber: number, decidedId: ProposalId): Sync<"decision"> {
  return { type: "sync", instanceNumber, decidedId };
}

/** Shows that the sender is alive, and reports its configuration. */
export function heartbeatSync(instanceNumber: number, hello: Hello): Sync<"heartbeat"> {
  return { type: "sync", instanceNumber, hello };
}

/** Asks the leader to propose updates, a change, or both. `updates` marks the kind, so it is sent even if empty. */
export function forwardSync(
  instanceNumber: number,
  updates: readonly Update[],
  change: ForwardedChange | null,
): Sync<"forward"> {
  return { type: "sync", instanceNumber, updates, ...change };
}

/** Shares the outputs of slow commands. A run without outputs gives up the sender's reservation. */
export function runSync(instanceNumber: number, run: CommandRun): Sync<"run"> {
  return { type: "sync", instanceNumber, run };
}

/** Warns the peers of a call that exceeded the time limit. */
export function overlongSync(instanceNumber: number, overlong: Overlong): Sync<"overlong"> {
  return { type: "sync", instanceNumber, overlong };
}

/** Asks a donor for the next slice of its store. */
export function fetchSync(instanceNumber: number, fetch: Fetch): Sync<"fetch"> {
  return { type: "sync", instanceNumber, fetch };
}

/** Answers a `fetch` with a slice that is not the last, and the size of the whole store. */
export function pieceSync(instanceNumber: number, slice: Slice, size: Digest): Sync<"piece"> {
  return { type: "sync", instanceNumber, piece: { slice, size } };
}

/** Wraps a message of flow control. It has no position, and bypasses the `Outbox`, which would add the cluster ID. */
export function flowSync(flow: Flow, clusterId: string | undefined): Sync<"flow"> {
  return { type: "sync", instanceNumber: 0, flow, ...(clusterId !== undefined && { clusterId }) };
}

/** The instance number in a reply to another cluster. Such a message gets no reply, or the exchange would never end. */
export const FOREIGN_REPLY_INSTANCE = 0;

/** Answers a node of another cluster or mode, so that it notices the conflict. A recovered cluster adds `successor`. */
export function foreignReplySync(successor?: Successor): Sync<"position"> | Sync<"successor"> {
  return { type: "sync", instanceNumber: FOREIGN_REPLY_INSTANCE, ...(successor && { successor }) };
}
