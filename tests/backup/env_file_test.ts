import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { randomEnvFile, readEnv } from "../support/env_files.ts";

Deno.test("a .env file on which common parsers agree is accepted, with a warning for a repeated name", () => {
  const files: [text: string, value: string, warning?: string][] = [
    ['A="secret"# note', "secret"],
    ["A='secret'#", "secret"],
    ['A="\\d+\\r"', "\\d+\r"],
    ['A="C:\\Users\\me"', "C:\\Users\\me"],
    ["A=$5", "$5"],
    ["A=`x", "`x"],
    ["A=1\nA=secret", "secret", "in:2: the value of A replaces that of line 1"],
    ["A=$B\nA=secret", "secret", "replaces"],
    ['A="a" # see "docs"', "a"],
  ];
  for (const [text, A, warning] of files) {
    const { values, notes } = readEnv(text);
    assertEquals([values, notes.length], [{ A }, warning ? 1 : 0], text);
    assert(notes.every((note) => note.includes(warning!) && !note.includes("secret")), notes[0]);
  }
});

Deno.test("a .env file is refused if a line would be left out, or a value cut short", () => {
  const cut = ['A={"secret #c"}', 'A="secret\nB="#fff"', 'A="secret\nB=" #fff"', 'A="["#secret"]"', "A='a'#secret'"];
  for (const text of ["A=1\nsecret", ...cut]) {
    const { values, notes } = readEnv(text);
    assertEquals(values, null, text);
    assert(notes.every((note) => note.startsWith("error: in:") && !note.includes("secret")), notes[0]);
  }
});

Deno.test("an ambiguous .env value is refused with a hint to use --literal, which keeps it unchanged", () => {
  const unquoted = ["$B", "${B:-x}", "$$", "a#b", "`a`", "$(a)", "“a”", "a \\"].map((
    value,
  ) => [value, `${value} # note`]);
  const quoted = [
    "$B\\n",
    "$(a)",
    "C:\\new\\a",
    "logs\\reports",
    "C:\\temp\\new",
    "\\\\host\\share",
    "\\\\nas\\reports",
    '{"a": " #b"}',
    "C:\\dir\\",
    '{"a": 1}',
  ].flatMap((
    value,
  ) => [[value, `"${value}"`], [value, `"${value}" # see "docs"`]]);
  for (const [A, written] of [...unquoted, ...quoted, ["a\\'#b\nc", "'a\\'#b\nc'"]]) {
    const text = `A=${written}\nB="1\\n2"`;
    assertEquals([readEnv(text).values, readEnv(text, true)], [null, { values: { A: A!, B: "1\n2" }, notes: [] }]);
    assertStringIncludes(readEnv(text).notes[0]!, "add --literal");
  }
  assertEquals(readEnv('A="C:\\new"\nB=${A}', true).values, { A: "C:\\new", B: "${A}" });
});

Deno.test("a backslash before the closing quote does not swallow the next line", () => {
  for (const A of ["C:\\dir\\", "dir\\"]) {
    const text = `A="${A}"\nB="#fff"`;
    assertEquals([readEnv(text).values, readEnv(text, true).values], [null, { A, B: "#fff" }]);
  }
});

Deno.test("a .env file is refused if it has no assignment, or reassigns a malformed or expanded variable", () => {
  for (const text of ["one\ntwo", "A=$X\nB=${A}\nA=1", "A=$X\nA=${A}", 'A="x\nB="y"\nA=1']) {
    assertEquals(readEnv(text).values, null, text);
  }
});

Deno.test("--literal accepts a random .env file if and only if all its errors suggest --literal", () => {
  const random = new Random(76);
  for (let round = 0; round < 1000; round++) {
    const text = randomEnvFile(random);
    const isAdvised = readEnv(text).notes.every((note) => !note.startsWith("error") || note.includes("--literal"));
    assertEquals(readEnv(text, true).values !== null, isAdvised, text);
  }
});

systemTest("long repetitions in a .env file cause no crash or hang", () => {
  for (const piece of [" ", "${a", "\\\\", "` ", '\nA="\\"']) {
    for (const start of ["", "A=", 'A="']) readEnv(`${start}${piece.repeat(200_000 / piece.length)}"`, true);
  }
});

Deno.test("the plain output of etcdctl gets one error, which names -w json", () => {
  for (const text of ["/a\n1\n/b\ntwo words\n", "a\n1\nb/c\nx=1\n", "a\n1\n"]) {
    assertEquals(readEnv(text).notes.map((note) => note.includes("-w json")), [true]);
  }
});
