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
import type { Change, Cursor, Digest, KeyChange, StoredLease } from "../../store/rows/changes.ts";
import type { Snapshot } from "../../store/snapshot.ts";
import type { KeyAttributes, KeyLease, KeyLeaseDetails, Row, Step, Tombstone } from "../../store/steps.ts";
import type { Slice } from "../messages.ts";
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
  unionOf,
  type Validator,
  whole,
} from "./shapes.ts";
import { ATTRIBUTE_NAMES, ATTRIBUTES, CONTENT_NAMES } from "../../store/rows/row.ts";

export const MAX_NOTE_UNITS = 200;

export const revision: Shape<number> = whole(0, Number.MAX_SAFE_INTEGER);

function attribute(name: keyof typeof ATTRIBUTES): Validator {
  const { isValid, expected } = ATTRIBUTES[name];
  return (json) => isValid(json) ? null : ` must be ${expected}`;
}

function attributeShapes<Name extends keyof typeof ATTRIBUTES>(names: readonly Name[]): Record<Name, Validator> {
  return Object.fromEntries(names.map((name) => [name, attribute(name)])) as Record<Name, Validator>;
}

export const leaseId: Shape<string> = attribute("lease");
/** The ID of a lease, or of a result that is kept like one. */
export const storedId: Shape<string> = (json) =>
  typeof json === "string" && json[0] === RESULT_MARK ? null : leaseId(json);
export const flags: Shape<string> = attribute("flags");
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
const stepFields = unionOf<Step, "op", never>("op", record, {
  set: [
    { key, value: text() },
    { ...conditions, ...content, lease: leaseId, acquire: flag, keepLease: flag, keepRevision: flag },
  ],
  delete: [{ key }, { ...conditions, prefix: flag }],
  check: [{ key }, conditions],
  grant: [{ lease: leaseId }, leaseOptions],
  renew: [{ lease: leaseId }],
  revoke: [{ lease: leaseId }],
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
export const steps: Shape<readonly Step[]> = (json) =>
  stepList(json) ??
    ((json as Step[]).filter((step) => step.op === "delete" && step.prefix).length > MAX_PREFIX_DELETIONS
      ? ` may delete at most ${MAX_PREFIX_DELETIONS} prefixes`
      : null);

const attributes = openRecord<KeyAttributes>({}, attributeShapes(ATTRIBUTE_NAMES));
export const row: Shape<Row> = tuple([text(), text(), whole(), whole(), revision, attributes], 3);

const leaseFields = { id: leaseId, createRevision: revision, revision };
const leaseDetails = { remainingMs: whole(), keyCount: whole(), keys: listOf(key) };
export const detailedLease: Shape<KeyLease & KeyLeaseDetails> = openRecord(leaseFields, {
  ...leaseOptions,
  ...leaseDetails,
});

const endedFields = { delayedKeys: listOf(key), result: text() };
const storedLease = recordOf<StoredLease>("keep", { ...leaseFields, id: storedId }, {
  ...leaseOptions,
  ...endedFields,
});

export const storeState: Shape<NonNullable<Snapshot["store"]>> = recordOf("keep", {
  leases: listOf(storedLease),
  leasesRevision: revision,
  deletions: listOf(tuple([key, revision])),
  floor: revision,
}, { commandBytes: listOf(tuple([text(), text(), whole(1)])) });

export const quota: Shape<number> = whole(MIN_QUOTA_BYTES, MAX_QUOTA_BYTES);
export const digest: Shape<Digest> = openRecord({ sum: whole(), keys: whole(), bytes: whole() });
export const cursor: Shape<Cursor> = (json) =>
  typeof json === "string" && /^([kl]|$)/.test(json) ? null : " must be a cursor";

const tombstone = tuple<Tombstone>([key, () => null, whole(), whole()]);
export const keyChange: Shape<KeyChange> = (json) => (Array.isArray(json) && json[1] === null ? tombstone : row)(json);
const change: Shape<Change> = (json) =>
  (Array.isArray(json) ? keyChange : typeof json === "string" ? storedId : storedLease)(json);

export const slice: Shape<Slice> = openRecord(
  { since: whole(), upTo: whole(), changes: listOf(tuple([whole(), listOf(change), whole()], 2)) },
  { page: openRecord({ cursor, next: cursor, rows: listOf(row), leases: listOf(storedLease) }) },
);

export const usage: Shape<StoreUsage> = openRecord({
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
  room: openRecord({ weight: whole(), name: text(), resource: text() }),
});
