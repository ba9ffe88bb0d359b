// Applies the patches in the slots of formats 4 and 5.

/**
 * `[value]` replaces a value. The patch of an object maps keys to their patches, or to `null` to delete them. The patch
 * of an array maps old indexes to `[deleteCount, ...insertedItems]`.
 */
export type Patch = readonly unknown[] | { readonly [key: string]: Patch | null };

type Fields = Record<string, unknown>;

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
