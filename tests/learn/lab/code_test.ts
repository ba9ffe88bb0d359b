// The ways from the lab into the code: the excerpts and the starter file.
import { CODE_LINES, findLine, lineRunAt } from "../../../src/learn/lab/code_lines.ts";
import { extractExcerpts } from "../../../src/learn/lab/excerpts.ts";
import { tokensOf } from "../../../src/learn/lab/highlight.ts";
import { LESSONS } from "../../../src/learn/lab/lessons/index.ts";
import { arrived, handle, submit } from "../../../src/learn/lab/model/actions.ts";
import { chooseCoffee, slowTea } from "../../../src/learn/lab/lessons/promises.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes, assertThrows } from "../../assert.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { longTest, systemTest } from "../../permissions.ts";

const read = (path: string) => Deno.readTextFileSync(new URL(`../../../${path}`, import.meta.url));

systemTest("every lesson has excerpts, and each is a few whole lines of its file", () => {
  const { exercises: _, types: _types, ...excerpts } = extractExcerpts(read);
  assertEquals(Object.keys(excerpts), LESSONS.map(({ id }) => id));
  for (const { path, line, text } of Object.values(excerpts).flat()) {
    const lines = text.trimEnd().split("\n").map((code) => code.trim());
    assertEquals(lines, read(path).split("\n").slice(line - 1, line - 1 + lines.length).map((code) => code.trim()));
    assert(lines.length >= 3 && lines.length <= 35 && lines.at(-1) === "}", `${path}:${line}`);
  }
  assertMatch(excerpts.promises![0]!.text, /^\/\*\* .*\nreceivePrepare\(/);
});

systemTest("building the page fails if a method in an excerpt was renamed", () => {
  const renamed = (path: string) => read(path).replaceAll("safeValue", "pickValue");
  assertThrows(() => extractExcerpts(renamed), Error, "src/paxos/instance/proposer.ts has no method safeValue");
});

systemTest("every line that the code panel can mark is still in an excerpt", () => {
  const excerpts = Object.values(extractExcerpts(read)).flat();
  const missing = CODE_LINES.filter((line) => excerpts.every((excerpt) => findLine(line, excerpt) < 0));
  assertEquals(missing.map(({ method, text }) => `${method}: ${text}`), []);
});

systemTest("the marked line follows the outcome of a message", () => {
  const run = new Run(DEFAULT_START);
  slowTea(run);
  submit(run, "C", "coffee");
  chooseCoffee(run);
  handle(run, "release", "A>B accept");
  run.until(arrived("A>B accept"));
  const { promises } = extractExcerpts(read);
  const marked = run.moments.flatMap((moment) => lineRunAt(moment, promises!, []) ?? []);
  assertEquals(marked.map(({ node }) => node), ["B", "B", "B", "B"]);
  const lines = marked.map(({ excerpt, offset }) => `${excerpt.method}: ${excerpt.text.split("\n")[offset]}`);
  [/^receivePrepare.*"promise"/, /^receivePrepare.*"promise"/, /^receiveAccept.*= value/, /^receiveAccept.*refuse/]
    .forEach((pattern, at) => assertMatch(lines[at]!, pattern));
});

Deno.test("highlighting keeps the text, and tells keywords from properties, strings and comments", () => {
  const line = 'if (x.type !== null) return { type: "a // b", ...this.#ask(2) }; // if so';
  const tokens = tokensOf(line);
  assertEquals(tokens.map(({ text }) => text).join(""), line);
  assertEquals(
    tokens.flatMap(({ kind, text }) => kind === null ? [] : `${kind} ${text}`).join("|"),
    'keyword if|literal null|keyword return|string "a // b"|keyword this|call #ask|literal 2|comment // if so',
  );
});

longTest("the starter file stalls in the simulator, and passes once its two gaps are filled", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    const starter = (await paxos(["lab", "--starter"])).printed.join("\n");
    assertEquals(`${starter}\n`, read("src/learn/lab/page/my_strategy.ts"));
    // The smoke test applies the same script with sed, to an installed program.
    const solution = read("tests/learn/lab/starter_solution.sed").trim().split("\n").map((command) =>
      command.split("|")
    )
      .reduce((text, [, gap, code]) => text.replace(new RegExp(gap!), code!), starter);
    Deno.writeTextFileSync(`${folder}/starter.ts`, starter);
    Deno.writeTextFileSync(`${folder}/solution.ts`, solution);
    const failed = await paxos(["sim", "--node", `${folder}/starter.ts`, "--seeds", "10"]);
    assertEquals(failed.code, 1);
    assertStringIncludes(failed.printed.join("\n"), "The nodes are stuck like this:");
    assertMatch(failed.printed.join("\n"), /proposed \d+\.[A-G], and still waits for a quorum/);
    assert(failed.printed.length < 60, "the story is short enough to read");
    const passed = await paxos(["sim", "--node", `${folder}/solution.ts`, "--seeds", "10"]);
    assertEquals(passed.code, 0, passed.printed.join("\n"));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
