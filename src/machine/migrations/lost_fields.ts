// A migration may drop a field only by naming it. Reading a field names it, so that `({ euros }) => ({ cents })` needs
// nothing more. A field is lost if the result lacks it, the conversion has not read it, and `drops` does not list it.
import { fromJson } from "../../common/json.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { type Field, idOf, ignoredFields, missingFields, valueAt } from "../define/dropped_fields.ts";
import { formatPath } from "../define/schema.ts";

/** Maximum number of lost fields that an error names. */
const MAX_NAMED = 3;

/** The `code` of the error for a lost field. */
const LOST_FIELD = "lost_field";

/** Records which fields of a value the machine's code has read, assigned or deleted. */
export class NamedFields {
  readonly #used = new Set<string>();
  readonly #watched: (readonly [holder: object, name: string, id: string])[] = [];

  /**
   * Turns the fields of parsed JSON into accessors, and returns it. A spread or a loop does not see the `hidden` ones,
   * which so count only if they are read by name.
   */
  watch<Value>(value: Value, hidden?: ReadonlySet<string>, parent = ""): Value {
    if (typeof value !== "object" || value === null) return value;
    if (Array.isArray(value)) {
      value.forEach((part, position) => this.watch(part, hidden, parent + idOf([position])));
      return value;
    }
    for (const [name, initial] of Object.entries(value)) {
      const id = parent + idOf([name]);
      let part = this.watch(initial, hidden, id);
      this.#watched.push([value, name, id]);
      Object.defineProperty(value, name, {
        enumerable: !hidden?.has(id),
        get: () => (this.#used.add(id), part),
        set: (assigned) => (this.#used.add(id), part = assigned),
      });
    }
    return value;
  }

  /** Returns those `missing` fields of `old`, or parts of them, that are not named. Call it once the code has run. */
  unnamed(old: unknown, missing: readonly Field[]): Field[] {
    for (const [holder, name, id] of this.#watched) if (!Object.hasOwn(holder, name)) this.#used.add(id);
    const isNamed = (field: Field): boolean => typeof field.at(-1) === "number" || this.#used.has(idOf(field));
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
  const names = namesOf(field);
  return drops.some((listed) => listed.split(".").every((name, depth) => name === "*" || name === names[depth]));
}

/** Leaves out the elements that were removed from a list, which are no fields. */
function missingIn(old: unknown, converted: unknown): Field[] {
  return missingFields(old, converted)
    .filter((field) => typeof field.at(-1) === "string" || !Array.isArray(valueAt(converted, field.slice(0, -1))));
}

function refuse(lost: readonly Field[], advice: string): void {
  if (lost.length === 0) return;
  const shown = [...new Set(lost.map((field) => formatPath(namesOf(field))))].slice(0, MAX_NAMED).join(", ");
  const error = failureQuoting(shown, (fields) => `the conversion would drop ${fields}: keep each field, or ${advice}`);
  throw Object.assign(error, { code: LOST_FIELD });
}

/** Throws if a pure conversion has lost a field in making `result` of `text`. `convert` returns JSON too. */
export function checkConversion(
  text: string,
  result: string,
  convert: (old: unknown) => string,
  drops: readonly string[] = [],
): void {
  if (!/^[{[]/.test(text) || result.includes(text)) return;
  const old = fromJson(text);
  const converted = fromJson(result);
  const missing = missingIn(old, converted).filter((field) => !isListed(field, drops));
  if (missing.length === 0) return;
  const named = new NamedFields();
  try {
    convert(named.watch(fromJson(text), new Set(missing.map(idOf))));
  } catch {
    // The conversion needs a hidden field. `ignoredFields` finds out which.
  }
  // A field that was not read by name may still have reached the result, through a spread or a loop.
  const validate = (value: unknown): object => ({ value: fromJson(convert(value)) });
  const lost = ignoredFields({ "~standard": { version: 1, validate } }, old, converted, named.unnamed(old, missing));
  refuse(lost.filter((field) => !isListed(field, drops)), "list it in the option drops");
}

/** Converts the argument of a call, which may be `undefined`. Throws if that loses a field. */
export function convertArgument(
  argument: unknown,
  convert: (old: unknown) => unknown,
  drops?: readonly string[],
): unknown {
  const text = JSON.stringify(argument ?? null);
  const converted = convert(argument);
  if (converted !== undefined) {
    checkConversion(text, JSON.stringify(converted), (old) => JSON.stringify(convert(old)), drops);
  }
  return converted;
}

/** Throws if a step that cannot be run again, such as a `walk`, has replaced an item by one that has lost a field. */
export function refuseLostFields(before: string, after: string, named: NamedFields): void {
  const old = fromJson(before);
  const lost = named.unnamed(old, missingIn(old, fromJson(after)));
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
