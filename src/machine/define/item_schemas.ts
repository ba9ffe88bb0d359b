// Checks an item against the schemas of its collection. A schema only checks: storing its output would drop the fields
// that a newer release has written. So an item fits only if the output adds and changes nothing, or the code would see
// something other than its types say.
import { fromJson } from "../../common/json.ts";
import { isObjectPrototype } from "../../common/realm.ts";
import { formatPath, type Path, type StandardSchema, validate } from "./schema.ts";
import { decodeKey } from "./key_encoding.ts";

export type ItemSchemas = Readonly<Record<"key" | "value", StandardSchema | undefined>>;

const MAX_MESSAGE_LENGTH = 100;

/**
 * Says what is wrong with an item, as in "taxPercent is missing"; `null` if it fits. The text is as confidential as the
 * item: its path can have the keys of a record, and the schema's message can quote any part.
 */
export function misfitOf({ key, value }: ItemSchemas, id: string, text: string): string | null {
  return (key && check(key, decodeKey(id), "key")) ?? (value && check(value, fromJson(text), "value")) ?? null;
}

function check(schema: StandardSchema, input: unknown, part: "key" | "value"): string | null {
  const { value: output, issues } = validate(schema, input, "a collection's schema");
  const path = issues ? issues[0]?.path ?? [] : firstChange(input, output);
  if (path === null) return null;
  const field = formatPath(path);
  const subject = part === "key" ? `the key${field}` : field || "the value";
  const found = valueAt(input, path);
  if (found === undefined) return `${subject} is missing${issues ? "" : ", and a schema's default is never applied"}`;
  if (!issues) return `the schema would transform ${subject}, and its output is never used`;
  const message = String(issues[0]?.message ?? "");
  const reason = message === "" ? "" : ` (${message.slice(0, MAX_MESSAGE_LENGTH)})`;
  return `${subject} is invalid${reason}`;
}

/** Returns the path of the first part that the output has added or changed. Parts that it has dropped do not count. */
function firstChange(input: unknown, output: unknown): Path | null {
  if (input === output) return null;
  if (!isContainer(input) || !isContainer(output)) return [];
  if (Array.isArray(input)) return Array.isArray(output) ? firstChangeInList(input, output) : [];
  if (!isObjectPrototype(Object.getPrototypeOf(output) ?? Object.prototype)) return [];
  for (const name in output) {
    const part = output[name];
    const rest = part === input[name] ? null : firstChange(input[name], part);
    if (rest !== null && (part !== undefined || Object.hasOwn(input, name))) return [name, ...rest];
  }
  return null;
}

/** `for in` would turn each position into text, which takes longer than most schemas. */
function firstChangeInList(input: readonly unknown[], output: readonly unknown[]): Path | null {
  if (input.length !== output.length) return [];
  for (let position = 0; position < input.length; position++) {
    const rest = firstChange(input[position], output[position]);
    if (rest !== null) return [position, ...rest];
  }
  return null;
}

function isContainer(value: unknown): value is Record<PropertyKey, unknown> {
  return typeof value === "object" && value !== null;
}

function valueAt(root: unknown, path: Path): unknown {
  let value = root;
  for (const segment of path) {
    const key = typeof segment === "object" ? segment.key : segment;
    value = isContainer(value) && Object.hasOwn(value, key) ? value[key] : undefined;
  }
  return value;
}

/**
 * Returns text that usually changes with the schemas. The standard cannot describe a schema, so this has what the
 * schemas say about an empty object, and their JSON Schema if their library offers one.
 */
export function describeSchemas({ key, value }: ItemSchemas): string {
  const attempts = [key, value].flatMap((schema) => [
    () => validate(schema!, {}).issues?.map(({ message, path = [] }) => formatPath(path) + message),
    () => Object(schema)["~standard"].jsonSchema.input({ target: "draft-2020-12" }),
  ]);
  return attempts.map((describe) => {
    try {
      return JSON.stringify(describe());
    } catch {
      return "";
    }
  }).join();
}
