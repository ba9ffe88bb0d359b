import { attempt } from "../../common/error_text.ts";
import { type StandardSchema, validate } from "./schema.ts";

/** How far nested objects are probed. A recursive schema would go on for ever. */
const MAX_DEPTH = 6;
/** Each option of a recursive union reads the same fields again, so the reads grow exponentially with the depth. */
const MAX_READS = 1000;
/**
 * Keys of a JSON Schema that the outline omits, like all numbers, because they may be computed anew in each process.
 */
const SAMPLE = /^(default|examples?)$/;

/**
 * Returns text that changes with a schema's fields, and is the same in every process. The standard cannot describe a
 * schema, so this has the fields that it reads, and its JSON Schema if its library offers one.
 */
export function outlineOf(schema: StandardSchema | undefined): string {
  if (schema === undefined) return "";
  const reads: string[] = [];
  // Some libraries take a list for an object too, so a list shows the fields of their lists' elements.
  for (const plain of [{}, [undefined]]) attempt(() => validate(schema, probe(plain, [], reads)));
  const described = attempt(() => {
    const json = Object(schema)["~standard"].jsonSchema.input({ target: "draft-2020-12" });
    return JSON.stringify(json, (name, value) => SAMPLE.test(name) || typeof value === "number" ? undefined : value);
  });
  return `${[...new Set(reads)].sort()} ${described ?? ""}`;
}

/** Returns an object that seems to have every field, and records those that are read. */
function probe(plain: object, path: readonly string[], reads: string[]): object {
  return new Proxy(plain, {
    has: () => true,
    get(_, name): unknown {
      if (typeof name === "symbol" || (name in plain && name !== "0")) return Reflect.get(plain, name);
      if (path.length === MAX_DEPTH || reads.length >= MAX_READS) return undefined;
      reads.push([...path, name].join("."));
      return probe(plain, [...path, name], reads);
    },
  });
}
