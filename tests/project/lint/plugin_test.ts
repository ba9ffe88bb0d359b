import { assertEquals } from "../../assert.ts";
import plugin from "./plugin.ts";
import { wrapped } from "./wrap.ts";

const reports = (source: string) => Deno.lint.runPlugin(plugin, "file.ts", source);
const rules = (source: string) => reports(source).map(({ id }) => id);
const words = (count: number) => Array(count).fill("word").join(" ");

Deno.test("lint: a comment may have 120 columns and no more, and a string is no comment", () => {
  assertEquals(rules(`// ${"x".repeat(117)}`), []);
  assertEquals(rules(`const text = \`\n// ${words(30)}\`;`), []);
  for (const source of [`// ${"x".repeat(118)}`, `f(); // ${"x".repeat(113)}`, `/**\n * ${words(30)}\n */`]) {
    assertEquals(rules(source), ["paxos/comment-width"]);
  }
});

Deno.test("lint: the fix for a wide comment keeps its indentation and its words", () => {
  const fixed = (source: string) => reports(source)[0]!.fix![0]!.text;
  assertEquals(fixed(`  /** ${words(25)} */`), `/**\n   * ${words(23)}\n   * word word\n   */`);
  assertEquals(fixed(`  // ${words(25)}\n  // end`), `// ${words(23)}\n  // word word end`);
});

Deno.test("lint: wrapping keeps list items, tags and code apart", () => {
  assertEquals(wrapped(["- aa bb cc", "  dd", "- ee"], 8), ["- aa bb", "  cc dd", "- ee"]);
  assertEquals(wrapped(["aa bb `c d`", "@e"], 8), ["aa bb", "`c d`", "@e"]);
  assertEquals(wrapped(["```", "aa bb cc dd", "```"], 8), ["```", "aa bb cc dd", "```"]);
});

Deno.test("lint: paired declarations and repeated imports are reported", () => {
  assertEquals(rules("const [a, b] = [1, 2];"), ["paxos/single-declaration"]);
  assertEquals(rules("let [a, b] = [...set]; [a, b] = [b, a];"), []);
  assertEquals(rules('import { a } from "./a.ts"; import type { A } from "./a.ts";'), ["paxos/single-import"]);
});
