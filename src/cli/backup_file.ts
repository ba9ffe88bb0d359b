// The format of a backup, which may have been written or edited by hand.
import { fieldsOf, type JsonDocument, parseJson, refuse } from "../config/json_document.ts";
import { keyError } from "../state/limits.ts";
import { ConfigurationError } from "../platform/errors.ts";
import { steps } from "../wire/store_shapes.ts";
import type { Item } from "./store_contents.ts";

type ByKey = Readonly<Record<string, string>>;

/** The JSON of a backup. Empty optional fields are omitted. */
export interface Backup {
  readonly cluster?: string;
  /** The ID of the cluster, from protocol version 3 on. */
  readonly cluster_id?: string;
  /** The node's instance number when the values were read. */
  readonly instance?: number;
  /** The unnamed value; `null` if it is unset or binary. */
  readonly value: string | null;
  /** All other text values. */
  readonly values: ByKey;
  /** The values that are not UTF-8, in base64. */
  readonly binary?: ByKey;
  /** The flags that are not 0, in decimal. */
  readonly flags?: ByKey;
}

const FIELDS: readonly (keyof Backup)[] = ["cluster", "cluster_id", "instance", "value", "values", "binary", "flags"];
const NO_INSTANCE = "is ignored, because it is no integer: fencing tokens and ETags may repeat";
const USE_STRING = "values are strings, so put it in double quotes, or remove the key";

export function backupOf(items: readonly Item[]): Backup {
  const texts = items.filter(({ binary }) => !binary);
  const binary = items.flatMap(({ key, value, binary }) => binary ? [[key, value]] : []);
  const flags = items.flatMap(({ key, flags }) => flags ? [[key, flags]] : []);
  return {
    value: texts.find(({ key }) => key === "")?.value ?? null,
    values: Object.fromEntries(texts.filter(({ key }) => key !== "").map(({ key, value }) => [key, value])),
    ...(binary.length > 0 && { binary: Object.fromEntries(binary) }),
    ...(flags.length > 0 && { flags: Object.fromEntries(flags) }),
  };
}

export function itemsOf({ value, values, binary = {}, flags = {} }: Backup): Item[] {
  const items: Item[] = [
    ...Object.entries({ ...(value !== null && { "": value }), ...values }).map(([key, value]) => ({ key, value })),
    ...Object.entries(binary).map(([key, value]) => ({ key, value, binary: true as const })),
  ];
  return items.map((item) => Object.hasOwn(flags, item.key) ? { ...item, flags: flags[item.key]! } : item);
}

/**
 * Also accepts a flat JSON object, such as the output of `paxos get --all --json`. Notes and repeated keys only cause a
 * warning, because earlier releases restored such files.
 */
export function parseBackup(text: string, source: string, warn: (text: string) => void): Backup {
  const document = parseJson(text, source);
  const warnAt = (path: string, problem: string) => warn(`warning: ${document.locate(path)}: ${path} ${problem}`);
  for (const path of document.repeated) warnAt(path, "appears twice, and only the last one counts");
  const fields = fieldsOf(document, "", document.value);
  if (typeof fields.values !== "object") return { value: null, values: parseValues(document, "", fields) };
  for (const name of Object.keys(fields).filter((name) => isNote(name, fields))) {
    warnAt(name, name === "instance" ? NO_INSTANCE : 'is ignored: to restore it as a key, move it into "values"');
    delete fields[name];
  }
  const { value = null, instance, cluster_id, binary, flags } = fields;
  if (value !== null && typeof value !== "string") return refuse(document, "value", value, USE_STRING);
  const section = (name: string) => parseValues(document, `${name}.`, fieldsOf(document, name, fields[name]));
  const backup: Backup = {
    value,
    values: section("values"),
    ...(binary !== undefined && { binary: section("binary") }),
    ...(flags !== undefined && { flags: section("flags") }),
    ...(instance !== undefined && { instance: instance as number }),
    ...(typeof cluster_id === "string" && { cluster_id }),
  };
  const seen = new Set<string>();
  for (const item of itemsOf(backup)) {
    const problem = seen.has(item.key)
      ? "it is both text and binary"
      : steps([{ op: "set", ...item }])?.replace("[0].", "its ");
    if (problem) throw new ConfigurationError(`${source}: the key ${item.key} is invalid: ${problem}.`);
    seen.add(item.key);
  }
  return backup;
}

function isNote(name: string, fields: Record<string, unknown>): boolean {
  const field = fields[name];
  if (name === "instance") return !Number.isSafeInteger(field);
  // These sections came with the cluster ID. In a file that has one, they are damaged if they are no objects.
  if (name === "binary" || name === "flags") {
    return fields.cluster_id === undefined && (typeof field !== "object" || field === null || Array.isArray(field));
  }
  return !FIELDS.some((known) => known === name);
}

function parseValues(document: JsonDocument, path: string, values: Record<string, unknown>): ByKey {
  for (const [key, value] of Object.entries(values)) {
    const problem = keyError(key) ?? (typeof value === "string" ? null : USE_STRING);
    if (problem !== null) refuse(document, path + key, value, problem);
  }
  return values as ByKey;
}
