// The record of a key. Its layout, size and hash are stored and compared between nodes, so those of existing rows must
// never change.
import { scalarBytes } from "../sizes.ts";
import { addNumber, addText, addWord, finish } from "./digest.ts";
import {
  instanceOf,
  type KeyAttributes,
  type KeyValue,
  POSITIONS,
  revisionAt,
  revisionOf,
  type Row,
  type SetStep,
  type Step,
  type Tombstone,
} from "../steps.ts";

interface Attribute {
  /**
   * Whether it belongs to the value: a `set` step gives it, and backups keep it. Otherwise it is valid only in this
   * cluster.
   */
  readonly isContent: boolean;
  /** A value that steps and backups may give, and that is stored as absent. */
  readonly zero?: unknown;
  /**
   * Returns what it counts towards the store's limit. For content, that must be at least its size in the JSON of a
   * step.
   */
  bytes(attributes: KeyAttributes): number;
  isValid(json: unknown): boolean;
  /** Completes "must be" in the error for an invalid value. */
  readonly expected: string;
}

/** A key that has a lease, or was ever acquired, counts this much extra, so that releasing it never makes it larger. */
const LOCK_BYTES = 80;

/** Add new attributes at the end: the order is part of the hash. */
export const ATTRIBUTES = {
  binary: {
    isContent: true,
    zero: false,
    bytes: ({ binary }) => binary ? 16 : 0,
    isValid: (json) => typeof json === "boolean",
    expected: "a boolean",
  },
  flags: {
    isContent: true,
    zero: "0",
    bytes: ({ flags }) => flags ? 32 : 0,
    isValid: (json) => typeof json === "string" && /^(0|[1-9]\d{0,19})$/.test(json) && BigInt(json) < 2n ** 64n,
    expected: "an unsigned 64-bit number, as decimal text",
  },
  lease: {
    isContent: false,
    bytes: ({ lease }) => lease ? LOCK_BYTES : 0,
    isValid: (json) => typeof json === "string" && /^[\w-]{1,40}$/.test(json),
    expected: "1 to 40 letters, digits, - or _",
  },
  lockIndex: {
    isContent: false,
    bytes: ({ lease, lockIndex }) => lockIndex && !lease ? LOCK_BYTES : 0,
    isValid: (json) => typeof json === "number" && Number.isInteger(json) && json >= 0 && json <= 2 ** 52,
    expected: `a whole number from 0 to ${2 ** 52}`,
  },
} as const satisfies Record<keyof KeyAttributes, Attribute>;

type Name = keyof typeof ATTRIBUTES;
type ContentName = { [N in Name]: typeof ATTRIBUTES[N]["isContent"] extends true ? N : never }[Name];

/** The attributes that belong to a value. */
export type ContentAttributes = Pick<KeyAttributes, ContentName>;

export const ATTRIBUTE_NAMES = Object.keys(ATTRIBUTES) as readonly Name[];
export const CONTENT_NAMES = ATTRIBUTE_NAMES.filter((name) => ATTRIBUTES[name].isContent) as readonly ContentName[];

const DEFINITIONS: readonly Attribute[] = Object.values(ATTRIBUTES);
const NONE: KeyAttributes = Object.freeze({});

/** Returns the shortest row that holds these fields. */
export function createRow(
  key: string,
  value: string,
  revision: number,
  created: number,
  attributes?: KeyAttributes,
): Row {
  const instanceNumber = instanceOf(revision);
  const position = revision % POSITIONS;
  if (attributes !== undefined) return [key, value, instanceNumber, position, created, attributes];
  if (created !== revision) return [key, value, instanceNumber, position, created];
  return position > 0 ? [key, value, instanceNumber, position] : [key, value, instanceNumber];
}

export function keyValueOf([key, value, instanceNumber, position, created, attributes]: Row): KeyValue {
  const revision = revisionAt(instanceNumber, position);
  return { key, value, revision, createRevision: created ?? revision, instanceNumber, ...attributes };
}

export function withValue(row: Row, value: string): Row {
  return row.with(1, value) as unknown as Row;
}

export function createRevisionOf(row: Row): number {
  return row[4] ?? revisionOf(row);
}

/** A key that does not exist has no attributes. */
export function attributesOf(row: Row | undefined): KeyAttributes {
  return row?.[5] ?? NONE;
}

export function hasAttributes(row: Row): boolean {
  return row[5] !== undefined;
}

/** Returns the value as text watches see it: `null` if it is deleted or binary. */
export function watchedTextOf(change: Row | Tombstone): string | null {
  return change[1] !== null && attributesOf(change).binary ? null : change[1];
}

/** Copies the attributes out of a larger record; `undefined` if it has none. */
export function pickAttributes(source: KeyAttributes): KeyAttributes | undefined {
  return pick(source, ATTRIBUTE_NAMES);
}

/** Copies the content attributes out of a step or another record; `undefined` if it has none. */
export function pickContent(source: Pick<SetStep, ContentName>): ContentAttributes | undefined {
  return pick(source, CONTENT_NAMES);
}

function pick(source: { readonly [N in Name]?: unknown }, names: readonly Name[]): KeyAttributes | undefined {
  let picked: Record<string, unknown> | undefined;
  for (const name of names) {
    const value = source[name];
    if (value !== undefined && value !== (ATTRIBUTES[name] as Attribute).zero) (picked ??= {})[name] = value;
  }
  return picked;
}

export function isSameContent(a: ContentAttributes, b: ContentAttributes): boolean {
  const first = pickContent(a);
  const second = pickContent(b);
  return CONTENT_NAMES.every((name) => first?.[name] === second?.[name]);
}

/** Returns whether two rows of a key differ at most in their revisions. */
export function isUnchanged(old: Row, row: Row | undefined): boolean {
  return old[1] === row?.[1] && ATTRIBUTE_NAMES.every((name) => old[5]?.[name] === row[5]?.[name]);
}

/** Returns whether one row of a key can stand for another, with the same hash. */
export function isSameRow(a: Row, b: Row): boolean {
  return revisionOf(a) === revisionOf(b) && a[4] === b[4] && hasAttributes(a) === hasAttributes(b) && isUnchanged(a, b);
}

export function attributeBytes(attributes: KeyAttributes): number {
  let bytes = 0;
  for (const definition of DEFINITIONS) bytes += definition.bytes(attributes);
  return bytes;
}

/**
 * Returns what a key counts towards the store's limit. Revisions are free, so that a backup
 * always fits again.
 */
export function storedBytes(key: string, value: string, attributes?: KeyAttributes): number {
  const bytes = scalarBytes(key) + scalarBytes(value) + "[,,0],".length;
  return attributes === undefined ? bytes : bytes + attributeBytes(attributes);
}

export function rowBytes(row: Row): number {
  return storedBytes(row[0], row[1], row[5]);
}

/** Returns the JSON size of a row without attributes, given its `rowBytes`. */
export function jsonBytesOfRow(row: Row, storedBytes: number): number {
  let bytes = storedBytes - ",0,".length;
  for (let index = 2; index < row.length; index++) bytes += scalarBytes(row[index]) + 1;
  return bytes;
}

/** These attributes are hashed only where they are present, because stored digests depend on that. */
const LATER_NAMES = ATTRIBUTE_NAMES.slice(ATTRIBUTE_NAMES.indexOf("lockIndex") + 1);

export function rowHash(row: Row): number {
  let hash = addText(addText(1, row[0]), row[1]);
  hash = addNumber(addWord(addNumber(hash, row[2]), row[3] ?? 0), row[4] ?? 0);
  const attributes = row[5];
  if (attributes === undefined) return finish(hash);
  const { binary, flags, lease, lockIndex } = attributes;
  hash = addText(hash, [binary, flags, lease, lockIndex].join());
  for (const name of LATER_NAMES) {
    if (attributes[name] !== undefined) hash = addText(hash, `${name}=${attributes[name]}`);
  }
  return finish(hash);
}

/** Marks the key of an election: the letters "elect" as a number. It is small enough for any JSON parser. */
export const ELECTION_FLAGS = "435610280820";

/** The flags of a job's record: 71, its ttl in seconds, its fingerprint and its exit code. They stay below 2^53 too. */
export const JOB_FLAGS = /^71(\d{5})(\d{5})(\d{3})$/;

export function isElectionFlags(flags: string | undefined): boolean {
  return flags !== undefined && (flags === ELECTION_FLAGS || JOB_FLAGS.test(flags));
}

/** Consul's clients set these flags on a lock, and leave its value behind when they release it. */
export const CONSUL_LOCK_FLAGS: string = String(0x2ddccbc058a50c18n);
/** Consul's clients set these on the key that lists a semaphore's holders, which has no session itself. */
export const SEMAPHORE_FLAGS: string = String(0xe0f69a2baa414de0n);

export function isLockFlags(flags: string | undefined): boolean {
  return isElectionFlags(flags) || flags === CONSUL_LOCK_FLAGS || flags === SEMAPHORE_FLAGS;
}

/** Returns whether a step belongs to a lock or an election, which a full store must not block. */
export function usesReserve(step: Step): boolean {
  return step.op === "set" && (step.lease !== undefined || step.ifLease !== undefined || isElectionFlags(step.flags));
}
