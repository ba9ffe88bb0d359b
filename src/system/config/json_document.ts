// Parses hand-edited JSON, with comments and trailing commas. The only file that uses @std/jsonc.
import { parse } from "@std/jsonc/parse";
import { ConfigurationError } from "../platform/errors.ts";
import { lineOf } from "./text_file.ts";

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
  let value: unknown;
  try {
    value = parse(text);
  } catch (error) {
    throw new ConfigurationError(describeSyntaxError(text, source, error), { cause: error });
  }
  const { positions, repeated } = findKeys(text);
  // Line numbers are useless for a generated one-line document.
  const hasLines = text.trim().includes("\n");
  return {
    value,
    source,
    repeated,
    locate(path) {
      let known = path;
      while (known !== "" && !positions.has(known)) known = known.slice(0, Math.max(known.lastIndexOf("."), 0));
      return hasLines && known !== "" ? `${source}:${lineOf(text, positions.get(known)!)}` : source;
    },
  };
}

function describeSyntaxError(text: string, source: string, error: unknown): string {
  if (error instanceof RangeError) return nestedTooDeeply(source);
  if (/^[ \t\r\n]*$/.test(text)) return isEmpty(source);
  const position = / at position (\d+)$/.exec(error instanceof Error ? error.message : "")?.[1];
  if (position === undefined) return endsTooEarly(source);
  return notJson(source, lineOf(text, Number(position)), text.slice(Number(position)));
}

export function nestedTooDeeply(source: string): string {
  return `${source} is nested too deeply. Check that it is the right file.`;
}

export function isEmpty(source: string): string {
  return `${source} is empty. Check that it is the right file, and how it was written.`;
}

function endsTooEarly(source: string): string {
  return `${source} is not JSON: it ends too early. Close all braces, quotes and comments, unless it is an incomplete copy.`;
}

/** Describes a syntax error at the start of `remainder`. */
export function notJson(source: string, line: number, remainder: string): string {
  const [rest] = remainder.split(/[\r\n]/, 1);
  const advice = /^[A-Za-z_$'‘’“”„«]/.test(rest!)
    ? 'Put names and text in straight double quotes (")'
    : /^\s/.test(rest!)
    ? "An invisible character is there, so type the space again"
    : "Correct this line or the one before it";
  return `${source}:${line} is not JSON from here on: ${rest!.slice(0, 40)}. ${advice}.`;
}

/** Finds the keys of a valid document. */
function findKeys(text: string): { positions: Map<string, number>; repeated: Set<string> } {
  const positions = new Map<string, number>();
  const repeated = new Set<string>();
  const path: string[] = [];
  const elements: (number | null)[] = [];
  let depth = 0;
  let last = { token: "", index: 0 };
  for (const { 0: token, index } of text.matchAll(/\/\/[^\r\n]*|\/\*[^]*?\*\/|"[^"\\]*(?:\\.[^"\\]*)*"|[{}:[\]]/g)) {
    if (token === "{" || token === "[") {
      // In a list, the path of an object is its number, so that its keys differ from those of its neighbours.
      const count = elements.at(-1);
      if (typeof count === "number" && depth <= MAX_KEY_DEPTH) {
        path.splice(depth - 1, Infinity, String(count));
        elements[depth - 1] = count + 1;
      }
      depth = elements.push(token === "[" ? 0 : null);
    } else if (token === "}" || token === "]") elements.length = --depth;
    else if (token.startsWith('"')) last = { token, index };
    else if (token === ":" && depth <= MAX_KEY_DEPTH) {
      path.splice(depth - 1, Infinity, JSON.parse(last.token));
      const key = path.join(".");
      if (positions.has(key)) repeated.add(key);
      positions.set(key, last.index);
    }
  }
  return { positions, repeated };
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
