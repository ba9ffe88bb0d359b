// Schemas of an entry and its parts.
import { MAX_SKIP_TO } from "../instance_numbers.ts";
import type { Entry, Holder } from "../../store/entry.ts";
import type {
  BatchCommand,
  EarlierUpdate,
  Invocation,
  Operation,
  Policy,
  RangeChange,
  SessionTag,
  Update,
} from "../../store/operations.ts";
import type { Refusal, RefusalCode } from "../../store/refusals.ts";
import { idempotencyKeyError, MAX_BATCH_CALLS, MAX_KEY_UNITS } from "../../store/limits.ts";
import {
  type Fields,
  flag,
  listOf,
  orNull,
  record,
  recordOf,
  type Shape,
  text,
  tuple,
  unionOf,
  type Validator,
  variant,
  whole,
} from "./shapes.ts";
import { quota, revision, steps, storedId } from "./store_shapes.ts";

/** An object whose unknown keys are preserved, because every node must forward replicated data unchanged. */
export function replicatedRecord<T>(...fields: Fields<NoInfer<T>>): Shape<T> {
  return recordOf<T>("keep", ...fields);
}

/** A node name or storage ID. */
export const name: Shape<string> = text(64, 1);

export const idempotencyKey: Validator = (json) => idempotencyKeyError(json) && " is invalid";
const withoutKey = tuple([text()]);
const withKey = tuple([text(), idempotencyKey]);
const batchCommand: Validator = (json) => (Object(json).length === 2 ? withKey : withoutKey)(json);

export const batchCommands: Shape<readonly BatchCommand[]> = listOf(batchCommand, MAX_BATCH_CALLS);
export const session: Shape<SessionTag> = tuple([whole(), text(16), whole()]);
export const after: Shape<EarlierUpdate> = recordOf<EarlierUpdate>("refuse", { session }, { commands: whole() });
export const refusalCode: Shape<string> = text(32, 1);

const key = text(MAX_KEY_UNITS);
const restoreId = text(64, 1);
export const range: Shape<RangeChange> = recordOf<RangeChange>("refuse", { prefix: key, from: listOf(restoreId) }, {
  to: restoreId,
});
const refusal = replicatedRecord<Refusal>({ code: refusalCode as Validator as Shape<RefusalCode>, text: text() }, {
  data: text(),
});
const reserve = whole(-(2 ** 52));
const policy = replicatedRecord<Policy>({}, { reserveBytes: reserve, reserveKeys: reserve, overwritesElections: flag });

/** The shapes of the kinds in a union. The compiler asks for each kind, and for each of its fields. */
type Kinds<T extends { kind: string }> = { readonly [Case in T as Case["kind"]]: Fields<Omit<Case, "kind">> };

function kinds<T extends { kind: string }>(cases: Kinds<T>): Shape<T> {
  return unionOf<T, "kind", never>("kind", (required, optional) => record(required, optional, "keep"), cases as never);
}

/** The updates that become operations as they are. */
const WRITES: Kinds<Update & Operation> = {
  put: [{ session, key, value: orNull(text()) }, { expect: orNull(text()), expectInstance: whole(), after, policy }],
  transaction: [{ session, steps }, { restores: flag, range, after, policy }],
  quota: [{ session, bytes: quota }],
};
const CALLS: Kinds<Update & Invocation> = {
  command: [{ session, text: text() }, { token: name, idempotencyKey, after }],
  batch: [{ session, commands: batchCommands }, { token: name, after }],
};
const call = kinds<Invocation>({ ...CALLS, timer: [{ key, text: text() }], maintenance: [{ text: text() }] });

export const update: Shape<Update> = kinds<Update>({ ...WRITES, ...CALLS });
export const operations: Shape<readonly Operation[]> = listOf(kinds<Operation>({
  ...WRITES,
  rejection: [{ session, refusal }, { after }],
  commit: [{ writes: listOf(tuple([text(), orNull(text())])), call }, {
    session,
    result: text(),
    failure: refusal,
    partEnds: listOf(whole()),
    token: name,
    policy,
    isCut: flag,
  }],
}));

const change = variant("kind", {
  admit: (kind) => replicatedRecord({ ...kind, name, address: text(300), memory: name, instead: text(100) }),
  remove: (kind) => replicatedRecord({ ...kind, name, instead: text(100) }),
});
export const holder: Shape<Holder> = recordOf<Holder>("keep", { node: name, memory: name }, { windowMs: whole(1) });
export const entry: Shape<Entry> = recordOf<Entry>("keep", {}, {
  version: whole(),
  members: listOf(change),
  lease: holder,
  idleUpTo: whole(),
  skipTo: whole(0, MAX_SKIP_TO),
  operations,
  reservedBy: name,
  expired: listOf(tuple([storedId, revision])),
  leaseClockMs: whole(),
  now: whole(),
  time: whole(),
  clusterId: name,
});
