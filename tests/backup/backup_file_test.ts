import { parse } from "@std/jsonc/parse";
import { fileInput, type Input } from "../../src/backup/input.ts";
import type { Item } from "../../src/backup/item.ts";
import { Spool } from "../../src/backup/spool.ts";
import { writeBackup } from "../../src/backup/writer.ts";
import { readAs } from "../../src/backup/import/formats.ts";
import { JsonScanner } from "../../src/system/config/json_scanner.ts";
import { MAX_FILE_BYTES } from "../../src/system/config/text_file.ts";
import { Random } from "../../src/machine/define/random.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { compareKeys } from "../../src/common/key_order.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const noWarning = (warning: string) => assertEquals(warning, undefined);

function itemsOf(input: Input, warn: (text: string) => void = noWarning): Item[] {
  using backup = readAs(input, "paxos", { warn });
  return [...backup.items()];
}

/** Returns an input whose chunks end within tokens and characters. */
function inputOf(content: string | Uint8Array, chunkBytes = 3): Input {
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  const length = Math.ceil(bytes.length / chunkBytes);
  const chunks = Array.from({ length }, (_, index) => bytes.subarray(index * chunkBytes, (index + 1) * chunkBytes));
  return { source: "b.json", size: null, chunks };
}

function valuesOf(content: string | Uint8Array, warn?: (text: string) => void): Record<string, string> {
  return Object.fromEntries(itemsOf(inputOf(content), warn).map(({ key, value }) => [key, value]));
}

Deno.test("a backup may have comments, trailing commas, sections in any order and no unnamed value", () => {
  assertEquals(valuesOf('// flags\n{"values": {"a": "b",},}'), { a: "b" });
  assertEquals(Object.keys(valuesOf('{"values":"x","__proto__":"y"}')), ["__proto__", "values"]);
  assertEquals(itemsOf(inputOf('{"flags":{"z":"1","":"2"},"binary":{"z":"/w=="},"values":{"a":""},"value":"v"}')), [
    { key: "", value: "v", flags: "2" },
    { key: "a", value: "" },
    { key: "z", value: "/w==", binary: true, flags: "1" },
  ]);
});

Deno.test("notes and repeated keys in a backup cause a warning with their line, and the values are kept", () => {
  const warnings = {
    '"comment": "before the move"': "b.json:2: comment is ignored",
    '"owner": {"team": ["db"]}': "b.json:2: owner is ignored",
    '"flags": "of production"': "b.json:2: flags is ignored",
    '"instance": "9"': "b.json:2: instance is ignored, because it is no integer",
    '"quota": "large"': "b.json:2: quota is ignored",
    '"values": {"a": "b"}': "b.json:2: values appears twice",
    '"value": null': "b.json:2: value appears twice",
  };
  for (const [field, expected] of Object.entries(warnings)) {
    const found: string[] = [];
    const text = `{"value": null, "values": {"a": "b"},\n${field}}`;
    assertEquals(valuesOf(text, (text) => found.push(text)), { a: "b" });
    assertEquals(found.map((text) => text.startsWith(`warning: ${expected}`)), [true], found.join());
  }
  assertEquals(valuesOf('{"a": 1, "a": "2"}', () => {}), { a: "2" });
});

Deno.test("an invalid backup is refused with the key and its line", () => {
  const errors = {
    '{\n"port": 5432}': "b.json:2: port is 5432: values are strings",
    '{"values": {\n\n"a": null}}': "b.json:3: values.a is null",
    '{"values": {"a": "b"': "ends too early",
    '{"cluster": "c", "instance": 9, "value": null, "valeus": {}}': "instance is 9: values are strings",
    '{"cluster_id": "c", "values": {}, "binary": null}': "binary is null: use a JSON object",
    '{"*": "c"}': "is reserved",
    '{"values": {}, "binary": {"a": "?"}}': "the key a is invalid: its value must be padded base64",
    '{"values": {"a": ""}, "binary": {"a": "/w=="}}': "both text and binary",
    '{"values": {"a": ""}, "flags": {"a": "-1"}}': "its flags must be",
    '"abc"': "use a JSON object",
    "null": "use a JSON object",
    ["[".repeat(100_000)]: "nested too deeply",
  };
  for (const [text, error] of Object.entries(errors)) {
    assertThrows(() => valuesOf(text), ConfigurationError, error);
  }
});

Deno.test("a backup is read as UTF-8 or UTF-16, and another encoding is refused with its line", () => {
  const latin1 = Array.from('{\n"a":"café"}', (character) => character.charCodeAt(0));
  const utf16 = Uint8Array.from([0xff, 0xfe, ...latin1.flatMap((byte) => [byte, 0])]);
  for (const chunkBytes of [1, 3, 100]) {
    assertEquals(itemsOf(inputOf(utf16, chunkBytes)), [{ key: "a", value: "café" }]);
    const input = inputOf(Uint8Array.from(latin1), chunkBytes);
    assertThrows(() => itemsOf(input), ConfigurationError, ":2 has a character that is not UTF-8");
  }
});

Deno.test("the scanner accepts and returns the same as @std/jsonc, for damaged documents in random chunks", () => {
  const document = '/* c */{"a\\\\": [1, -2.5e3, true, null,], // "d\r\n"b\\"": {"": "\\u00e9😀", "c": {},},}\n';
  const outcome = (read: () => unknown, expected: new (message: string) => Error) => {
    try {
      return JSON.stringify(read());
    } catch (error) {
      assert(error instanceof expected, String(error));
      return null;
    }
  };
  const random = new Random(1);
  let accepted = 0;
  for (let round = 0; round < 1500; round++) {
    let text = document;
    for (let edits = 1 + random.below(2); edits > 0; edits--) {
      const at = random.below(text.length);
      text = text.slice(0, at) + (document[random.below(2 * document.length)] ?? "") + text.slice(at + random.below(3));
    }
    const scanner = new JsonScanner(text.match(new RegExp(`[^]{1,${1 + random.below(9)}}`, "g"))!.values(), "b.json");
    const found = outcome(() => [scanner.value(), scanner.end()][0], ConfigurationError);
    assertEquals(found, outcome(() => parse(text), SyntaxError), text);
    if (found !== null) accepted++;
  }
  assert(accepted > 100, `only ${accepted} documents were valid`);
});

Deno.test("writeBackup formats a small backup as indented JSON, with its header first", async () => {
  const items = [{ key: "", value: "u" }, { key: "a\n", value: '"', flags: "7" }, {
    key: "b",
    value: "/w==",
    binary: true,
  }] as const;
  const cases = [
    [items, { value: "u", values: { "a\n": '"' }, binary: { b: "/w==" }, flags: { "a\n": "7" } }],
    [[], { value: null, values: {} }],
  ] as const;
  for (const [items, expected] of cases) {
    const chunks: string[] = [];
    assertEquals(await writeBackup({ instance: 3 }, () => items, (lines) => void chunks.push(lines)), items.length);
    assertEquals(chunks, [JSON.stringify({ instance: 3, ...expected }, null, 2)]);
  }
});

systemTest("a backup that exceeds the memory buffer is read back as it was written", async () => {
  const items = Array.from({ length: 600 }, (_, index): Item => ({
    key: `k${index}`,
    value: "/w0A".repeat(index === 0 ? 250_000 : 2000),
    ...(index % 3 === 0 && { binary: true }),
    ...(index % 5 === 0 && { flags: String(index) }),
  })).sort((a, b) => compareKeys(a.key, b.key));
  const file = Deno.makeTempFileSync();
  try {
    await writeBackup({}, () => items, (lines) => Deno.writeTextFileSync(file, `${lines}\n`, { append: true }));
    assert(Deno.statSync(file).size > MAX_FILE_BYTES);
    assertEquals(itemsOf(fileInput(file, "the backup", "Name another")), items);
  } finally {
    Deno.removeSync(file);
  }
});

systemTest("a spool sorts like a stable sort in memory, whatever the number of runs", () => {
  const random = new Random(2);
  const keys = ["", "a", "ab", "b", "\ud800", "\uffff", "😀"];
  for (const bufferWeight of [1, 200, 10_000, 100_000]) {
    using spool = new Spool<readonly [string, number]>(bufferWeight);
    const records = Array.from(
      { length: 500 },
      (_, index) => [random.pick(keys), index] as const,
    );
    for (const record of records) spool.add(record);
    records.sort(([a], [b]) => compareKeys(a, b));
    assertEquals([...spool], records);
    assertEquals([...spool.latest()], [...new Map(records)]);
  }
});
