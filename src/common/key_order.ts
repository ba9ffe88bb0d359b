// The order of keys: that of their UTF-8 bytes, extended to lone surrogates. Also searches in sorted lists.

/** `<` compares UTF-16 units, which gives the same order unless both keys contain one of these. */
const HIGH_UNIT = /[\ud800-\uffff]/;

/** Maps a UTF-16 unit to its rank in UTF-8 order, in which surrogates come after U+E000 to U+FFFF. */
function rank(unit: number): number {
  return unit < 0xd800 ? unit : unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

/** Returns the length of the longest common prefix. */
export function sharedLength(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at;
}

export function compareKeys(a: string, b: string): number {
  const at = sharedLength(a, b);
  return at === a.length || at === b.length ? a.length - b.length : rank(a.charCodeAt(at)) - rank(b.charCodeAt(at));
}

/** Returns the lowest text above all that start with a prefix. The prefix must start with an ASCII character. */
export function endOfPrefix(prefix: string): string {
  let at = prefix.length - 1;
  // Surrogates sort above all other units, so 0xdfff is the highest.
  while (prefix.charCodeAt(at) === 0xdfff) at--;
  const unit = prefix.charCodeAt(at);
  return prefix.slice(0, at) + String.fromCharCode(unit === 0xd7ff ? 0xe000 : unit === 0xffff ? 0xd800 : unit + 1);
}

/** Returns whether `<` is right for this key and any other. */
export function isPlainKey(key: string): boolean {
  return !HIGH_UNIT.test(key);
}

/** A loop that compares many keys with the same `b` can pass `isPlain`. */
export function isBefore(a: string, b: string, isPlain: boolean = isPlainKey(b)): boolean {
  return isPlain ? a < b : compareKeys(a, b) < 0;
}

/**
 * Returns how many of the sorted keys are at or before this one. Every write calls it, so it avoids the closure of
 * `partitionPoint`.
 */
export function countUpTo(keys: readonly string[], key: string, isPlain: boolean = isPlainKey(key)): number {
  let low = 0;
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >> 1;
    if (isPlain ? keys[middle]! <= key : compareKeys(keys[middle]!, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Returns the first index from `low` on whose item fails the test, or the length. Items that pass it must come first.
 */
export function partitionPoint<Item>(items: readonly Item[], passes: (item: Item) => boolean, low = 0): number {
  for (let high = items.length; low < high;) {
    const middle = (low + high) >> 1;
    if (passes(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
