// Carries the fields that a schema does not know from a stored item over to the item that replaces it.
import { copyJson } from "../../common/json_copy.ts";
import { type StandardSchema, validate } from "./schema.ts";

/** A part of an item, and what the schema makes of it. */
type Part = Readonly<{ whole: unknown; known: unknown }>;

type IsKept = (field: string) => boolean;

/** Returns `item` with the fields added; `undefined` if one of them may belong to any of several parts. */
export function withKeptFields(schema: StandardSchema, stored: unknown, item: unknown, isKept: IsKept): unknown {
  const partOf = (whole: unknown): Part => ({ whole, known: validate(schema, copyJson(whole)).value });
  return keep(partOf(stored), partOf(item), isKept) ? item : undefined;
}

/** Changes `next.whole`, and returns whether that has all the fields. */
function keep(old: Part, next: Part, isKept: IsKept): boolean {
  if (![old.whole, old.known, next.whole, next.known].every((part) => typeof part === "object" && part !== null)) {
    return true;
  }
  if (Array.isArray(old.whole) !== Array.isArray(next.whole)) return true;
  if (Array.isArray(old.whole)) return keepInList(elementsOf(old), elementsOf(next), isKept);
  return Object.entries(old.whole as object).every(([name, value]) => {
    if (Object.hasOwn(old.known as object, name)) return keep(at(old, name), at(next, name), isKept);
    if (isKept(name) && !Object.hasOwn(next.whole as object, name)) {
      Object.defineProperty(next.whole, name, { value, enumerable: true });
    }
    return true;
  });
}

/** An element is recognized by its known fields, because the command may have moved it. */
function keepInList(old: readonly Part[], next: readonly Part[], isKept: IsKept): boolean {
  const unmatched = Map.groupBy(old.toReversed(), ({ known }) => JSON.stringify(known));
  let hasRebuilt = false;
  for (const element of next) {
    const match = unmatched.get(JSON.stringify(element.known))?.pop();
    if (match === undefined) hasRebuilt ||= !hasKeptField(element, isKept);
    else if (!keep(match, element, isKept)) return false;
  }
  // An element without a match was either removed, or rebuilt with a change.
  return !hasRebuilt || [...unmatched.values()].flat().every((element) => !hasKeptField(element, isKept));
}

function hasKeptField(part: Part, isKept: IsKept): boolean {
  if (typeof part.whole !== "object" || part.whole === null) return false;
  return Object.keys(part.whole).some((name) =>
    Object.hasOwn(Object(part.known), name) ? hasKeptField(at(part, name), isKept) : isKept(name)
  );
}

function elementsOf(list: Part): Part[] {
  return (list.whole as unknown[]).map((_, position) => at(list, position));
}

function at({ whole, known }: Part, name: string | number): Part {
  return { whole: Object(whole)[name], known: Object(known)[name] };
}
