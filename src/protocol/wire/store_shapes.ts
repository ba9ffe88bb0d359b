// Schemas of transactions and of the records of the store.
import type { StoreUsage } from "../requests.ts";
import {
  keyError,
  MAX_LEASE_MS,
  MAX_PREFIX_DELETIONS,
  MAX_QUOTA_BYTES,
  MIN_QUOTA_BYTES,
  RESULT_MARK,
} from "../../store/limits.ts";
import type { Step } from "../../store/steps.ts";
import {
  flag,
  listOf,
  oneOf,
  openRecord,
  record,
  recordOf,
  type Shape,
  text,
  tuple,
  variant,
  whole,
} from "./shapes.ts";
import { ATTRIBUTE_NAMES, ATTRIBUTES, CONTENT_NAMES } from "../../store/rows/row.ts";

export const MAX_NOTE_UNITS = 200;

export const revision: Shape = whole(0, Number.MAX_SAFE_INTEGER);

function attribute(name: keyof typeof ATTRIBUTES): Shape {
  const { isValid, expected } = ATTRIBUTES[name];
  return (json) => isValid(json) ? null : ` must be ${expected}`;
}

function attributeShapes(names: typeof ATTRIBUTE_NAMES): Record<string, Shape> {
  return Object.fromEntries(names.map((name) => [name, attribute(name)]));
}

export const leaseId: Shape = attribute("lease");
/** The ID of a lease, or of a result that is kept like one. */
export const storedId: Shape = (json) => typeof json === "string" && json[0] === RESULT_MARK ? null : leaseId(json);
export const flags: Shape = attribute("flags");
const content = attributeShapes(CONTENT_NAMES);
const conditions = { ifRevision: revision, ifValue: text(), ifExists: flag, ifLease: leaseId };
const leaseOptions = {
  ttlMs: whole(1, MAX_LEASE_MS),
  behavior: oneOf("delete", "release"),
  lockDelayMs: whole(0, MAX_LEASE_MS),
  endsWhenEmpty: flag,
  name: text(200),
  note: text(MAX_NOTE_UNITS),
};

const key = text();
const stepFields = variant("op", {
  set: (op) =>
    record(
      { ...op, key, value: text() },
      { ...conditions, ...content, lease: leaseId, acquire: flag, keepLease: flag, keepRevision: flag },
    ),
  delete: (op) => record({ ...op, key }, { ...conditions, prefix: flag }),
  check: (op) => record({ ...op, key }, conditions),
  grant: (op) => record({ ...op, lease: leaseId }, leaseOptions),
  renew: (op) => record({ ...op, lease: leaseId }),
  revoke: (op) => record({ ...op, lease: leaseId }),
});

/** Returns why the fields of a step do not go together. */
function conflictIn(step: Step): string | null {
  if (!("key" in step)) return null;
  const isPrefix = step.op === "delete" && step.prefix === true;
  const invalid = isPrefix && step.key === "*" ? null : keyError(step.key);
  if (invalid !== null) return `.key is invalid: ${invalid}`;
  if (isPrefix && Object.keys(conditions).some((name) => name in step)) return ".prefix allows no conditions";
  if (step.op !== "set") return null;
  if (step.acquire && step.lease === undefined) return ".acquire needs a lease";
  if (step.keepLease && step.lease !== undefined) return ".keepLease allows no lease";
  const isValid = !step.binary || (step.value.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(step.value));
  return isValid ? null : ".value must be padded base64";
}

const stepList = listOf((json) => stepFields(json) ?? conflictIn(json as Step));

/** The steps of a transaction. Unknown fields are refused everywhere, because ignoring one could drop a condition. */
export const steps: Shape = (json) =>
  stepList(json) ??
    ((json as Step[]).filter((step) => step.op === "delete" && step.prefix).length > MAX_PREFIX_DELETIONS
      ? ` may delete at most ${MAX_PREFIX_DELETIONS} prefixes`
      : null);

const attributes = openRecord({}, attributeShapes(ATTRIBUTE_NAMES));
export const row: Shape = tuple([text(), text(), whole(), whole(), revision, attributes], 3);

const leaseFields = { id: leaseId, createRevision: revision, revision };
const leaseDetails = { remainingMs: whole(), keyCount: whole(), keys: listOf(key) };
export const detailedLease: Shape = openRecord(leaseFields, { ...leaseOptions, ...leaseDetails });

const endedFields = { delayedKeys: listOf(key), result: text() };
const storedLease = record({ ...leaseFields, id: storedId }, { ...leaseOptions, ...endedFields }, "keep");

export const storeState: Shape = record(
  {
    leases: listOf(storedLease),
    leasesRevision: revision,
    deletions: listOf(tuple([key, revision])),
    floor: revision,
  },
  { commandBytes: listOf(tuple([text(), text(), whole(1)])) },
  "keep",
);

export const quota: Shape = whole(MIN_QUOTA_BYTES, MAX_QUOTA_BYTES);
export const digest: Shape = openRecord({ sum: whole(), keys: whole(), bytes: whole() });
export const cursor: Shape = (json) => typeof json === "string" && /^([kl]|$)/.test(json) ? null : " must be a cursor";

const tombstone = tuple([key, () => null, whole(), whole()]);
export const keyChange: Shape = (json) => (Array.isArray(json) && json[1] === null ? tombstone : row)(json);
const change: Shape = (json) =>
  (Array.isArray(json) ? keyChange : typeof json === "string" ? storedId : storedLease)(json);

export const slice: Shape = openRecord(
  { since: whole(), upTo: whole(), changes: listOf(tuple([whole(), listOf(change)])) },
  { page: openRecord({ cursor, next: cursor, rows: listOf(row), leases: listOf(storedLease) }) },
);

export const usage: Shape = recordOf<StoreUsage>("remove", {
  bytes: whole(),
  maxBytes: whole(),
  keys: whole(),
  leases: whole(),
  leaseBytes: whole(),
  maxLeaseBytes: whole(),
}, {
  quota: whole(),
  commandBytes: listOf(tuple([text(), whole()])),
  indexBytes: whole(),
});
