// Checks an item against the schemas of its collection. A schema only checks: storing its output would drop the fields
// that a newer release has written. So an item fits only if the output adds and changes nothing, or the code would see
// something other than its types say.
import { attempt } from "../../common/error_text.ts";
import { fromJson } from "../../common/json.ts";
import { isObjectPrototype } from "../../common/json_check.ts";
import { decodeKey } from "./key_encoding.ts";
import type { Misfit } from "./misfits.ts";
import { formatPath, type Path, type StandardSchema, validate, type Validation, valueAt } from "./schema.ts";

export type ItemSchemas = Readonly<Record<"key" | "value", StandardSchema | undefined>>;

const SUBJECT = "a collection's schema";
const MAX_MESSAGE_LENGTH = 100;
/** How many problems of one item are described. */
const MAX_PROBLEMS = 32;

/**
 * Says how an item differs from its schemas, as in "taxPercent is missing". The texts are as confidential as the item:
 * a path can have the keys of a record, and the schema's message can quote any part.
 */
export function misfitsOf({ key, value }: ItemSchemas, id: string, text: string): Misfit[] {
  const misfits = value ? check(value, () => fromJson(text), "value") : [];
  return key ? [...check(key, () => decodeKey(id), "key"), ...misfits] : misfits;
}

/**
 * Returns a schema that accepts the same values, and whose output lacks the fields that it does not declare. ArkType
 * passes those on by default, so a renamed optional field would go unnoticed.
 */
export function strippingUnknownFields(schema: StandardSchema): StandardSchema {
  const stripping: StandardSchema | undefined = attempt(() => Object(schema).onDeepUndeclaredKey?.("delete"));
  if (!stripping) return schema;
  const validateAndStrip = (value: unknown): Validation => {
    // The stripping schema also accepts the fields that the given one is told to reject.
    const result = validate(schema, value, SUBJECT);
    if (result.issues) return result;
    const stripped = validate(stripping, value, SUBJECT);
    return stripped.issues ? result : stripped;
  };
  return { "~standard": { ...schema["~standard"], validate: validateAndStrip } };
}

/** Returns the `kind` of a misfit for a field that a schema ignores. */
export function unknownFieldKind(name: PropertyKey): string {
  return `unknown ${String(name)}`;
}

export function check(schema: StandardSchema, read: () => unknown, part: "key" | "value"): Misfit[] {
  const { value: output, issues } = validate(schema, read(), SUBJECT);
  // A schema may change its input, as by filling in a default.
  const item = read();
  const subjectAt = (path: Path): string =>
    part === "key" ? `the key${formatPath(path)}` : formatPath(path) || "the value";
  if (issues) {
    return (issues.length > 0 ? issues.slice(0, MAX_PROBLEMS) : [{ message: "" }]).map(({ message, path = [] }) => {
      const problem = valueAt(item, path) === undefined ? "missing" : "invalid";
      const reason = problem === "invalid" && message ? ` (${String(message).slice(0, MAX_MESSAGE_LENGTH)})` : "";
      return { kind: `${problem} ${part} ${fieldOf(path)}`, text: `${subjectAt(path)} is ${problem}${reason}` };
    });
  }
  const found: Differences = { changed: [], dropped: [] };
  compare(item, output, [], found);
  const changed = found.changed.map((path): Misfit => ({
    kind: `changed ${part} ${fieldOf(path)}`,
    text: valueAt(item, path) === undefined
      ? `${subjectAt(path)} is missing, and a schema's default is never applied`
      : `the schema would transform ${subjectAt(path)}, and its output is never used`,
  }));
  return changed.concat(found.dropped.map((path) => ({
    kind: unknownFieldKind(fieldOf(path)),
    text: `${subjectAt(path)} is not in the schema`,
    isUnknownField: true,
  })));
}

/** The paths at which a schema's output has added or changed a part of an item, and those at which it lacks one. */
type Differences = Readonly<Record<"changed" | "dropped", Path[]>>;

function compare(input: unknown, output: unknown, path: PropertyKey[], found: Differences): void {
  if (input === output) return;
  if (!hasSameForm(input, output)) return note(found.changed, path);
  const given = input as Record<PropertyKey, unknown>;
  const made = output as Record<PropertyKey, unknown>;
  const descend = (name: PropertyKey, part: unknown): void => {
    if (part === made[name]) return;
    path.push(name);
    if (Object.hasOwn(made, name)) compare(part, made[name], path, found);
    else note(found.dropped, path);
    path.pop();
  };
  // `for in` would turn each position into text, which takes longer than most schemas.
  if (Array.isArray(input)) return input.forEach((part, position) => descend(position, part));
  for (const name in given) descend(name, given[name]);
  for (const name in made) if (!Object.hasOwn(given, name)) descend(name, undefined);
}

function hasSameForm(input: unknown, output: unknown): boolean {
  if (!isContainer(input) || !isContainer(output)) return false;
  if (Array.isArray(input)) return Array.isArray(output) && input.length === output.length;
  return isObjectPrototype(Object.getPrototypeOf(output) ?? Object.prototype);
}

/** Notes a field once, however many elements of a list have it. */
function note(paths: Path[], path: Path): void {
  if (paths.length < MAX_PROBLEMS && paths.every((other) => fieldOf(other) !== fieldOf(path))) paths.push([...path]);
}

/** Returns the last name in a path. The earlier ones may be the keys of a record, which differ from item to item. */
function fieldOf(path: Path): string {
  const names = Array.from(path, (segment) => typeof segment === "object" ? segment.key : segment);
  return names.findLast((name) => typeof name === "string") ?? "";
}

function isContainer(value: unknown): value is Record<PropertyKey, unknown> {
  return typeof value === "object" && value !== null;
}
