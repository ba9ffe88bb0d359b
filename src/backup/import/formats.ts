// Recognizes the format of an input, and reads it.
import { isEmpty, JsonScanner } from "../../system/config/json_scanner.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { decodeChunks, type Input } from "../input.ts";
import type { Backup } from "../item.ts";
import { type BackupOptions, FIELDS, readBackup } from "../reader.ts";
import { Collector } from "./collector.ts";
import type { DocumentOptions } from "./documents.ts";
import { type EnvOptions, MAX_ENV_UNITS, readEnvFile } from "./env_file.ts";
import { readConsul, readEtcd } from "./exports.ts";
import { type NestedOptions, readNestedJson } from "./nested_json.ts";
import { readProperties } from "./properties_file.ts";
import { readYaml } from "./yaml_file.ts";
import { MAX_YAML_UNITS } from "./yaml_parser.ts";

export const FORMATS = ["paxos", "consul", "etcd", "json", "yaml", "env", "properties"] as const;
export type Format = typeof FORMATS[number];

export type FormatOptions = DocumentOptions & EnvOptions & NestedOptions;

/** Returns the format of an input that begins with `preview`. */
export type Recognizer = (preview: string, source: string) => Format;

/** The format is recognized within this many characters, because a pipe cannot be read twice. */
const PREVIEW_UNITS = 65_536;

/** Reads and checks the whole input. Throws a `ConfigurationError` if it is invalid. */
export function readAs(
  input: Input,
  expected: Format | Recognizer,
  options: BackupOptions,
  formatOptions: FormatOptions = {},
): Backup {
  const { source } = input;
  const rest = decodeChunks(input, options.onProgress);
  using _ = { [Symbol.dispose]: () => void rest.return() };
  const preview = joinChunks(rest, PREVIEW_UNITS);
  if (preview.length <= PREVIEW_UNITS && preview.trim() === "") throw new ConfigurationError(isEmpty(source));
  const isGuess = typeof expected !== "string";
  const format = isGuess ? expected(preview, source) : expected;
  if (formatOptions.document !== undefined && format !== "yaml" && format !== "properties") {
    throw new ConfigurationError(`${source} is read as ${format}, but --document needs --format yaml or properties.`);
  }
  function* chunks(): Generator<string, void> {
    yield preview;
    yield* rest;
  }
  const scanner = new JsonScanner(chunks(), source);
  const contents = format === "paxos" ? readBackup(scanner, options) : Collector.collect(source, options, (keys) => {
    if (format === "consul") return readConsul(scanner, keys, isGuess);
    if (format === "etcd") return readEtcd(scanner, keys);
    if (format === "json") {
      const outline = new Outline();
      readNestedJson(scanner, keys, formatOptions, (name, first) => outline.add(name, first));
      scanner.end();
      // The fields that identify an export may come after the preview, from which the format was guessed.
      if (isGuess && outline.format !== "json") throw ambiguousFormatError(source, outline.format ?? "paxos");
      return;
    }
    const limit = format === "yaml" ? MAX_YAML_UNITS : MAX_ENV_UNITS;
    const text = joinChunks(chunks(), limit);
    if (text.length > limit) keys.refuse(0, `a .${format} file may have ${limit} characters: split it`);
    ({ yaml: readYaml, env: readEnvFile, properties: readProperties })[format](text, keys, formatOptions);
  });
  return { ...contents, ...((format === "consul" || format === "etcd") && { peer: format }) };
}

/** Recognizes what a store has exported. Any other input is read as a backup, so that a damaged one is refused. */
export const exportFormat: Recognizer = (preview, source) => {
  const { first, format } = outlineOf(preview, source);
  if (first !== "{" && first !== "[" && /^(export )?\w+=/m.test(preview)) {
    throw new ConfigurationError(
      `${source} is no backup. To load a .env file, use paxos kv import FILE with the same options.`,
    );
  }
  if (/^{"save":\d+,"bytes":/.test(preview)) {
    throw new ConfigurationError(`${source} is a node's state file, not a backup. See \`paxos help recover\`.`);
  }
  return first === "[" ? "consul" : format === "etcd" ? format : "paxos";
};

/** Recognizes every format, and throws if two are possible. */
export const anyFormat: Recognizer = (preview, source) => {
  const { first, format, isListing } = outlineOf(preview, source);
  if (isListing) {
    throw new ConfigurationError(`${source} is the output of kv list, which cannot be imported. Use paxos kv export.`);
  }
  if (/\.ya?ml$/i.test(source) && (first !== "{" || /^\s*{\s*[^\s"/}]/.test(preview))) return "yaml";
  if (first === "{") {
    if (format === null) throw ambiguousFormatError(source, "paxos");
    return format;
  }
  if (/\.properties$/i.test(source)) return "properties";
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

/** Joins chunks until the text is longer than `units`. */
function joinChunks(chunks: Iterator<string>, units: number): string {
  let text = "";
  for (let next; text.length <= units && !(next = chunks.next()).done;) text += next.value;
  return text;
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
    // Whatever else is damaged, the checksum must be compared.
    if (known.has("backup_checksum")) return "paxos";
    if (known.get("values") !== "{") return "json";
    if (known.get("cluster") === '"' && known.has("instance") && known.has("value")) return "paxos";
    return this.#hasOthers && !known.has("cluster_id") ? "json" : null;
  }
}

function outlineOf(preview: string, source: string): Outline {
  const outline = new Outline();
  const scanner = new JsonScanner([preview].values(), source);
  try {
    outline.first = scanner.peek();
    for (const [name] of scanner.members()) {
      outline.add(name, scanner.peek());
      // etcd omits an empty list.
      if (scanner.json().includes('"raft_term":') && name === "header") outline.add("kvs", "[");
    }
  } catch (error) {
    // Ignore syntax errors: the preview may be cut off anywhere, and the format's reader reports real errors later.
    if (!(error instanceof ConfigurationError)) throw error;
  }
  return outline;
}
