// What `deno task test` says of failed tests at its end.
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { failuresIn } from "../support/failures.ts";
import { runTests } from "../support/test_process.ts";

const FILES = {
  "helper.ts": "export const test = (name: string, run: () => void) => Deno.test(name, run);",
  "broken_test.ts": `throw new Error("planted");`,
  "planted_test.ts": `/**
 * \`\`\`ts
 * throw new Error("an example");
 * \`\`\`
 */
export const x = 1;
import { test } from "./helper.ts";
test("two < 3, it's \\"so\\"", () => { throw new Error("planted"); });
Deno.test("a test of steps", async (t) => { await t.step("a step", () => { throw new Error("planted"); }); });
Deno.test("good", () => {});
`,
};

systemTest("failed tests, files and examples are read from what the test runner prints, and no others", async () => {
  const cwd = await Deno.makeTempDir();
  try {
    for (const [name, text] of Object.entries(FILES)) await Deno.writeTextFile(`${cwd}/${name}`, text);
    const args = ["test", "--doc", "--no-check", "--parallel"];
    const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd, env: { DENO_JOBS: "2" } })
      .output();
    assertEquals(success, false);
    const failures = failuresIn(new TextDecoder().decode(stdout));
    const file = "planted_test.ts";
    assertEquals(failures.sort((a, b) => `${a.file} ${a.test}` < `${b.file} ${b.test}` ? -1 : 1), [
      { file: "broken_test.ts", test: null, isExample: false },
      { file, test: "a test of steps", isExample: false },
      { file, test: null, isExample: true },
      { file, test: `two < 3, it's "so"`, isExample: false },
    ]);
  } finally {
    await Deno.remove(cwd, { recursive: true });
  }
});

systemTest("the tests of a process are counted, and a process that dies has failed", async () => {
  const directory = await Deno.makeTempDir();
  const counts = async (body: string) => {
    const file = `${directory}/planted_test.ts`;
    await Deno.writeTextFile(file, `Deno.test("good", () => {}); Deno.test("planted", () => { ${body} });`);
    const { passed, failed, failures, errors } = await runTests([file], ["-A", "--no-check"], () => {});
    return [passed, failed, failures.length, errors.includes("the reason")];
  };
  try {
    assertEquals(await counts(""), [2, 0, 0, false]);
    assertEquals(await counts(`throw new Error("the reason")`), [1, 1, 1, true]);
    assertEquals(await counts(`Deno.kill(Deno.pid, "SIGKILL")`), [0, 1, 1, false]);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
