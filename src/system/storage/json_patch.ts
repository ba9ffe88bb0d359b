// Structural diffs of immutable JSON data. Parts that both sides share by reference are skipped without being read.
// Key order is preserved, because a state machine can observe it and replicas must stay identical.

/**
 * `[value]` replaces a value. The patch of an object maps keys to their patches, or to `null` to delete them. The patch
 * of an array maps old indexes to `[deleteCount, ...insertedItems]`.
 */
export type Patch = readonly unknown[] | { readonly [key: string]: Patch | null };

type Fields = Record<string, unknown>;

/** Deeper values are replaced whole, so that no state can overflow the stack. */
const MAX_DEPTH = 32;

/**
 * Returns the patch from `before` to `after` as JSON; `null` if they are equal. It builds the text itself, because
 * `JSON.stringify` takes twice as long for everything inside an object with integer keys.
 */
export function diff(before: unknown, after: unknown, depth = 0): string | null {
  if (before === after) return null;
  if (Array.isArray(before) && Array.isArray(after)) return diffArrays(before, after);
  if (!isObject(before) || !isObject(after) || depth > MAX_DEPTH) return replacement(after);
  const keys = keysOf(after);
  const changes: string[] = [];
  let kept = 0;
  for (const key of keysOf(before)) {
    if (!Object.hasOwn(after, key) || after[key] === undefined) changes.push(field(key, "null"));
    // A patch can only add keys at the end.
    else if (key !== keys[kept++]) return replacement(after);
    else {
      const patch = diff(before[key], after[key], depth + 1);
      if (patch !== null) changes.push(field(key, patch));
    }
  }
  for (const key of keys.slice(kept)) changes.push(field(key, replacement(after[key])));
  return patchOf(changes);
}

/**
 * The same for a queue, which loses items at the front and gains others at the back. Those in between must be shared,
 * and are not read.
 */
export function diffQueues(before: readonly unknown[], after: readonly unknown[]): string | null {
  const dropped = before.indexOf(after[0]);
  const kept = before.length - dropped;
  if (dropped < 0 || after[kept - 1] !== before.at(-1)) return before.length + after.length ? replacement(after) : null;
  const changes = dropped === 0 ? [] : [splice(0, dropped, [])];
  if (kept < after.length) changes.push(splice(before.length, 0, after.slice(kept)));
  return patchOf(changes);
}

/** Returns a part of the patch of an object. */
export function field(key: string, patch: string): string {
  return `${JSON.stringify(key)}:${patch}`;
}

function splice(index: number, deleteCount: number, inserted: readonly unknown[]): string {
  return `"${index}":${JSON.stringify([deleteCount, ...inserted])}`;
}

function replacement(value: unknown): string {
  return JSON.stringify([value]);
}

/** Joins the results of `field` or `splice` into a patch. Returns `null` if there are no changes. */
export function patchOf(changes: readonly string[]): string | null {
  // `join` would copy the text once more at each level.
  return changes.length === 0 ? null : `{${changes.reduce((text, change) => `${text},${change}`)}}`;
}

/** Returns the patched value. It may modify `value`. */
export function applyPatch(value: unknown, patch: Patch): unknown {
  if (Array.isArray(patch)) return patch[0];
  if (Array.isArray(value)) {
    // Integer keys are listed in ascending order. Going backwards keeps the remaining indexes valid.
    for (const [index, [count, ...items]] of Object.entries(patch).reverse() as [string, [number, ...unknown[]]][]) {
      const tail = count === items.length ? [] : value.splice(Number(index)).slice(count);
      items.concat(tail).forEach((item, offset) => value[Number(index) + offset] = item);
    }
    return value;
  }
  const fields = value as Fields;
  for (const [key, change] of Object.entries(patch) as [string, Patch | null][]) {
    // An assignment would treat the key `__proto__` specially.
    const property = { enumerable: true, writable: true, configurable: true };
    if (change === null) delete fields[key];
    else Object.defineProperty(fields, key, { ...property, value: applyPatch(fields[key], change) });
  }
  return fields;
}

function diffArrays(before: readonly unknown[], after: readonly unknown[]): string | null {
  const changes: string[] = [];
  // Adjacent changes share a splice, which begins at these indexes.
  for (let from = 0, to = 0, firstFrom = 0, firstTo = 0;;) {
    const common = commonLength(before, from, after, to);
    const isAtEnd = from + common === before.length && to + common === after.length;
    if (common > 0 || isAtEnd) {
      if (from > firstFrom || to > firstTo) changes.push(splice(firstFrom, from - firstFrom, after.slice(firstTo, to)));
      if (isAtEnd) return patchOf(changes);
      firstFrom = from += common;
      firstTo = to += common;
    }
    const [deleted, inserted] = realign(before, from, after, to);
    from += deleted;
    to += inserted;
  }
}

/** Returns how many items are equal from these positions on. */
function commonLength(before: readonly unknown[], from: number, after: readonly unknown[], to: number): number {
  const limit = Math.min(before.length - from, after.length - to);
  for (let count = 0; count < limit; count++) {
    const old = before[from + count], item = after[to + count];
    // `===` reads each shared item to rule out NaN, which is a cache miss per row. `Object.is` compares only the
    // references.
    if (!Object.is(old, item) && !equal(old, item)) return count;
  }
  return limit;
}

/** Returns how many items to skip on each side to reach a common one, in time proportional to that distance. */
function realign(before: readonly unknown[], from: number, after: readonly unknown[], to: number): [number, number] {
  const oldCount = before.length - from;
  const newCount = after.length - to;
  if (oldCount === 0 || newCount === 0) return [oldCount, newCount];
  if (identify(before[from]) === identify(after[to])) return [1, 1];
  const oldOffsets = new Map<string, number>();
  const newOffsets = new Map<string, number>();
  for (let offset = 0; offset < Math.max(oldCount, newCount); offset++) {
    if (offset < oldCount) {
      const id = identify(before[from + offset]);
      if (newOffsets.has(id)) return [offset, newOffsets.get(id)!];
      oldOffsets.set(id, offset);
    }
    if (offset < newCount) {
      const id = identify(after[to + offset]);
      if (oldOffsets.has(id)) return [oldOffsets.get(id)!, offset];
      newOffsets.set(id, offset);
    }
  }
  return [oldCount, newCount];
}

/** The first string of a row is its key or session ID. A wrong guess only makes the patch longer. */
function identify(item: unknown): string {
  if (Array.isArray(item)) { for (const field of item) if (typeof field === "string") return field; }
  return JSON.stringify(item);
}

function equal(a: unknown, b: unknown, depth = 0): boolean {
  if (a === b) return true;
  if (depth > MAX_DEPTH) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    if (a.length !== b.length) return false;
    // Backwards, because a row ends with its revision, and comparing a long key or value first would be wasted.
    for (let index = a.length - 1; index >= 0; index--) if (!equal(a[index], b[index], depth + 1)) return false;
    return true;
  }
  return isObject(a) && isObject(b) && equal(Object.entries(a), Object.entries(b), depth);
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function keysOf(fields: Fields): string[] {
  return Object.keys(fields).filter((key) => fields[key] !== undefined);
}
