import { Buffer } from "node:buffer";
import { FAILSAFE_SCHEMA, loadAll, mergeTag } from "js-yaml";
import { MAX_YAML_UNITS } from "../../src/backup/import/yaml_parser.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import { withoutStackTraces } from "../support/stack_traces.ts";
import { scaledTest } from "../permissions.ts";
import { readFile } from "../support/imported_files.ts";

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

Deno.test("an empty element of a YAML list keeps the indexes of the later elements unchanged", () => {
  const { values } = read("a:\n- b:\n  - # none\n\n- -\n- c\nd: |\n  -\n  - e");
  assertEquals(values, { a: '[{"b":[null]},[null],"c"]', d: "-\n- e\n" });
});

Deno.test("YAML import distinguishes null from text, and a merge key from a name, whatever precedes them", () => {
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

Deno.test("a YAML alias refers to the latest anchor of its name, whose value may be on a later line", () => {
  assertEquals(read("a: &x\n  007\nb: *x\nc: &x [&x 1.10]\nd: *x").values, {
    a: "007",
    b: "007",
    c: "[1.10]",
    d: "1.10",
  });
});

Deno.test("YAML keeps large integers, any character, and the standard's folding of quoted lines", () => {
  const text = 'a: 12345678901234567890\nb: [12345678901234567890]\nc: "\\ufdd0"\nd: "one  \n  two"\n' +
    'e: "one\\\n  two\\\\\n\n  three"';
  assertEquals(read(text).values, {
    a: "12345678901234567890",
    b: "[12345678901234567890]",
    c: "\ufdd0",
    d: "one two",
    e: "onetwo\\\nthree",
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
    "a:\n\tb: secret": ":2: tab characters must not be used in indentation",
    'a:\n\t"é": secret': ":2: tab characters must not be used in indentation",
    "a:\n\u00a0\u00a0b: secret": ":2: this line is indented with an invisible character",
    'a: "secret\\\n\n  two"': ":1: this quoted text has an empty line after a \\",
    "a: [\n  secret,\n]": ":3: deficient indentation: inside brackets or quotes, indent each line further",
    "a: 1\nb: {{ secret }}": ":2: a name is a map",
    "a: 1\nb: *secret": ":2: this alias has no anchor",
    "a: &a 1\n---\nb: *a": ":3: this alias has no anchor",
    "a: 1\nb: !secret x": ":2: this tag is not supported",
    "a: 1\nb: !secret!x y": ":2: undeclared tag handle",
    "a: 1\nb: !secret^ y": ":2: ",
    "a: !!int 5": ":1: this tag is not supported",
    'a: 1\nb: "secret\\d"': ":2: unknown escape sequence",
    "a: 1\n<<: secret": ":2: << can only merge maps",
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
    "a: &a [x]\n*a : 1": ":2: a name is a map or list",
    "a: &a\n  b: *a": ":2: an alias contains itself",
    "a: &a {b: 1}\nc: &a\n  <<: *a": ":3: an alias contains itself",
    [`a: ${"[".repeat(50_000)}`]: ":1: nesting exceeded",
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

/** Returns the text of each leaf by its path. */
function leavesOf(value: unknown, path: readonly string[] = []): [string, string][] {
  if (typeof value === "string") return [[path.join("/"), value]];
  return Object.entries(value ?? {}).flatMap(([name, inner]) => leavesOf(inner, [...path, name]));
}

scaledTest("damaged YAML is read or refused, and has the values that the library's own loader gives", (scale) => {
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
    const [loaded] = loadAll(text, { schema: FAILSAFE_SCHEMA.withTags(mergeTag) });
    // An empty value may be null, which is left out.
    const withText = (leaves: [string, string][]) => Object.fromEntries(leaves.filter(([, value]) => value !== ""));
    assertEquals(withText(Object.entries(numbered.values)), withText(leavesOf(loaded)), text);
    compared++;
  }
  assert(compared > rounds / 4, `only ${compared} files were compared`);
});
