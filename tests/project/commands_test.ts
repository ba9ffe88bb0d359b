// Runs the commands in each document and compares their output with what the document shows.
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { hasPermissions, longTest, SCRIPT, systemTest } from "../permissions.ts";
import { DocSession, writeImportMap } from "../support/doc_session.ts";
import { expectedOutput, hasLines, type Step, stepsOf } from "../support/doc_steps.ts";
import { documents } from "../support/documents.ts";

async function follow(steps: readonly Step[]): Promise<void> {
  await using session = new DocSession();
  for (const step of steps) await session.run(step);
}

for (const document of hasPermissions ? documents() : []) {
  const steps = stepsOf(document).filter((step) => !("isLong" in step && step.isLong));
  if (!steps.some(({ kind }) => kind === "commands" || kind === "program")) continue;
  const needs = [
    SCRIPT,
    ...(/^curl .*localhost/m.test(document.text) ? ["curl"] : []),
    ...(/^npm install zod\b/m.test(document.text) ? ["npm"] : []),
  ];
  const test = document.path === "README.md" ? systemTest : longTest;
  test(`the commands in ${document.path} behave as documented`, () => follow(steps), { needs });
}

longTest("every program in the documents type-checks", async () => {
  const folder = await Deno.makeTempDir({ prefix: "paxos-programs-" });
  try {
    const programs = documents().flatMap(stepsOf).filter(({ kind }) => kind === "program") as { text: string }[];
    const files = programs.map((_, index) => `${folder}/${index}.ts`);
    assert(files.length >= 3);
    for (const [index, { text }] of programs.entries()) await Deno.writeTextFile(files[index]!, text);
    // Programs import the files that their documents show.
    for (const step of documents().flatMap(stepsOf)) {
      if (step.kind === "file" && step.name.endsWith(".ts")) {
        await Deno.writeTextFile(`${folder}/${step.name}`, step.text);
        if (step.name.endsWith("_test.ts")) files.push(`${folder}/${step.name}`);
      }
    }
    const args = ["check", "--no-config", "--unstable-net", `--import-map=${writeImportMap(folder)}`, ...files];
    const { success, stderr } = await new Deno.Command(Deno.execPath(), { args, env: { NO_COLOR: "1" } }).output();
    assert(success, new TextDecoder().decode(stderr));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

systemTest("a document session fails on an unexpected exit code, output or prompt", async () => {
  const document = (text: string) => stepsOf({ path: "x.md", text });
  await follow(document("```sh\necho one; echo two # two\n```\n\n```text\n...\ntwo\n```\n"));
  for (
    const [text, message] of [
      ["```sh\nfalse\n```\n", "exited with code 1, expected 0"],
      ["<!-- test: exit 1 -->\n\n```sh\ntrue\n```\n", "exited with code 0, expected 1"],
      ["```sh\necho one\n```\n\n```text\ntwo\n```\n", "the document shows:\ntwo"],
      ["```sh\necho one # two\n```\n", "the document shows:\ntwo"],
      ["```sh\ndeno eval 'Deno.exit(Number(Deno.stdin.isTerminal() && Deno.stderr.isTerminal()))'\n```\n", "code 1"],
      ["```sh\necho 'Deno.env.toObject()' >ask.js; deno run --no-config ask.js\n```\n", "prompt: Deno requests env"],
      ["```sh\npaxos serve D\n```\n", "There is no node"],
      ["```sh\npaxos frobnicate\n```\n", "exited with code 2, expected 0"],
      ['```ts\nimport "no-such-thing";\n```\n', "exited with code 1, expected 0"],
    ] as const
  ) {
    const error = await follow(document(text)).then(() => null, (error: Error) => error);
    assert(error?.message.includes(message), `${text}: ${error?.message}`);
  }
}, { needs: [SCRIPT] });

Deno.test("hasLines matches lines in order, with ellipses and numbers as wildcards", () => {
  const printed = ["chosen 3 x", "A  3  x", "B  3  x", "healthy"];
  assert(hasLines(printed, ["chosen 3 x", "healthy"]));
  assert(hasLines(printed, ["chosen ... x", "...", "B ... x"]));
  assert(hasLines(printed, ["chosen 4 x", "A 12 x"]));
  assert(hasLines(["in 3.5 s, by 7.A"], ["in 12 s, by 12.A"]));
  const wrong = [["healthy", "chosen 3 x"], ["chosen 3"], ["A ... x", "A ... x"], ["chosen x x"]];
  for (const lines of wrong) assertEquals(hasLines(printed, lines), false, lines.join("; "));
  assertEquals(hasLines(["db-1"], ["db-2"]), false, "digits inside a name are not a wildcard");
  assertEquals(expectedOutput("paxos get C   # hello"), ["hello"]);
  assertEquals(expectedOutput("paxos get C"), []);
});

Deno.test("stepsOf parses code blocks and directives in order", () => {
  const text =
    "<!-- test: exit 1 -->\n\n```sh\na \\\n  b\n\n# why\nc # d\n```\n\n```text\nout\n```\n\n<!-- test: kill B -->\n\n<!-- test: serve B -->\n\n" +
    "<!-- test: skip no terminal -->\n\n```sh\nd\n```\n\n```text\nd\n```\n\n```ts\nconst e = 1;\n```\n\n" +
    '<!-- test: interrupt -->\n\n```sh\nf\n```\n\n<!-- test: merge paxos.json -->\n\n```json\n{}\n```\n\n```ts\nimport "g";\n```\n';
  const typed = { kind: "commands", exit: 0, interrupt: false, isLong: false };
  assertEquals(stepsOf({ path: "x.md", text }), [
    { ...typed, lines: ["a b", "c # d"], exit: 1 },
    { kind: "output", lines: ["out"], isLong: false },
    { kind: "kill", node: "B" },
    { kind: "serve", node: "B" },
    { ...typed, lines: ["f"], interrupt: true },
    { kind: "merge", name: "paxos.json", text: "{}\n" },
    { kind: "program", text: 'import "g";\n', interrupt: false },
  ] as Step[]);
  for (const unknown of ["dance", "skip", "kill"]) {
    assertThrows(
      () => stepsOf({ path: "x.md", text: `<!-- test: ${unknown} -->` }),
      Error,
      "unknown directive <!-- test: ",
    );
  }
});
