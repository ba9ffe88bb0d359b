import { Buffer } from "node:buffer";
import { Random } from "../../src/machine/define/random.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { readFile } from "../support/imported_files.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const read = (text: string, format: "json" | "yaml") => readFile("in", text, format, { numberedLists: true });

Deno.test("--numbered-lists gives each leaf of random JSON and YAML the key of its path", () => {
  const random = new Random(64);
  for (let round = 0; round < 100; round++) {
    const expected: Record<string, string> = {};
    const generate = (key: string): unknown => {
      if (key.length > 8 || random.below(3) === 0) {
        const leaf = random.pick<unknown>(["007", "", "[a]", 1.5, true, null, {}, [], { a: null }]);
        if (leaf !== null) expected[key] = typeof leaf === "object" ? "" : String(leaf);
        return leaf;
      }
      if (random.below(2) === 0) return { a: generate(`${key}/a`), b: [generate(`${key}/b/0`)] };
      return Array.from({ length: 1 + random.below(3) }, (_, at) => generate(`${key}/${at}`));
    };
    const text = JSON.stringify({ k: generate("k") }, null, 1);
    for (const format of ["json", "yaml"] as const) assertEquals(read(text, format).values, expected, text);
  }
});

Deno.test("--numbered-lists refuses repeated and too deeply nested lists, and warns of the order of long ones", () => {
  assertStringIncludes(read("a: [{b: 1}]\n---\na: [{c: 2}]", "yaml").notes.at(-1)!, ":3: the list a is also on line 1");
  assertStringIncludes(read(`{"a": ${"[".repeat(50_000)}`, "json").notes[0]!, "cannot begin a key");
  assertEquals([10, 11].map((length) => read(`a: [${"x,".repeat(length)}]`, "yaml").notes.length), [0, 1]);
});

Deno.test("the warning about a list in one value also addresses users of Spring", () => {
  assertStringIncludes(readFile("in", "a: [x]", "yaml").notes[0]!, "for Spring or Traefik, add --numbered-lists");
});

systemTest("--overwrite replaces a numbered list as a whole, and no keys beside it", async () => {
  await using servers = await startStore();
  const run = (args: string[], input = "") =>
    paxos([...args, "--config", `${servers.directory}/paxos.json`], new FakeTerminal(Buffer.from(input)));
  const load = async (yaml: string, ...options: string[]) => {
    const { code } = await run(["kv", "import", "-", "--format", "yaml", "--prefix", "t/", ...options], yaml);
    const { values } = JSON.parse((await run(["kv", "export"])).printed.join("\n"));
    return [code, ...Object.keys(values)].join(" ");
  };
  const replace = ["--numbered-lists", "--overwrite"];
  const others = "t/a/1st t/ab/0";
  assertEquals(await load("a: [x]\na/1st: x\nab/0: x"), `0 t/a ${others}`);
  const long = `t/a/0/u t/a/0/w t/a/1/u ${others}`;
  assertEquals(await load("a: [{u: 1, w: 2}, {u: 3}]", ...replace), `0 ${long}`);
  assertEquals(await load("a: [{u: 1}]", "--numbered-lists"), `1 ${long}`);
  assertEquals(await load("a: []", "--numbered-lists"), `1 ${long}`);
  const refused = await run(["kv", "import", "-", "--numbered-lists"], '{"t/a": []}');
  assertStringIncludes(refused.noted.join(), "t/a/0/u, which the input lacks");
  assertEquals(await load("a: [{u: 1}]", ...replace, "--dry-run"), `0 ${long}`);
  assertEquals(await load("x: {a: [{u: 3}]}\ny: {ab: []}", ...replace, "--strip-prefix", "x/"), `0 t/a/0/u ${others}`);
  assertEquals(await load("a: []", ...replace), `0 t/a ${others}`);

  const records = `t/a ${others} t/u/1/name t/v/0 t/v/01`;
  assertEquals(await load("u: {1: {name: x}}\nv: {0: x, 01: x}"), `0 ${records}`);
  // Creating u/0 would make the record look like an element to the next import.
  assertEquals(await load("u: [x]", "--numbered-lists"), `1 ${records}`);
  for (const yaml of ["u: [x]", "v: []"]) assertEquals(await load(yaml, ...replace), `1 ${records}`);
  assertEquals(await load("u: [x]", ...replace, "--delete"), "0 t/u/0");

  await load(`u: [${"x,".repeat(30)}]`, ...replace);
  const { noted } = await run(["kv", "import", "-", ...replace], '{"t/u": ["x"]}');
  assertStringIncludes(noted.join(), "removes 29 keys, such as t/u/1");
});
