// Parses hand-edited JSON, and reports invalid fields with their lines.
import { ConfigurationError } from "../platform/errors.ts";
import { JsonScanner } from "./json_scanner.ts";

/** Key paths are recorded up to this depth. No format has deeper keys, and recording all would take quadratic space. */
const MAX_KEY_DEPTH = 4;

export interface JsonDocument {
  readonly value: unknown;
  /** The path of its file, or another name for its origin. */
  readonly source: string;
  /** Paths of duplicate keys, such as `nodes.A`. */
  readonly repeated: ReadonlySet<string>;
  /**
   * Returns where the key is, such as `paxos.json:7`. For a missing key, this is the line of the object that should
   * have it.
   */
  locate(path: string): string;
}

/**
 * Parses a JSON document with comments and trailing commas. Throws a `ConfigurationError` that names the line if it is
 * invalid.
 */
export function parseJson(text: string, source: string): JsonDocument {
  const scanner = new JsonScanner([text].values(), source);
  const lines = new Map<string, number>();
  const repeated = new Set<string>();

  function read(path: readonly string[]): unknown {
    const first = scanner.peek();
    if (path.length === MAX_KEY_DEPTH || (first !== "{" && first !== "[")) return scanner.value();
    if (first === "[") return Array.from(scanner.elements(), (_, index) => read([...path, String(index)]));
    return Object.fromEntries(Array.from(scanner.members(), ([name, line]) => {
      const key = [...path, name].join(".");
      if (lines.has(key)) repeated.add(key);
      lines.set(key, line);
      return [name, read([...path, name])];
    }));
  }

  const value = read([]);
  scanner.end();
  // Line numbers are useless for a generated one-line document.
  const hasLines = text.trim().includes("\n");
  return {
    value,
    source,
    repeated,
    locate(path) {
      let known = path;
      while (known !== "" && !lines.has(known)) known = known.slice(0, Math.max(known.lastIndexOf("."), 0));
      return hasLines && known !== "" ? `${source}:${lines.get(known)}` : source;
    },
  };
}

/** Returns the fields of a JSON object. If `known` is given, no other keys are allowed. */
export function fieldsOf(
  document: JsonDocument,
  key: string,
  value: unknown,
  known?: readonly string[],
): Record<string, unknown> {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    return refuse(document, key || "the document", value, "use a JSON object");
  }
  for (const [name, field] of Object.entries(value)) {
    if (known !== undefined && !known.includes(name)) {
      const path = key ? `${key}.${name}` : name;
      refuse(document, path, field, `this key is unknown, the known ones are ${known.join(", ")}`);
    }
  }
  return { ...value };
}

/** Throws an error that gives the line number of the key at `keyPath`. */
export function refuse(document: JsonDocument, key: string, value: unknown, why: string, keyPath: string = key): never {
  throw new ConfigurationError(`${document.locate(keyPath)}: ${key} is ${excerpt(value)}: ${why}.`);
}

export function excerpt(value: unknown): string {
  const text = JSON.stringify(value) ?? "missing";
  return text.length > 80 ? `${text.slice(0, 80)}...` : text;
}
