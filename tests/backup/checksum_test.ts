import { anyFormat, exportFormat, readAs } from "../../src/backup/import/formats.ts";
import type { Item, Origin } from "../../src/backup/item.ts";
import { checksumOf, writeBackup } from "../../src/backup/writer.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";

const ORIGIN: Origin = { cluster: "c", cluster_id: "i", instance: 7, quota: 300_000_000, backup_machine: "m" };
const ITEMS: Item[] = [{ key: "a", value: "é=1" }, { key: "b", value: "/w==", binary: true, flags: "5" }];
/** How `restore`, `kv import` and `recover` choose the format. */
const FORMATS = [exportFormat, anyFormat, "paxos"] as const;

async function textOf(origin: Origin, items: Item[]): Promise<string> {
  const chunks: string[] = [];
  const header = { ...origin, backup_checksum: checksumOf(origin, items) };
  await writeBackup(header, () => items, (lines) => void chunks.push(lines));
  return chunks.join("\n");
}

function read(bytes: Uint8Array, format: typeof FORMATS[number], source = "backup.json") {
  using backup = readAs({ source, size: bytes.length, chunks: [bytes] }, format, { warn() {} });
  return { isIntact: backup.isIntact, items: [...backup.items()] };
}

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

Deno.test("a backup with any one bit flipped is refused, or has the same data and a matching checksum", async () => {
  const saved = encode(await textOf(ORIGIN, ITEMS));
  for (const [format, source] of [...FORMATS.map((format) => [format] as const), [anyFormat, "pipe"] as const]) {
    assertEquals(read(saved, format, source), { isIntact: true, items: ITEMS });
    for (let bit = 0; bit < 8 * saved.length; bit++) {
      const damaged = saved.with(bit >> 3, saved[bit >> 3]! ^ 1 << (bit & 7));
      try {
        assertEquals(read(damaged, format, source), { isIntact: true, items: ITEMS }, `bit ${bit}`);
      } catch (error) {
        if (!(error instanceof ConfigurationError)) throw error;
      }
    }
  }
});

Deno.test("a backup is refused if its checksum is no text, or its values are no object", async () => {
  const saved = JSON.parse(await textOf(ORIGIN, ITEMS.slice(0, 1)));
  for (
    const damage of [{ backup_checksum: null }, { backup_checksum: 0 }, { value: "", values: "" }, {
      values: undefined,
    }]
  ) {
    for (const format of FORMATS) {
      const file = encode(JSON.stringify({ ...saved, ...damage }));
      assertThrows(() => read(file, format), ConfigurationError, "does not match its checksum");
    }
  }
});

Deno.test("the checksum of a large backup covers its first and last items", () => {
  const items = Array.from({ length: 300 }, (_, number) => ({ key: `k${number}`, value: "x".repeat(1000) }));
  for (const at of [0, -1]) {
    assert(checksumOf({}, items) !== checksumOf({}, items.with(at, { ...items.at(at)!, value: "y".repeat(1000) })));
  }
});

Deno.test("a flat object may have a value that looks like a checksum", () => {
  const value = checksumOf({}, []);
  assertEquals(read(encode(JSON.stringify({ image: value })), exportFormat).items, [{ key: "image", value }]);
});
