// Recognizes the format of an input, and reads it.
import { Buffer, isUtf8 } from "node:buffer";
import { isEmpty } from "../../../system/config/json_document.ts";
import { JsonScanner, UndecodableText } from "../json_scanner.ts";
import { lineOf, notUtf8Message } from "../../../system/config/text_file.ts";
import { ConfigurationError } from "../../../system/platform/errors.ts";
import { decodeChunks, type Input } from "../input.ts";
import type { Backup, ReadOptions } from "../item.ts";
import { FIELDS, readBackup } from "../reader.ts";
import { looksGarbled, MAY_BE_GARBLED } from "./code_pages.ts";
import { Collector } from "./collector.ts";
import type { DocumentOptions } from "./documents.ts";
import { type EnvOptions, MAX_ENV_UNITS, readEnvFile } from "./env_file.ts";
import { readConsul, readEtcd } from "./exports.ts";
import { type NestedOptions, readNestedJson } from "./nested_json.ts";
import { readProperties } from "./properties_file.ts";
import { MAX_YAML_UNITS, readYaml } from "./yaml_file.ts";

export const FORMATS = ["paxos", "consul", "etcd", "json", "yaml", "env", "properties"] as const;
export type Format = typeof FORMATS[number];

export type FormatOptions = DocumentOptions & EnvOptions & NestedOptions;

/** Returns the format of an input that begins with `head`. */
export type Recognizer = (head: string, source: string) => Format;

/** The format is recognized within this many characters, because a pipe cannot be read twice. */
const HEAD_UNITS = 65_536;
const PROPERTIES_NAME = /\.properties$/i;
/** Bytes of UTF-16, Windows-1252 or UTF-8, which would be garbled as ISO-8859-1. */
const NOT_LATIN1 = /[\0\x80-\x9f]|[\xc2\xc3][\xa0-\xbf]|^\xef\xbb\xbf/;

/** Reads and checks the whole input. Throws a `ConfigurationError` if it is invalid. */
export function readAs(
  input: Input,
  expected: Format | Recognizer,
  options: ReadOptions,
  formatOptions: FormatOptions = {},
): Backup {
  const { source } = input;
  let isUtf16 = false;
  let isGarbled = false;
  const isProperties = expected === anyFormat ? PROPERTIES_NAME.test(source) : expected === "properties";
  if (isProperties) input = { ...input, chunks: latin1AsUtf8(input, options) };
  const rest = decodeChunks(input, (encoding) => isUtf16 = encoding === "utf-16le", options.onProgress);
  using _ = { [Symbol.dispose]: () => void rest.return() };
  const head = joinChunks(rest, HEAD_UNITS, source);
  if (head.length <= HEAD_UNITS && head.trim() === "") throw new ConfigurationError(isEmpty(source));
  const isGuess = typeof expected !== "string";
  const format = isGuess ? expected(head, source) : expected;
  if (formatOptions.document !== undefined && format !== "yaml" && format !== "properties") {
    throw new ConfigurationError(`${source} is read as ${format}, but --document needs --format yaml or properties.`);
  }
  function* chunks(): Generator<string, void> {
    for (let chunk: string | void = head; chunk !== undefined; chunk = rest.next().value) {
      if (isUtf16 && !isGarbled && looksGarbled(chunk)) {
        options.warn(`warning: ${source}: ${MAY_BE_GARBLED}`);
        isGarbled = true;
      }
      yield chunk;
    }
  }
  const scanner = new JsonScanner(chunks(), source);
  const contents = format === "paxos"
    ? readBackup(scanner, options, () => isGarbled)
    : Collector.collect(source, options, (keys) => {
      if (format === "consul") return readConsul(scanner, keys, isGuess);
      if (format === "etcd") return readEtcd(scanner, keys);
      if (format === "json") {
        const outline = new Outline();
        readNestedJson(scanner, keys, formatOptions, (name, first) => outline.add(name, first));
        scanner.end();
        // The fields that identify an export may come after the head, from which the format was guessed.
        if (isGuess && outline.format !== "json") throw ambiguousFormatError(source, outline.format ?? "paxos");
        return;
      }
      const limit = format === "yaml" ? MAX_YAML_UNITS : MAX_ENV_UNITS;
      const text = joinChunks(chunks(), limit, source);
      if (text.length > limit) keys.refuse(0, `a .${format} file may have ${limit} characters: split it`);
      ({ yaml: readYaml, env: readEnvFile, properties: readProperties })[format](text, keys, formatOptions);
    });
  const hasLostText = contents.hasLostText ||
    (isGarbled && Iterator.from(contents.items()).some(({ key }) => looksGarbled(key)));
  return { ...contents, hasLostText, ...((format === "consul" || format === "etcd") && { peer: format }) };
}

/** Recognizes what a store has exported. Any other input is read as a backup, so that a damaged one is refused. */
export const exportFormat: Recognizer = (head, source) => {
  const { first, format } = outlineOf(head, source);
  if (first !== "{" && first !== "[" && /^(export )?\w+=/m.test(head)) {
    throw new ConfigurationError(
      `${source} is no backup. To load a .env file, use paxos kv import FILE with the same options.`,
    );
  }
  if (/^{"save":\d+,"bytes":/.test(head)) {
    throw new ConfigurationError(`${source} is a node's state file, not a backup. See \`paxos help recover\`.`);
  }
  return first === "[" ? "consul" : format === "etcd" ? format : "paxos";
};

/** Recognizes every format, and throws if two are possible. */
export const anyFormat: Recognizer = (head, source) => {
  const { first, format, isListing } = outlineOf(head, source);
  if (isListing) {
    throw new ConfigurationError(`${source} is the output of kv list, which cannot be imported. Use paxos kv export.`);
  }
  if (/\.ya?ml$/i.test(source) && (first !== "{" || /^\s*{\s*[^\s"/}]/.test(head))) return "yaml";
  if (first === "{") {
    if (format === null) throw ambiguousFormatError(source, "paxos");
    return format;
  }
  if (PROPERTIES_NAME.test(source)) return "properties";
  if (/\.(toml|ini|xml|hcl|csv)$/i.test(source)) {
    throw new ConfigurationError(`${source} is in a format that paxos cannot read. Convert it to JSON.`);
  }
  return first === "[" ? "consul" : /\.jsonc?$/i.test(source) ? "json" : "env";
};

function ambiguousFormatError(source: string, format: Format): ConfigurationError {
  return new ConfigurationError(
    `${source} may be an export of ${format}, or other JSON with the same names. Add --format ${format} or --format json.`,
  );
}

/** Java's resource bundles also fall back to ISO-8859-1, the original encoding of .properties files. */
function* latin1AsUtf8({ source, chunks }: Input, { warn }: ReadOptions): Generator<Uint8Array, void> {
  using rest = Iterator.from(chunks);
  const text = joinChunks(rest.map((chunk) => Buffer.from(chunk).toString("latin1")), MAX_ENV_UNITS, source);
  const isLatin1 = !isUtf8(Buffer.from(text, "latin1")) && !NOT_LATIN1.test(text);
  if (isLatin1) warn(`warning: ${source}: it is not UTF-8, and is read as ISO-8859-1`);
  yield Buffer.from(text, isLatin1 ? "utf8" : "latin1");
  yield* rest;
}

/** Joins chunks until the text is longer than `units`. */
function joinChunks(chunks: Iterator<string>, units: number, source: string): string {
  let text = "";
  try {
    for (let next; text.length <= units && !(next = chunks.next()).done;) text += next.value;
    return text;
  } catch (error) {
    if (!(error instanceof UndecodableText)) throw error;
    throw new ConfigurationError(notUtf8Message(source, lineOf(text, text.length) + error.linesBefore));
  }
}

/** The members at the top of a JSON object that tell its format. */
class Outline {
  /** The first character of the document. */
  first = "";
  /** The first character of each value. */
  readonly #known = new Map<string, string>();
  #hasOthers = false;

  add(name: string, first: string): void {
    if (FIELDS.includes(name) || ["header", "kvs", "count", "resume_revision"].includes(name)) {
      this.#known.set(name, first);
    } else this.#hasOthers = true;
  }

  get isListing(): boolean {
    return this.#known.has("resume_revision");
  }

  /** `null` if it may be a backup that was written by hand. */
  get format(): "paxos" | "etcd" | "json" | null {
    const known = this.#known;
    if (known.get("header") === "{" && known.get("kvs") === "[") return "etcd";
    if (known.get("values") !== "{") return "json";
    if (known.get("cluster") === '"' && known.has("instance") && known.has("value")) return "paxos";
    return this.#hasOthers && !known.has("cluster_id") ? "json" : null;
  }
}

function outlineOf(head: string, source: string): Outline {
  const outline = new Outline();
  const scanner = new JsonScanner([head].values(), source);
  try {
    outline.first = scanner.peek();
    for (const [name] of scanner.members()) {
      outline.add(name, scanner.peek());
      // etcd omits an empty list.
      if (scanner.json().includes('"raft_term":') && name === "header") outline.add("kvs", "[");
    }
  } catch (error) {
    // Ignore syntax errors: the head may be cut off anywhere, and the format's reader reports real errors later.
    if (!(error instanceof ConfigurationError)) throw error;
  }
  return outline;
}
