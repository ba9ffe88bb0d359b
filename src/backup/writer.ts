// Writes a backup: one JSON object with the fields of `Origin`, and then these:
//
// - `value`: the unnamed value; `null` if it is unset or binary.
// - `values`: all other text values.
// - `binary`: the values that are not UTF-8, in base64. Omitted if there are none.
// - `flags`: the flags that are not 0, in decimal. Omitted if there are none.
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { type ContentAttributes, pickContent } from "../store/rows/row.ts";
import { type Item, type Origin, TEXT_ATTRIBUTES } from "./item.ts";

/** Lines are buffered until they total this many units, and then passed to `write`. */
const CHUNK_UNITS = 100_000;

/**
 * Passes the text of a backup to `write` in chunks of whole lines, without the last line break. Calls `items` once for
 * each section that has any. Returns their number.
 */
export async function writeBackup(
  origin: Origin,
  items: () => Iterable<Item>,
  write: (lines: string) => void | Promise<void>,
): Promise<number> {
  const [first] = items();
  const hasUnnamed = first?.key === "" && !first.binary;
  let text = JSON.stringify({ ...origin, value: hasUnnamed ? first.value : null }, null, 2).slice(0, -"\n}".length);
  const section = async (name: string, valueOf: (item: Item) => string | undefined) => {
    text += `,\n  "${name}": {`;
    let isEmpty = true;
    for (const item of items()) {
      const value = valueOf(item);
      if (value === undefined) continue;
      if (!isEmpty) text += ",";
      isEmpty = false;
      if (text.length >= CHUNK_UNITS) {
        await write(text);
        text = "";
      } else text += "\n";
      text += `    ${JSON.stringify(item.key)}: ${JSON.stringify(value)}`;
    }
    text += isEmpty ? "}" : "\n  }";
  };
  let count = 0;
  const present: ContentAttributes = {};
  await section("values", (item) => {
    count++;
    Object.assign(present, pickContent(item));
    return item.binary || item.key === "" ? undefined : item.value;
  });
  if (present.binary) await section("binary", ({ value, binary }) => binary && value);
  for (const name of TEXT_ATTRIBUTES) if (name in present) await section(name, (item) => item[name]);
  await write(`${text}\n}`);
  return count;
}

/**
 * Returns the same JSON in ASCII, for standard output. Before version 7.4, PowerShell garbles all other characters in
 * `>` and pipes. It may be at the other end of ssh or docker, so our own platform does not tell.
 */
export function asciiJson(json: string): string {
  if (!/[\x80-\uffff]/.test(json)) return json;
  // A replacement function for each character would take most of an export's time.
  const bytes = Buffer.allocUnsafe(6 * json.length);
  let end = 0;
  for (let at = 0; at < json.length; at++) {
    const unit = json.charCodeAt(at);
    if (unit < 0x80) bytes[end++] = unit;
    else {
      bytes[end++] = 0x5c; // \
      bytes[end++] = 0x75; // u
      for (let shift = 12; shift >= 0; shift -= 4) bytes[end++] = "0123456789abcdef".charCodeAt((unit >> shift) & 15);
    }
  }
  return bytes.toString("utf8", 0, end);
}

/**
 * Covers what the reader returns, so it survives another layout, encoding or order of the keys. Files keep it for
 * years: what is hashed must not change.
 */
export function checksumOf(origin: Origin, items: Iterable<Item>): string {
  const { cluster, cluster_id, instance, quota, prefix, backup_machine = "" } = origin;
  const hash = createHash("sha256");
  let text = JSON.stringify([cluster, cluster_id, instance, quota, prefix]) + backup_machine;
  for (const item of items) {
    text += JSON.stringify([item.key, item.value, pickContent(item)]);
    // An update for each small item would take longer than the hashing.
    if (text.length < CHUNK_UNITS) continue;
    hash.update(text);
    text = "";
  }
  return `sha256:${hash.update(text).digest("hex")}`;
}
