// Hashes of single keys and leases. Their sum is stored and compared, so they may change only with a new protocol version and state format.
import type { StoredLease } from "./changes.ts";
import type { Row } from "./steps.ts";

const PRIME = 0x9e3779b1;

/** Every step is reversible, so a change of one character always changes the hash. Two characters per step halve the time. */
function addText(hash: number, text: string): number {
  const { length } = text;
  let at = 1;
  for (; at < length; at += 2) hash = addWord(hash, text.charCodeAt(at - 1) | text.charCodeAt(at) << 16);
  return addWord(at === length ? addWord(hash, text.charCodeAt(at - 1)) : hash, length);
}

function addOptionalText(hash: number, text: string | undefined): number {
  return text === undefined ? addWord(hash, -1) : addText(hash, text);
}

function addWord(hash: number, word: number): number {
  return Math.imul((hash << 13 | hash >>> 19) ^ word, PRIME);
}

function addNumber(hash: number, number: number): number {
  return addWord(addWord(hash, number | 0), number / 2 ** 32 | 0);
}

/** Without this mixing, differences in two rows could cancel out in the sum. */
function finish(hash: number): number {
  hash = Math.imul(hash ^ hash >>> 16, PRIME);
  hash = Math.imul(hash ^ hash >>> 13, PRIME);
  return hash ^ hash >>> 16;
}

export function rowHash(row: Row): number {
  let hash = addText(addText(1, row[0]), row[1]);
  hash = addNumber(addWord(addNumber(hash, row[2]), row[3] ?? 0), row[4] ?? 0);
  if (row[5] === undefined) return finish(hash);
  const { binary, flags, lease, lockIndex } = row[5];
  return finish(addText(hash, [binary, flags, lease, lockIndex].join()));
}

export function leaseHash(lease: StoredLease): number {
  const { id, createRevision, revision, ttlMs, behavior, lockDelayMs, endsWhenEmpty, name, note, delayedKeys } = lease;
  let hash = addNumber(addNumber(addText(2, id), createRevision), revision);
  hash = addNumber(addNumber(hash, ttlMs ?? -1), lockDelayMs ?? -1);
  hash = addWord(hash, endsWhenEmpty === undefined ? -1 : Number(endsWhenEmpty));
  hash = addOptionalText(addOptionalText(addOptionalText(hash, behavior), name), note);
  return finish(addWord(delayedKeys?.reduce(addText, hash) ?? hash, delayedKeys?.length ?? -1));
}
