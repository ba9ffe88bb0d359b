// Structural diffs of immutable JSON data. Parts that both sides share by reference are skipped without being read.
// Key order is preserved, because a state machine can observe it and replicas must stay identical.

/**
 * `[value]` replaces a value. The patch of an object maps keys to their patches, or to `null` to delete them. The patch of an array maps
 * old indexes to `[deleteCount, ...insertedItems]`.
 */
export type Patch = readonly unknown[] | { readonly [key: string]: Patch | null };

type Fields = Record<string, unknown>;

/** Deeper values are replaced whole, so that no state can overflow the stack. */
const MAX_DEPTH = 32;

/** Returns the patch from `before` to `after`; `null` if they are equal. */
export function diff(before: unknown, after: unknown, depth = 0): Patch | null {
  if (before === after) return null;
  if (Array.isArray(before) && Array.isArray(after)) return diffArrays(before, after);
  if (!isObject(before) || !isObject(after) || depth > MAX_DEPTH) return [after];
  const keys = keysOf(after);
  const changes: [string, Patch | null][] = [];
  let kept = 0;
  for (const key of keysOf(before)) {
    if (!Object.hasOwn(after, key) || after[key] === undefined) changes.push([key, null]);
    // A patch can only add keys at the end.
    else if (key !== keys[kept++]) return [after];
    else {
      const patch = diff(before[key], after[key], depth + 1);
      if (patch !== null) changes.push([key, patch]);
    }
  }
  for (const key of keys.slice(kept)) changes.push([key, [after[key]]]);
  return changes.length === 0 ? null : Object.fromEntries(changes);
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

function diffArrays(before: readonly unknown[], after: readonly unknown[]): Patch | null {
  let patch: Record<number, unknown[]> | null = null;
  let splice = [0] as [number, ...unknown[]];
  for (let from = 0, to = 0, spliceEnd = -1;;) {
    const common = commonLength(before, from, after, to);
    from += common;
    to += common;
    if (from === before.length && to === after.length) return patch;
    const [deleted, inserted] = realign(before, from, after, to);
    // Adjacent changes share a splice.
    if (from !== spliceEnd) (patch ??= {} as Record<number, unknown[]>)[from] = splice = [0];
    splice[0] += deleted;
    spliceEnd = from += deleted;
    for (const end = to + inserted; to < end; to++) splice.push(after[to]);
  }
}

/** Returns how many items are equal from these positions on. */
function commonLength(before: readonly unknown[], from: number, after: readonly unknown[], to: number): number {
  const limit = Math.min(before.length - from, after.length - to);
  for (let count = 0; count < limit; count++) {
    const old = before[from + count], item = after[to + count];
    // `===` reads each shared item to rule out NaN, which is a cache miss per row. `Object.is` compares only the references.
    if (!Object.is(old, item) && !equal(old, item)) return count;
  }
  return limit;
}

/** Returns how many items to skip on each side to reach a common one, in time proportional to that distance. */
function realign(before: readonly unknown[], from: number, after: readonly unknown[], to: number): [number, number] {
  const [oldCount, newCount] = [before.length - from, after.length - to];
  if (oldCount === 0 || newCount === 0) return [oldCount, newCount];
  if (identify(before[from]) === identify(after[to])) return [1, 1];
  const [oldOffsets, newOffsets] = [new Map<string, number>(), new Map<string, number>()];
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

/** A row has its key or session ID as its first string, and changes begin with their instance. A wrong guess only makes the patch longer. */
function identify(item: unknown): string {
  if (!Array.isArray(item)) return JSON.stringify(item);
  return item.find((field) => typeof field === "string") ?? JSON.stringify(item[0] ?? null);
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
