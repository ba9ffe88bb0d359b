// Reads the JSON of `consul kv export` and of `etcdctl get -w json`. Both have a list of objects with values in base64.
import { textOf } from "../../client/kv/encoding.ts";
import { excerpt } from "../../system/config/json_document.ts";
import type { JsonScanner } from "../../system/config/json_scanner.ts";
import type { Collector } from "./collector.ts";

const CONSUL = 'use the output of `consul kv export`, or for other JSON an object, such as {"key": "value"}';
const ETCD = "use the output of `etcdctl get --prefix PREFIX -w json`";

/**
 * Also reads Consul's HTTP answers, whose names have capitals. `isGuess` is set unless the user has named the format.
 */
export function readConsul(scanner: JsonScanner, keys: Collector, isGuess: boolean): void {
  for (const entry of entriesOf(scanner, keys, CONSUL)) {
    const key = entry.text("key")!;
    const flags = entry.json("flags") ?? "0";
    if (!/^\d{1,20}$/.test(flags) || BigInt(flags) >= 2n ** 64n) {
      keys.refuse(entry.line, `the flags of ${key} are ${flags.slice(0, 40)}: use an unsigned 64-bit number`);
    }
    if (entry.json("value") === undefined) keys.refuse(entry.line, `the key ${key} has no "value": ${CONSUL}`);
    const bytes = entry.bytes("value", `the value of ${key}`);
    // Consul always writes "flags". Without them this may be other JSON, since many plain words are valid base64.
    if (isGuess && entry.json("flags") === undefined) {
      const advice = `If its value is base64, use kv import --format consul; or ${CONSUL}`;
      keys.refuse(entry.line, `${key} has no "flags". ${advice}`);
    }
    if (key.includes("??")) {
      const advice = "export it again in cmd or, if the key is right, remove it here and write it with kv put";
      keys.reject(entry.line, `${key} may have lost characters in a pipe of Windows PowerShell: ${advice}`);
    }
    keys.add(entry.line, key, bytes, flags);
  }
  scanner.end();
}

export function readEtcd(scanner: JsonScanner, keys: Collector): void {
  if (scanner.peek() !== "{") keys.refuse(scanner.line, `this is no JSON object: ${ETCD}`);
  let listed = 0;
  let values = 0;
  let matching = 0;
  let hasHeader = false;
  for (const [name, line] of scanner.members()) {
    if (name !== "kvs") {
      const value = scanner.value();
      if (name === "more" && value === true) keys.refuse(line, "the list is incomplete: repeat it without --limit");
      if (name === "count") matching = Number(value);
      hasHeader ||= name === "header";
      continue;
    }
    for (const entry of entriesOf(scanner, keys, ETCD)) {
      const key = textOf(entry.bytes("key", `the key ${excerpt(entry.text("key"))}`)) ??
        keys.refuse(entry.line, `the key ${excerpt(entry.text("key"))} (in base64) is not UTF-8: rename or remove it`);
      listed++;
      // etcd omits an empty value.
      if (entry.json("value") !== undefined) values++;
      if (Number(JSON.parse(entry.json("lease") ?? "0")) !== 0) {
        keys.omit(entry.line, key, "it has a lease and would never expire here");
      } else keys.add(entry.line, key, entry.bytes("value", `the value of ${key}`));
    }
  }
  scanner.end();
  if (listed === 0 && (matching > 0 || !hasHeader)) keys.refuse(0, `it lists no keys: ${ETCD}`);
  if (listed > 0 && values === 0) {
    keys.refuse(0, 'it has no values: repeat it without --keys-only. If all are empty, add "value": "" to one key');
  }
}

function* entriesOf(scanner: JsonScanner, keys: Collector, advice: string): Generator<Entry, void> {
  if (scanner.peek() !== "[") keys.refuse(scanner.line, `this is no list of keys: ${advice}`);
  for (const line of scanner.elements()) {
    if (scanner.peek() !== "{") keys.refuse(line, `${excerpt(scanner.value())} is no key with a value: ${advice}`);
    const entry = new Entry(line, keys);
    for (const [name] of scanner.members()) entry.read(name.toLowerCase(), scanner);
    if (entry.text("key") === null) keys.refuse(line, `this object has no "key": ${advice}`);
    yield entry;
  }
}

/**
 * One object of the list. Its fields are kept as JSON text, because its 64-bit numbers would lose precision if parsed.
 */
class Entry {
  readonly #fields = new Map<string, string>();

  constructor(readonly line: number, private readonly keys: Collector) {}

  read(name: string, scanner: JsonScanner): void {
    const json = scanner.json();
    if (!["key", "value", "flags", "lease"].includes(name)) return;
    if (this.#fields.has(name)) this.keys.refuse(scanner.line, `"${name}" appears twice: remove one of them`);
    this.#fields.set(name, json);
  }

  json(name: string): string | undefined {
    return this.#fields.get(name);
  }

  text(name: string): string | null {
    const value: unknown = JSON.parse(this.json(name) ?? "null");
    if (value === null || typeof value === "string") return value;
    return this.keys.refuse(this.line, `"${name}" is ${excerpt(value)}: use a string`);
  }

  /** Decodes a base64 field. `what` describes the field in error messages. */
  bytes(name: string, what: string): Uint8Array {
    const text = this.text(name) ?? "";
    try {
      return Uint8Array.fromBase64(text, { lastChunkHandling: "strict" });
    } catch {
      return this.keys.refuse(this.line, `${what} is not base64: encode it, or export it again`);
    }
  }
}
