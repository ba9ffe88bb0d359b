import { type Backup, parseBackup as parse } from "../../src/cli/backup_file.ts";
import { MAX_FILE_BYTES, readText } from "../../src/config/text_file.ts";
import { ConfigurationError } from "../../src/platform/errors.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

/** Parses a backup that must cause no warning. */
const parseBackup = (text: string, source: string): Backup =>
  parse(text, source, (warning) => assertEquals(warning, undefined));
const readBackup = (file: string) => parseBackup(readText(file, "the backup", "Name another"), file);

Deno.test("a backup may have comments, trailing commas and no unnamed value", () => {
  assertEquals(parseBackup('// flags\n{"values": {"a": "b",},}', "b.json"), { value: null, values: { a: "b" } });
  assertEquals(Object.keys(parseBackup('{"values":"x","__proto__":"y"}', "b.json").values), ["values", "__proto__"]);
});

Deno.test("notes and repeated keys in a backup cause a warning with their line, and the values are kept", () => {
  const warnings = {
    '"comment": "before the move"': "b.json:2: comment is ignored",
    '"owner": {"team": ["db"]}': "b.json:2: owner is ignored",
    '"flags": "of production"': "b.json:2: flags is ignored",
    '"instance": "9"': "b.json:2: instance is ignored, because it is no integer",
    '"value": null': "b.json:2: value appears twice",
  };
  for (const [field, expected] of Object.entries(warnings)) {
    const found: string[] = [];
    const backup = parse(`{"value": null, "values": {"a": "b"},\n${field}}`, "b.json", (text) => found.push(text));
    assertEquals(backup, { value: null, values: { a: "b" } });
    assertEquals(found.map((text) => text.startsWith(`warning: ${expected}`)), [true], found.join());
  }
  assertEquals(parse('{"a": "1", "a": "2"}', "b.json", () => {}).values, { a: "2" });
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
    assertThrows(() => parseBackup(text, "b.json"), ConfigurationError, error);
  }
});

systemTest("a backup file is read as UTF-8 or UTF-16, up to the size limit", () => {
  const file = Deno.makeTempFileSync();
  const read = (bytes: Iterable<number>) => {
    Deno.writeFileSync(file, Uint8Array.from(bytes));
    return readBackup(file).values;
  };
  try {
    const latin1 = Array.from('{"a":"café"}', (character) => character.charCodeAt(0));
    assertEquals(read([0xff, 0xfe, ...latin1.flatMap((byte) => [byte, 0])]), { a: "café" });
    assertThrows(() => read(latin1), ConfigurationError, ":1 has a character that is not UTF-8");
    assertEquals(
      read(new TextEncoder().encode(`{"a":"${"x".repeat(MAX_FILE_BYTES - 8)}"}`)).a?.length,
      MAX_FILE_BYTES - 8,
    );
    Deno.truncateSync(file, MAX_FILE_BYTES + 1);
    assertThrows(() => readBackup(file), ConfigurationError, "exceeds the limit");
  } finally {
    Deno.removeSync(file);
  }
});
