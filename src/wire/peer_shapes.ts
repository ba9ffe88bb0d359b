// The format of the messages between nodes. Keys that this version does not know are ignored, so that later ones can say more.
import {
  anything,
  listOf,
  oneOf,
  orNull,
  type Others,
  record,
  type Shape,
  text,
  tuple,
  typed,
  variant,
  whole,
} from "./shapes.ts";

/** The longest name of a value, in UTF-16 units. */
export const MAX_KEY_UNITS = 200;

type Keys = Readonly<Record<string, Shape>>;

/** A part of a message. */
const part = (required: Keys, optional?: Keys): Shape => record(required, optional, "remove");
/** A part of the chain. All nodes must pass on the same, so it keeps even what this version does not know. */
const kept = (required: Keys, optional?: Keys): Shape => record(required, optional, "keep");

/** The name of a node or a memory. */
export const name: Shape = text(64, 1);

/** A proposal ID. */
export const proposalId: Shape = part({ number: whole(), node: name });

/** An update with its session. */
export function update(others: Others): Shape {
  return record(
    { value: orNull(text()), session: tuple([whole(), text(16), whole()]) },
    { key: text(MAX_KEY_UNITS), expect: orNull(text()), expectInstance: whole() },
    others,
  );
}

const change = variant("kind", {
  admit: (kind) => kept({ ...kind, name, address: text(300), memory: name, instead: text(100) }),
  remove: (kind) => kept({ ...kind, name, instead: text(100) }),
});
const holder = kept({ node: name, memory: name });
const entry = kept({}, {
  members: listOf(change),
  lease: holder,
  idleUpTo: whole(),
  updates: listOf(update("keep")),
  version: whole(1),
  now: whole(),
});

/** A member of the cluster. */
export function member(others: Others): Shape {
  return record({ name, address: text(300), memory: orNull(name), since: whole() }, {}, others);
}

const snapshot = kept(
  {
    members: kept({ members: listOf(member("keep"), 64), removed: listOf(member("keep"), 64) }),
    sessions: listOf(tuple([whole(), text(16), whole(), whole(), typed("boolean"), text()], 5)),
    watermark: whole(-1),
    machine: anything,
  },
  { version: whole(1), now: whole(), closedUpTo: whole(), runs: kept({ name: text(100), version: whole(1) }) },
);
const progress = part({ instanceNumber: whole(), promisedId: orNull(proposalId), acceptedId: orNull(proposalId) });
/** A monotonic clock may begin anywhere. */
const reading = typed("number");
const hello = part(
  { version: whole(1), memory: name, asks: typed("boolean") },
  {
    program: text(64),
    founders: listOf(name),
    mode: text(16),
    follows: whole(1),
    leaseWindowMs: whole(),
    timeMs: whole(),
    stampMs: reading,
    echoMs: reading,
    checksum: part({ instanceNumber: whole(), sum: whole() }),
    machine: part({ name: text(100), oldest: whole(1), newest: whole(1) }),
    progress,
    recalls: part({ memory: name, progress: orNull(progress) }),
  },
);
const instance = { instanceNumber: whole() };
const proposal = { ...instance, proposalId };
const decided = { decidedId: orNull(proposalId) };

/** Any message between nodes. */
export const peerMessage: Shape = variant("type", {
  prepare: (type) => part({ ...type, ...proposal }, decided),
  promise: (type) => part({ ...type, ...proposal, acceptedId: orNull(proposalId), acceptedValue: orNull(entry) }),
  nack: (type) => part({ ...type, ...proposal, promisedId: orNull(proposalId) }),
  accept: (type) => part({ ...type, ...proposal, value: entry }, { ...decided, ticket: whole() }),
  accepted: (type) => part({ ...type, ...proposal }),
  sync: (type) => part({ ...type, ...instance }, { ...decided, hello }),
  snapshot: (type) =>
    part({ ...type, ...instance, snapshot, lease: leaseView, answers: orNull(name) }, { memory: name }),
  join: (type) =>
    part(
      { ...type, memory: name, address: text(300), instead: orNull(text(100)) },
      { for: part({ name, version: whole(1) }) },
    ),
  position_request: (type) => part({ ...type, poll: whole() }, { wantsTicket: typed("boolean") }),
  position: (type) =>
    part(
      { ...type, ...instance, poll: whole(), voter: orNull(name), hasAccepted: typed("boolean") },
      { hasQuorum: typed("boolean"), ticket: whole() },
    ),
});

const isSaid = oneOf("none", "unknown");

function leaseView(json: unknown): string | null {
  return typeof json === "string" ? isSaid(json) : holder(json);
}
