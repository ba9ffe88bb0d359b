// Schemas of peer messages. Unknown keys are ignored.
import { MAX_SKIP_TO } from "../instance_numbers.ts";
import type { Hello, LeaseView, PeerMessage, Progress } from "../messages.ts";
import type { ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Predecessor } from "../heartbeat.ts";
import type { Member } from "../../store/members.ts";
import type { Snapshot } from "../../store/snapshot.ts";
import { MAX_STREAM_UNITS } from "../../store/limits.ts";
import {
  anything,
  finite,
  flag,
  type Keys,
  listOf,
  oneOf,
  openRecord,
  orNull,
  record,
  recordOf,
  type Shape,
  text,
  tuple,
  unionOf,
  type UnknownKeys,
  type Validator,
  whole,
} from "./shapes.ts";
import { entry, holder, name, operations, refusalCode, replicatedRecord, update } from "./entry_shapes.ts";
import { cursor, digest, quota, revision, slice, storeState } from "./store_shapes.ts";

export const proposalId: Shape<ProposalId> = openRecord({ number: whole(), node: name });

const leaseKeyword = oneOf("none", "unknown");
const leaseView: Shape<LeaseView> = (json) => typeof json === "string" ? leaseKeyword(json) : holder(json);
export function member(unknownKeys: UnknownKeys): Shape<Member> {
  return recordOf<Member>(unknownKeys, { name, address: text(300), memory: orNull(name), since: whole() });
}

const result = text();
const position = whole();
const resultOrPosition: Shape<string | number> = (json) => typeof json === "number" ? position(json) : result(json);
const snapshot = recordOf<Snapshot>("keep", {
  members: replicatedRecord({ members: listOf(member("keep"), 64), removed: listOf(member("keep"), 64) }),
  sessions: listOf(tuple([whole(), text(16), whole(), whole(), flag, resultOrPosition], 5)),
  watermark: whole(-1),
  machine: anything,
  version: whole(1),
  quota,
}, {
  now: whole(),
  closedUpTo: whole(),
  refusalCodes: listOf(tuple([text(16), refusalCode])),
  refusalData: listOf(tuple([text(16), text()])),
  changedIn: whole(),
  leaseWindowMs: whole(1),
  store: storeState,
  digest,
  leaseClock: replicatedRecord({ nowMs: whole(), marks: listOf(tuple([revision, whole()])) }),
  clusterId: name,
  runs: replicatedRecord({ name: text(100), version: whole(1) }),
});
const wholeOrSummary: Shape<Snapshot> = (json) => {
  const { digest, clusterId } = Object(json);
  return snapshot(json) ?? (digest === undefined || clusterId !== undefined ? null : ".digest needs a cluster ID");
};
const progress = openRecord<Progress>({
  instanceNumber: whole(),
  promisedId: orNull(proposalId),
  acceptedId: orNull(proposalId),
});
/** A monotonic clock has an arbitrary origin, so readings may be negative. */
const clockReading = finite;
export const predecessors: Shape<readonly Predecessor[]> = listOf(tuple([name, whole()]), 64);
const hello = openRecord<Hello>({ memory: name, asks: flag }, {
  program: text(64),
  founders: listOf(name),
  mode: text(16),
  follows: flag,
  timeMs: whole(),
  saveMs: whole(),
  stampMs: clockReading,
  echoMs: clockReading,
  check: clockReading,
  answersCheck: clockReading,
  checksum: openRecord({ instanceNumber: whole(), sum: whole() }),
  earlierChecksums: listOf(tuple([whole(), whole()]), 64),
  outvotedAt: whole(),
  predecessors,
  bootstrap: openRecord({ address: text(300), firstInstance: whole(1, MAX_SKIP_TO) }, { clusterId: name }),
  machine: text(100),
  recurring: whole(),
  idempotencyTtlMs: whole(),
  build: openRecord({ version: whole(1), id: whole(), outline: whole(), isDeclared: flag }, {
    hasMistake: flag,
    isOnTrial: flag,
    wantsLease: flag,
    indexState: text(16),
  }),
  calls: openRecord({ commands: listOf(whole()), queries: listOf(whole()) }),
  space: openRecord({ resource: text(16), ceiling: whole(), weight: whole() }, { entryBytes: whole() }),
  progress,
  recalls: openRecord({ memory: name, progress: orNull(progress) }),
  address: text(300),
  awayIn: whole(),
  start: finite,
  sighted: openRecord({ memory: name, start: finite, runsForMs: whole() }),
});
const streamId = text(64);
const offset = whole(0, MAX_STREAM_UNITS);
const echoed = { id: streamId, offset, sentAtMs: clockReading, tcp: flag };
const instance = { instanceNumber: whole() };
const proposal = { ...instance, proposalId };
const decided = { decidedId: orNull(proposalId) };

const message = (required: Keys, optional?: Keys): Validator =>
  record(required, { ...optional, clusterId: name }, "remove");

export const peerMessage: Shape<PeerMessage> = unionOf<PeerMessage, "type", "clusterId">("type", message, {
  prepare: [proposal, decided],
  promise: [{ ...proposal, acceptedId: orNull(proposalId), acceptedValue: orNull(entry) }, decided],
  nack: [{ ...proposal, promisedId: orNull(proposalId) }, decided],
  accept: [{ ...proposal, value: entry }, {
    ...decided,
    ticket: whole(),
    skipsPrepare: flag,
    learners: listOf(name, 64),
  }],
  accepted: [proposal, { ...decided, mayLag: flag }],
  sync: [instance, decided],
  hello: [{ ...instance, hello }, { takesChunks: flag }],
  conflict: [{}, { successor: openRecord({ predecessors, address: text(300), members: whole() }) }],
  forward: [{ ...instance, updates: listOf(update) }, {
    relay: flag,
    removal: openRecord({ name, instead: text(100), force: flag }),
    skipTo: whole(0, MAX_SKIP_TO),
  }],
  slow_run: [{ ...instance, run: openRecord({ ...instance, now: whole(), operations }) }],
  overlong: [{ ...instance, overlong: openRecord({ id: text(), name: text(), text: text() }) }],
  fetch: [{ ...instance, of: name, since: orNull(whole()), cursor: orNull(cursor), answers: orNull(name) }, {
    takesChunks: flag,
  }],
  slice: [{ ...instance, slice, size: digest }],
  snapshot: [{ ...instance, snapshot: wholeOrSummary, lease: leaseView, answers: orNull(name) }, {
    hasVote: flag,
    slice,
  }],
  join: [
    { memory: name, address: text(300), instead: orNull(text(100)) },
    { ...instance, for: openRecord({ name }) },
  ],
  position_request: [{ poll: whole() }, { isRoutine: flag, forRead: flag }],
  probe: [{}],
  ticket_request: [{}],
  extension_request: [{ idleAt: whole(), number: whole() }],
  position: [
    { ...instance, voter: orNull(name), hasAccepted: flag },
    { privateVote: proposalId, hasQuorum: flag, poll: whole(), isRoutine: flag, ticket: whole(), extended: whole() },
  ],
  chunk: [{ ...echoed, kind: oneOf("update", "proposal", "slice", "message"), length: offset, text: text() }],
  ack: [{ ...echoed, upTo: offset }],
  wants: [{ id: streamId }],
});
