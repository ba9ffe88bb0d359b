// Parses hand-edited JSON: UTF-8 or UTF-16, with comments and trailing commas. The only file that uses @std/jsonc.
import { parse } from "@std/jsonc/parse";
import { ConfigurationError } from "../platform/errors.ts";

export interface JsonDocument {
  readonly value: unknown;
  /** The path of its file, or another name for its origin. */
  readonly source: string;
  /** Paths of duplicate keys, such as `nodes.A`. */
  readonly repeated: ReadonlySet<string>;
  /** Returns where the key is, such as `paxos.json:7`. For a missing key, this is the line of the object that should have it. */
  locate(path: string): string;
}

/** Decodes UTF-8 or UTF-16. Throws a `ConfigurationError` for any other encoding. */
export function decodeJson(bytes: Uint8Array, source: string): string {
  // The first two characters of JSON are ASCII, so they show the encoding of a file that has no byte-order mark.
  const isBigEndian = bytes[0] === 0 || (bytes[0] === 0xfe && bytes[1] === 0xff);
  const isLittleEndian = bytes[1] === 0 || (bytes[0] === 0xff && bytes[1] === 0xfe);
  const encoding = isBigEndian ? "utf-16be" : isLittleEndian ? "utf-16le" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    const text = new TextDecoder(encoding).decode(bytes);
    const location = `${source}:${lineOf(text, text.indexOf("\ufffd"))}`;
    throw new ConfigurationError(`${location} has a character that is not UTF-8. Save the file as UTF-8.`, {
      cause: error,
    });
  }
}

/** Parses a JSON document with comments and trailing commas. Throws a `ConfigurationError` that names the line if it is invalid. */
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
  const position = / at position (\d+)$/.exec(error instanceof Error ? error.message : "")?.[1];
  if (position === undefined) {
    return `${source} is not JSON: it ends too early. Close all braces, quotes and comments, or write a file with: paxos init`;
  }
  const [rest] = text.slice(Number(position)).split(/[\r\n]/, 1);
  const line = lineOf(text, Number(position));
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
  let depth = 0;
  let last = { token: "", index: 0 };
  for (const { 0: token, index } of text.matchAll(/\/\/[^\r\n]*|\/\*[^]*?\*\/|"(?:[^"\\]|\\.)*"|[{}:]/g)) {
    if (token === "{") depth++;
    else if (token === "}") depth--;
    else if (token.startsWith('"')) last = { token, index };
    else if (token === ":") {
      path.splice(depth - 1, Infinity, JSON.parse(last.token));
      const key = path.join(".");
      if (positions.has(key)) repeated.add(key);
      positions.set(key, last.index);
    }
  }
  return { positions, repeated };
}

/** Returns the 1-based line number of a position. */
function lineOf(text: string, position: number): number {
  return text.slice(0, position).split(/\r\n|\r|\n/).length;
}
