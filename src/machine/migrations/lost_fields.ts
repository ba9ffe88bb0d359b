// A migration may drop a field only by naming it. Reading a field names it, so that `({ euros }) => ({ cents })` needs
// nothing more. A field is lost if the result lacks it, the conversion has not read it, and `drops` does not list it.
import { fromJson } from "../../common/json.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { copyOf, type Field, idOf, ignoredFields, missingFields, usesByName } from "../define/dropped_fields.ts";
import { formatPath, valueAt } from "../define/schema.ts";

/** Maximum number of lost fields that an error names. */
const MAX_NAMED = 3;

/** The `code` of the error for a lost field. */
const LOST_FIELD = "lost_field";

/** A field or element of a watched value. */
type Watched = { holder: object; name: string | number; parent: Watched | undefined; isUsed: boolean };

/** Records which fields of a value the machine's code has read, assigned or deleted. */
export class NamedFields {
  readonly #watched: Watched[] = [];

  /** Whether the code has used every field, as by storing a spread of the value. */
  get areAllUsed(): boolean {
    return this.#watched.length > 0 && this.#watched.every(({ isUsed }) => isUsed);
  }

  /** Returns a copy of parsed JSON whose fields are accessors. */
  watch<Value>(value: Value, parent?: Watched): Value {
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) {
      return value.map((part, name) => this.watch(part, { holder: value, name, parent, isUsed: true })) as Value;
    }
    const holder = {};
    for (const name of Object.keys(value)) {
      const field = { holder, name, parent, isUsed: false };
      let part = this.watch(Object(value)[name], field);
      this.#watched.push(field);
      Object.defineProperty(holder, name, {
        enumerable: true,
        configurable: true,
        get: () => (field.isUsed = true, part),
        set: (assigned) => (field.isUsed = true, part = assigned),
      });
    }
    return holder as Value;
  }

  /** Returns those `missing` fields of `old`, or parts of them, that are not named. Call it once the code has run. */
  unnamed(old: unknown, missing: readonly Field[]): Field[] {
    const pathOf = ({ parent, name }: Watched): Field => parent ? [...pathOf(parent), name] : [name];
    const used = new Set(
      this.#watched.filter(({ holder, name, isUsed }) => isUsed || !Object.hasOwn(holder, name))
        .map((field) => idOf(pathOf(field))),
    );
    const isNamed = (field: Field): boolean => typeof field.at(-1) === "number" || used.has(idOf(field));
    const unnamedIn = (field: Field): Field[] => {
      if (!isNamed(field)) return [field];
      const inner = missingFields(valueAt(old, field), undefined, [...field]);
      // Code that has not looked inside an object has moved or discarded it as a whole.
      return inner.some(isNamed) ? inner.flatMap(unnamedIn) : [];
    };
    return missing.flatMap(unnamedIn);
  }
}

/** Returns a field without the positions in lists: `lines.note` stands for that field of all lines. */
function namesOf(field: Field): string[] {
  return idOf(field.filter((name) => typeof name === "string")).slice(1).split(/[.\0]/);
}

/** An entry of `drops` covers the fields inside it too, and `*` is any name. */
function isListed(field: Field, drops: readonly string[]): boolean {
  if (drops.length === 0) return false;
  const names = namesOf(field);
  return drops.some((listed) => listed.split(".").every((name, depth) => name === "*" || name === names[depth]));
}

/** Leaves out the elements that were removed from a list, which are no fields. */
function missingIn(old: unknown, converted: unknown): Field[] {
  const filtered = new Map<unknown, boolean>();
  return missingFields(old, converted).filter((field) =>
    !field.some((name, depth) => {
      if (typeof name === "string") return false;
      const [before, after] = [old, converted].map((value) => valueAt(value, field.slice(0, depth)));
      if (!Array.isArray(after)) return false;
      if (!filtered.has(before)) filtered.set(before, isFiltered(before as unknown[], after));
      return depth === field.length - 1 || filtered.get(before);
    })
  );
}

/** The elements of a filtered list have moved up, so they cannot be compared by position. */
function isFiltered(before: readonly unknown[], after: readonly unknown[]): boolean {
  if (after.length >= before.length) return false;
  const texts = new Set(before.map((element) => JSON.stringify(element)));
  return after.every((element) => texts.has(JSON.stringify(element)));
}

function refuse(lost: readonly Field[], advice: string): void {
  if (lost.length === 0) return;
  const shown = [...new Set(lost.map((field) => formatPath(namesOf(field))))].slice(0, MAX_NAMED).join(", ");
  const error = failureQuoting(shown, (fields) => `the conversion would drop ${fields}: keep each field, or ${advice}`);
  throw Object.assign(error, { code: LOST_FIELD });
}

/** Runs a pure conversion of JSON, and throws if that loses a field. `convert` must check that it returns JSON. */
export function convertChecked(
  old: unknown,
  convert: (old: unknown) => unknown,
  drops: readonly string[] = [],
): unknown {
  const converted = convert(copyOf(old));
  if (converted === undefined) return converted;
  const missing = missingIn(old, converted).filter((field) => !isListed(field, drops));
  if (missing.length === 0) return converted;
  const { read, deleted } = usesByName(old, missing, convert);
  const doubtful = missing.filter((field) => !read.has(field) && !deleted.has(field));
  const objects = missing.filter((field) => read.has(field) && typeof valueAt(old, field) === "object");
  if (doubtful.length + objects.length === 0) return converted;
  const named = new NamedFields();
  if (objects.length > 0) JSON.stringify(convert(named.watch(old)));
  // A field that was not read by name may still have reached the result, through a spread or a loop.
  const schema = { "~standard": { version: 1, validate: (value: unknown) => ({ value: convert(value) }) } } as const;
  const lost = ignoredFields(schema, old, converted, doubtful.concat(named.unnamed(old, objects)));
  refuse(lost.filter((field) => !isListed(field, drops)), "list it in the option drops");
  return converted;
}

/**
 * Throws if a step that cannot be run again, such as a `walk`, has replaced an item by one that has lost a field.
 * `after` is `null` if the item has moved.
 */
export function refuseLostFields(before: string, after: string | null, named: NamedFields): void {
  if (named.areAllUsed) return;
  const old = fromJson(before);
  const lost = named.unnamed(old, missingIn(old, after && fromJson(after)));
  refuse(lost, "take it out by name, as in const { FIELD: _, ...rest } = item");
}

export function isLostField(error: unknown): error is Error {
  return Object(error).code === LOST_FIELD;
}

/** Validates the option `drops`. */
export function checkDrops(drops: unknown, subject: string): void {
  if (drops === undefined || (Array.isArray(drops) && drops.every((name) => typeof name === "string"))) return;
  throw new Error(`drops of ${subject} must be a list of fields, such as ["note", "address.zip"]`);
}
