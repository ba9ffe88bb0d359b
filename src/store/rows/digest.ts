// The hash function for keys and leases. Sums of hashes are stored and compared, so it may change only with a new
// protocol and state format.
import type { StoredLease } from "./changes.ts";

const PRIME = 0x9e3779b1;

/**
 * Every step is reversible, so a change of one character always changes the hash. Two characters per step halve the
 * time.
 */
export function addText(hash: number, text: string): number {
  const { length } = text;
  let at = 1;
  for (; at < length; at += 2) hash = addWord(hash, text.charCodeAt(at - 1) | text.charCodeAt(at) << 16);
  return addWord(at === length ? addWord(hash, text.charCodeAt(at - 1)) : hash, length);
}

function addOptionalText(hash: number, text: string | undefined): number {
  return text === undefined ? addWord(hash, -1) : addText(hash, text);
}

export function addWord(hash: number, word: number): number {
  return Math.imul((hash << 13 | hash >>> 19) ^ word, PRIME);
}

export function addNumber(hash: number, number: number): number {
  return addWord(addWord(hash, number | 0), number / 2 ** 32 | 0);
}

/** Without this mixing, differences in two rows could cancel out in the sum. */
export function finish(hash: number): number {
  hash = Math.imul(hash ^ hash >>> 16, PRIME);
  hash = Math.imul(hash ^ hash >>> 13, PRIME);
  return hash ^ hash >>> 16;
}

export function leaseHash(lease: StoredLease): number {
  const { id, createRevision, revision, ttlMs, behavior, lockDelayMs, endsWhenEmpty, name, note, delayedKeys } = lease;
  let hash = addNumber(addNumber(addText(2, id), createRevision), revision);
  hash = addNumber(addNumber(hash, ttlMs ?? -1), lockDelayMs ?? -1);
  hash = addWord(hash, endsWhenEmpty === undefined ? -1 : Number(endsWhenEmpty));
  hash = addOptionalText(addOptionalText(addOptionalText(hash, behavior), name), note);
  return finish(addWord(delayedKeys?.reduce(addText, hash) ?? hash, delayedKeys?.length ?? -1));
}
