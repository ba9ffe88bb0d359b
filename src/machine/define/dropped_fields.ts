// Finds the fields of a value that a schema ignores. Most libraries strip unknown fields, and the standard cannot
// describe a schema. A field that the output lacks may also have been renamed by a transform, so the value is validated
// again to see whether the schema reads that field by name. If in doubt, it is validated with that field spoilt: the
// schema ignores the field if that makes no difference.
import { isObjectPrototype } from "../../common/json_check.ts";
import { type Path, type StandardSchema, validate, type Validation, valueAt } from "./schema.ts";

export type Field = readonly (string | number)[];
type Container = Record<PropertyKey, unknown>;

/** Maximum extra validations of a value, which keeps the time linear. Undecided fields then count as used. */
const MAX_PROBES = 64;
const MAX_NAME = 200;

/**
 * Returns the paths of the fields of `input`, at any depth, that the schema has ignored in making `output`. `input`
 * must be as it was before the validation, since some schemas change it in place.
 */
export function droppedFields(schema: StandardSchema, input: unknown, output: unknown): Path[] {
  let fields = missingFields(input, output);
  if (fields.length === 0) return [];
  const added = missingFields(output, input).filter((field) => isRecord(valueAt(input, parentOf(field))));
  const doubtful: Field[] = [];
  while (fields.length > 0) {
    const { read } = usesByName(input, fields.concat(added), (copy) => validate(schema, copy));
    // An object that has gained at most defaults has renamed nothing. Only a failed option of a union may have read it.
    const renamedIn = new Set(added.filter((field) => !read.has(field)).map((field) => idOf(parentOf(field))));
    const inner: Field[] = [];
    for (const field of fields) {
      const mayBeRenamed = renamedIn.has(idOf(parentOf(field))) || !isRecord(valueAt(output, parentOf(field)));
      if (read.has(field) && mayBeRenamed) missingFields(valueAt(input, field), undefined, [...field], inner);
      else doubtful.push(field);
    }
    fields = inner;
  }
  return ignoredFields(schema, input, output, doubtful);
}

/** Runs `use` on a copy of the input in which a spread or loop cannot see the fields. Returns what it did to them. */
export function usesByName(
  input: unknown,
  fields: readonly Field[],
  use: (copy: unknown) => unknown,
): Readonly<Record<"read" | "deleted", ReadonlySet<Field>>> {
  const read = new Set<Field>();
  const copy = copyOf(input);
  const holders = fields.map((field) => {
    let part = valueAt(copy, field);
    return Object.defineProperty(valueAt(copy, parentOf(field)) as object, field.at(-1)!, {
      configurable: true,
      enumerable: false,
      get: () => (read.add(field), part),
      set: (assigned) => (read.add(field), part = assigned),
    });
  });
  try {
    use(copy);
  } catch {
    // It needs a hidden field. `ignoredFields` finds out which.
  }
  return { read, deleted: new Set(fields.filter((field, at) => !Object.hasOwn(holders[at]!, field.at(-1)!))) };
}

/** Returns those of the `missing` fields, or parts of them, on which the output does not depend. */
export function ignoredFields(schema: StandardSchema, input: unknown, output: unknown, missing: Field[]): Field[] {
  if (missing.length === 0) return [];
  const dropped: Field[][] = [];
  const groups = [missing];
  let repeated: Validation | undefined;
  const repeat = () => (repeated ??= probe(schema, input, [])).value;
  for (let count = 0; count < MAX_PROBES && groups.length > 0; count++) {
    const fields = groups.shift()!;
    const { value, issues } = probe(schema, input, fields);
    if (!issues && (isSame(value, output) || isSame(value, output, repeat()))) dropped.push(fields);
    else groups.push(...narrow(input, fields, issues ?? []).filter((group) => group.length > 0));
  }
  return dropped.flat();
}

/** Adds to `found` the outermost parts of `input` that `output` does not have in the same place. */
export function missingFields(
  input: unknown,
  output: unknown,
  path: (string | number)[] = [],
  found: Field[] = [],
): Field[] {
  if (input === output || !isPlain(input)) return found;
  for (const name of Array.isArray(input) ? input.keys() : Object.keys(input)) {
    const part = input[name];
    const kept = isPlain(output) && Object.hasOwn(output, name) ? output[name] : undefined;
    if (part === kept || part === undefined) continue;
    path.push(name);
    if (kept === undefined) found.push([...path]);
    else missingFields(part, kept, path, found);
    path.pop();
  }
  return found;
}

/** Validates a copy of the input in which the fields have values that no schema is likely to accept. */
function probe(schema: StandardSchema, input: unknown, fields: readonly Field[]): Validation {
  const copy = copyOf(input);
  for (const field of fields) {
    const parent = valueAt(copy, parentOf(field)) as Container;
    // A schema may ask only whether the value is truthy.
    parent[field.at(-1)!] = parent[field.at(-1)!] ? NaN : Symbol();
  }
  try {
    return validate(schema, copy);
  } catch {
    return { issues: [] };
  }
}

/** The schema uses at least one of the fields. Returns the groups of fields that it may still ignore. */
function narrow(input: unknown, fields: Field[], issues: NonNullable<Validation["issues"]>): Field[][] {
  const named = new Set(issues.map(({ path = [] }) => idOf(path)));
  const isUsed = (field: Field) => fields.length === 1 || named.has(idOf(field));
  const used = fields.filter(isUsed);
  if (used.length === 0) return halvesOf(fields);
  const inner = used.flatMap((field) => missingFields(valueAt(input, field), undefined, [...field]));
  return [fields.filter((field) => !isUsed(field)), inner];
}

/** Keeps a field of all elements of a list together, or a long list would use up the probes. */
function halvesOf(fields: Field[]): Field[][] {
  const byName = Map.groupBy(fields, (field) => field.at(-1));
  const parts = byName.size > 1 ? [...byName.values()] : fields.map((field) => [field]);
  return [parts.slice(0, parts.length >> 1).flat(), parts.slice(parts.length >> 1).flat()];
}

/**
 * Whether `value` equals `output`. `repeated` is a second output for the same input: parts in which those two differ,
 * such as a generated ID, are not compared.
 */
function isSame(value: unknown, output: unknown, repeated: unknown = output): boolean {
  if (Object.is(value, output)) return true;
  if (typeof output !== "object" || output === null) return !Object.is(output, repeated);
  if (typeof value !== "object" || value === null) return false;
  const parts = partsOf(value);
  const expected = partsOf(output);
  const again = partsOf(Object(repeated));
  return parts.length === expected.length && parts.every((part, index) => isSame(part, expected[index], again[index]));
}

function partsOf(value: object): unknown[] {
  // A date has no fields, only its time.
  if (typeof value.valueOf?.() === "number") return [value.valueOf()];
  return Symbol.iterator in value ? [...value as Iterable<unknown>] : Object.entries(value).flat();
}

/** Copies the lists and plain objects of a value. */
export function copyOf(value: unknown): unknown {
  if (!isPlain(value)) return value;
  if (Array.isArray(value)) return value.map(copyOf);
  const copy = { ...value };
  for (const name in copy) if (typeof copy[name] === "object") copy[name] = copyOf(copy[name]);
  return copy;
}

function isPlain(value: unknown): value is Container {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value) || isObjectPrototype(Object.getPrototypeOf(value) ?? Object.prototype);
}

function parentOf(field: Field): Field {
  return field.slice(0, -1);
}

function isRecord(value: unknown): boolean {
  return isPlain(value) && !Array.isArray(value);
}

/** Identifies a field. Names are cut off, or a long one with many fields inside it would take quadratic time. */
export function idOf(path: Path): string {
  let id = "";
  for (const name of path) id += `\0${String(typeof name === "object" ? name.key : name).slice(0, MAX_NAME)}`;
  return id;
}
