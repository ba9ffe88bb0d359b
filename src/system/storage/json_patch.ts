// Structural diffs of immutable JSON data. Parts that both sides share by reference are skipped without being read.
// Key order is preserved, so that a restarted node has exactly the state of its peers.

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
  if (!isObject(before) || !isObject(after) || depth > MAX_DEPTH) return `[${JSON.stringify(after)}]`;
  const keys = Object.keys(after);
  let changes = "";
  let kept = 0;
  for (const key of Object.keys(before)) {
    if (before[key] === undefined) continue;
    while (kept < keys.length && after[keys[kept]!] === undefined) kept++;
    if (key === keys[kept]) {
      kept++;
      const patch = before[key] === after[key] ? null : diff(before[key], after[key], depth + 1);
      if (patch !== null) changes = withField(changes, key, patch);
    } else if (!Object.hasOwn(after, key) || after[key] === undefined) changes = withField(changes, key, "null");
    // A patch can only add keys at the end.
    else return `[${JSON.stringify(after)}]`;
  }
  for (const key of keys.slice(kept)) {
    if (after[key] !== undefined) changes = withField(changes, key, `[${JSON.stringify(after[key])}]`);
  }
  return changes === "" ? null : `{${changes}}`;
}

/** Appends a field to those of a patch. Unlike `join`, this does not copy the text once more at each level. */
export function withField(fields: string, key: string, patch: string): string {
  return `${fields}${fields === "" ? "" : ","}${JSON.stringify(key)}:${patch}`;
}

/**
 * The patch is short if items are only replaced, removed or appended, as in the session table and the tail of the
 * change log. After an insertion elsewhere, it repeats the rest of the array.
 */
function diffArrays(before: readonly unknown[], after: readonly unknown[]): string | null {
  let changes = "";
  for (let from = 0, to = 0;;) {
    // `===` reads each shared item to rule out NaN, which is a cache miss per row. `Object.is` compares only
    // references.
    while (from < before.length && (Object.is(before[from], after[to]) || isEqualRow(before[from], after[to]))) {
      from++;
      to++;
    }
    if (from === before.length && to === after.length) return changes === "" ? null : `{${changes}}`;
    const firstFrom = from, firstTo = to;
    for (; from < before.length && !isEqualRow(before[from], after[to]); from++) {
      if (hasSameKey(before[from], after[to])) to++;
    }
    if (from === before.length) to = after.length;
    changes = withField(changes, `${firstFrom}`, JSON.stringify([from - firstFrom, ...after.slice(firstTo, to)]));
  }
}

/** A node that has caught up shares no rows with its last save, although most of them are unchanged. */
function isEqualRow(a: unknown, b: unknown): boolean {
  if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return Object.is(a, b);
  // Backwards, because a row ends with its revision, and comparing a long key or value first would be wasted.
  for (let at = a.length - 1; at >= 0; at--) if (a[at] !== b[at]) return false;
  return true;
}

/** The first string of a row is its key or session ID. A wrong guess only makes the patch longer. */
function hasSameKey(a: unknown, b: unknown): boolean {
  if (!Array.isArray(a) || !Array.isArray(b)) return false;
  for (let at = 0; at < a.length; at++) if (typeof a[at] === "string") return a[at] === b[at];
  return false;
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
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
