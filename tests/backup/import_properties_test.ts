import { Buffer } from "node:buffer";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import { PROPERTIES, randomProperties, readFile } from "../support/imported_files.ts";

const read = (content: string | Uint8Array) => readFile("in.properties", content);

Deno.test("a .properties file has Java's separators, comments, escapes and continuation lines", () => {
  const windows = `\ufeff${PROPERTIES.replaceAll("\n", "\r\n")}`;
  for (const saved of [PROPERTIES, windows, Buffer.from(windows, "utf16le")]) {
    assertEquals(read(saved), {
      values: {
        ...{ "db.url": "jdbc:h2:mem?a=b # kept ", version: "1.10", space: "= 007", "a key:=": "é\t日", alone: "" },
        ...{ list: "one, #two", path: "C:\\logs\\", ["__proto__"]: '"${x}"', city: "Zürich", last: "end" },
      },
      notes: [],
    });
  }
  assertEquals(readFile("in", "a b", "properties").values, { a: "b" });
  assertEquals(read('{"a": 1}').values, { a: "1" });
});

Deno.test("a .properties file's warnings and errors name the line, and not the value", () => {
  assertEquals(read("a=secret\\\n  1\na=2"), {
    values: { a: "2" },
    notes: ["warning: in.properties:3: the value of a replaces that of line 1"],
  });
  assertEquals(read("\nb=C:\\secret"), {
    values: null,
    notes: ["error: in.properties:2: the path in b would lose its backslashes: double them."],
  });
  assertEquals(read("\na=C:\\users").notes, [
    "error: in.properties:2: a \\u lacks its four hexadecimal digits: write a backslash as \\\\.",
  ]);
});

Deno.test("a .properties file in ISO-8859-1, Windows-1252 or a mix with UTF-8 is refused with the line", () => {
  for (const bytes of ["a=1\nb=café", "a=1\nb=\x80", "a=\xc3\xa9\nb=\xe9"]) {
    assert(read(Buffer.from(bytes, "latin1")).notes[0]!.includes(":2 has a character that is not UTF-8"));
  }
});

Deno.test("a random .properties file is refused, or gives values that survive being written again", () => {
  const random = new Random(62);
  const escaped = (text: string) =>
    text.replace(/\W/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`);
  const accepted = Array.from({ length: 300 }, () => read(randomProperties(random)).values ?? []).flat();
  for (const values of accepted) {
    assertEquals(read(Object.entries(values).map((pair) => pair.map(escaped).join("=")).join("\n")).values, values);
  }
  assert(accepted.length > 200, `only ${accepted.length} files were accepted`);
});

Deno.test("a random .properties document parses the same alone and in a multi-document file", () => {
  const random = new Random(63);
  for (let round = 0; round < 100; round++) {
    const texts = Array.from({ length: 4 }, () => randomProperties(random)).filter((text) => read(text).values);
    const file = texts.join(random.pick(["\n\n\n#---\n", "\r\n\r\n!--- \r\n"]));
    for (const [at, text] of texts.entries()) {
      assertEquals(readFile("in", file, "properties", { document: `${at + 1}` }).values, read(text).values, file);
    }
    if (texts.length > 0) assertEquals(read(file).values, Object.assign({}, ...texts.map((text) => read(text).values)));
  }
});
