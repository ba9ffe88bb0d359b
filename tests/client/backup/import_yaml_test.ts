import { Buffer } from "node:buffer";
import { parseAll } from "@std/yaml/parse";
import { Collector } from "../../../src/client/backup/import/collector.ts";
import { MAX_YAML_UNITS } from "../../../src/client/backup/import/yaml_file.ts";
import { aliasOf, parseYaml, unmarked, type YamlNode } from "../../../src/client/backup/import/yaml_parser.ts";
import { Random } from "../../../src/machine/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { withoutStackTraces } from "../../support/stack_traces.ts";
import { scaledTest } from "../../permissions.ts";
import { readFile } from "../../support/imported_files.ts";

const read = (content: string | Uint8Array) => readFile("in.yaml", content);

function assertRefused(errors: Record<string, string>): void {
  for (const [text, expected] of Object.entries(errors)) {
    const { values, notes } = read(text);
    assert(values === null && notes.at(-1)!.includes(expected) && !notes.join().includes("secret"), notes.join());
  }
}

const SETTINGS = `%YAML 1.2
---
base: &base
  host: db.local # a comment
  "port": 5432
copy:
  port: 1
  <<: [*base, {host: other, tls: on}]
cron: "*/5 * * * *"
note: 'it''s a: *b, [c]'
script: |
  ls *.txt - *x
  \tdone
folded: >-
  one
  two
hosts:
  - *base
  - [ls *.txt, "é"]
`;

Deno.test("YAML keeps the spelling of names and values", () => {
  const words = ["1.10", "1.1", "007", "no", "True", "0x1F", "1e3", "12:30", "2024-01-01", ".inf", "__proto__"];
  const { values } = read(words.map((word) => `${word}: ${word}`).join("\n"));
  assertEquals(values, Object.fromEntries(words.map((word) => [word, word])));
  assertEquals(read('a: "null"\nb: !!str ~\nc: |-\n  null\nd: &d ""\ne: *d\n"<<": x\n~: y').values, {
    ...{ a: "null", b: "~", c: "null", d: "", e: "", "<<": "x", "~": "y" },
  });
});

Deno.test("YAML gives the keys and warnings of the same JSON", () => {
  const yaml = 'db:\n  port: 5432\nall: [1.0, "1", 007, true, ~, {a: b}]\nx: null\ny:\nz: {}';
  const json = '{"db":\n{"port":5432},\n"all":[1.0,"1","007",true,null,{"a":"b"}],\n"x":null,\n"y":null,\n"z":{}}';
  assertEquals(read(yaml), read(json));
  assertEquals(read(yaml).notes.length, 4);
});

Deno.test("YAML expands aliases, merges and block scalars, however the file was saved", () => {
  const windows = `\ufeff${SETTINGS.replaceAll("\n", "\r\n")}`;
  for (const saved of [SETTINGS, windows, Buffer.from(windows, "utf16le"), SETTINGS.replaceAll("\n", "\r")]) {
    assertEquals(read(saved).values, {
      ...{ "base/host": "db.local", "base/port": "5432", "copy/host": "db.local", "copy/port": "1", "copy/tls": "on" },
      ...{ cron: "*/5 * * * *", note: "it's a: *b, [c]", script: "ls *.txt - *x\n\tdone\n", folded: "one two" },
      hosts: '[{"host":"db.local","port":5432},["ls *.txt","é"]]',
    });
  }
});

Deno.test("an empty element of a YAML list does not move the elements that follow it", () => {
  const { values } = read("a:\n- b:\n  - # none\n\n- -\n- c\nd: |\n  -\n  - e");
  assertEquals(values, { a: '[{"b":[null]},[null],"c"]', d: "-\n- e\n" });
});

Deno.test("YAML tells null from text, and a merge from a name, whatever comes before them", () => {
  const { values } = read('a: |- # text\n  null\nb: >2-\n  ~\nc: {"d" :null}\nf: #>-\n  ~\n# or use >-\n<<: {e: 1}');
  assertEquals(values, { a: "null", b: "~", e: "1" });
});

Deno.test("a YAML list is refused as a name, but a name may have brackets", () => {
  assertEquals(read('a[0]: 1\n"[b]": "[c,]: d"').values, { "a[0]": "1", "[b]": "[c,]: d" });
  assertRefused({
    "a:\n  [b.c]:\n    d: secret": ":2: a name is a map or list",
    'a: 1\n? ["b"]\n: secret': ":2: a name is a map or list",
  });
});

Deno.test("a YAML alias may refer to an empty list or map", () => {
  assertEquals(read("a: &a []\nb: &b {}\nc: [*a, *b]\nd: {<<: *b, e: *a}").values, {
    a: "[]",
    c: "[[],{}]",
    "d/e": "[]",
  });
});

Deno.test("YAML documents are merged, unless they give a key two values", () => {
  const { values, notes } = read("---\na: {b: 1}\n---\n---\na: {b: 1, c: 2}\n...\n");
  assertEquals(values, { "a/b": "1", "a/c": "2" });
  assert(notes[0]!.includes("2 documents are merged only if no values conflict"));
  assertRefused({
    "a:\n  b: secret\n---\na:\n  b: 2": "in.yaml:5: the key a/b has another value on line 2",
    "a: 1\n---\n- secret": "document 2 is a list or text",
  });
});

Deno.test("ambiguous or invalid YAML is refused with its line, and without its values", () => {
  assertRefused({
    'a: 1\n"a": secret': ":2: a is also on line 1",
    "a:\n\tb: secret": ":2: this line is indented with a tab",
    'a:\n\t"é": secret': ":2: this line is indented with a tab",
    "a: 1\nb: {{ secret }}": ":2: a name is a map",
    "a: 1\nb: *secret": ":2: Cannot read alias",
    "a: 1\nb: !secret x": ":2: Cannot resolve unknown tag: remove the tag",
    "a: !!int 5": ":1: Cannot resolve unknown tag",
    'a: 1\nb: "secret\\d"': ":2: Cannot read double quoted scalar",
    "a: 1\n<<: secret": ":2: << can only merge maps",
    "a: &a\n  secret\nb: *a": ":3: the anchor of this alias has no value on its line",
    'a: [1, 2, "\\ufdd0"]': "reserved character",
  });
});

Deno.test("YAML that would take unbounded time or memory is refused", () => {
  using _ = withoutStackTraces();
  const bomb = (wrap: (aliases: string) => string) =>
    Array.from({ length: 12 }, (_, n) => `a${n + 1}: &a${n + 1} ${wrap(`*a${n},`.repeat(9))}`)
      .reduce((text, line) => `${text}\n${line}`, `a0: &a0 {k: ${"x".repeat(1000)}}`);
  assertRefused({
    [bomb((aliases) => `[${aliases}]`)]: ":5: the aliases expand beyond",
    [bomb((aliases) => `{<<: [${aliases}]}`)]: ":5: the aliases expand beyond",
    "a: &a [x]\n*a : 1": ":2: Cannot store mapping pair",
    "a: &a' [x]\nb: &'b [x]\nc: *'b": ":3: Cannot read alias",
    "a: &a\n  b: *a": ":2: it is nested too deeply, or an alias contains itself",
    "a: &a\n  <<: *a": "an alias contains itself",
    [`a: ${"[".repeat(50_000)}`]: "nested too deeply",
    [`a: "${"x\n".repeat(20_001)}"`]: "over 20000 lines lack indentation",
    ["#".repeat(MAX_YAML_UNITS + 1)]: "may have 4000000 characters",
  });
});

Deno.test("YAML is recognized by the file's name, and needs --format on standard input", () => {
  assertEquals(readFile("IN.YML", "a: b").values, { a: "b" });
  assertEquals(read('{"a": 1 /* JSON */}').values, { a: "1" });
  assertEquals(read("{a: b}").values, { a: "b" });
  assertEquals(readFile("in", "a: b", "yaml").values, { a: "b" });
  for (const text of ["---\na:\n  b: c", "a: |\n  B=1\n  C=2"]) {
    assert(readFile("in", text).notes.at(-1)!.includes("--format yaml"));
  }
});

function withoutMarks(node: YamlNode): YamlNode {
  node = aliasOf(node)?.target ?? node;
  if (node === "\ufdd0\ufdd0") return null;
  if (node === null || typeof node === "string") return node && unmarked(node);
  if (Array.isArray(node)) return node.map(withoutMarks);
  return Object.fromEntries(Object.entries(node).map(([name, value]) => [unmarked(name), withoutMarks(value)]));
}

scaledTest("damaged YAML is read or refused, and the marks do not change what the parser reads", (scale) => {
  const random = new Random(61);
  const rounds = scale(200, 1500);
  let compared = 0;
  for (let round = 0; round < rounds; round++) {
    const at = random.below(SETTINGS.length);
    const inserted = SETTINGS.substr(random.below(SETTINGS.length), random.below(4));
    const text = SETTINGS.slice(0, at) + inserted + SETTINGS.slice(at + random.below(3));
    const numbered = readFile("in.yaml", text, "yaml", { numberedLists: true, document: "1" });
    if (read(text).values === null) continue;
    assert(numbered.values !== null, `${numbered.notes}\n${text}`);
    using _ = Collector.collect("in", { warn: () => {} }, (keys) => {
      assertEquals<unknown>(withoutMarks(parseYaml(text, keys)), parseAll(text, { schema: "failsafe" }), text);
    });
    compared++;
  }
  assert(compared > rounds / 4, `only ${compared} files were compared`);
});
