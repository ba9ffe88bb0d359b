// Schemas of an entry and its parts.
import { MAX_SKIP_TO } from "../instance_numbers.ts";
import type { Entry, Holder, Output, Update } from "../../store/entry.ts";
import { idempotencyKeyError, MAX_BATCH_CALLS, MAX_KEY_UNITS } from "../../store/limits.ts";
import {
  type Fields,
  flag,
  listOf,
  orNull,
  recordOf,
  type Shape,
  text,
  tuple,
  type UnknownKeys,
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

const idempotencyKey: Shape = (json) => idempotencyKeyError(json) && " is invalid";
const withoutKey = tuple([text()]);
const withKey = tuple([text(), idempotencyKey]);
const batchCommand: Shape = (json) => (Object(json).length === 2 ? withKey : withoutKey)(json);

export function update(unknownKeys: UnknownKeys): Shape<Update> {
  return recordOf<Update>(unknownKeys, { value: orNull(text()), session: tuple([whole(), text(16), whole()]) }, {
    key: text(MAX_KEY_UNITS),
    expect: orNull(text()),
    expectInstance: whole(),
    steps,
    quota,
    restores: flag,
    idempotencyKey,
    batch: listOf(batchCommand, MAX_BATCH_CALLS),
    // Only a proposer runs a timer.
    timer: unknownKeys === "refuse" ? () => " is unknown" : text(MAX_KEY_UNITS),
    token: unknownKeys === "refuse" ? () => " is unknown" : name,
  });
}

export const refusalCode: Shape<string> = text(32, 1);
const output = recordOf<Output>("keep", {}, {
  writes: listOf(tuple([text(), orNull(text())])),
  result: text(),
  refusal: text(),
  code: refusalCode,
  data: text(),
  lacksRoom: flag,
  isCut: flag,
  folded: listOf(text()),
});
export const updates: Shape<readonly Update[]> = listOf(update("keep"));
export const outputs: Shape<readonly (Output | null)[]> = listOf(orNull(output));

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
  updates,
  outputs,
  reservedBy: name,
  expired: listOf(tuple([storedId, revision])),
  shortage: replicatedRecord({ result: text(300), maxBytes: whole(), maxLeaseBytes: whole() }),
  leaseClockMs: whole(),
  now: whole(),
  clusterId: name,
});
