// Tests the runner behind `deno task test`.
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { errorLinesOf, failuresIn } from "../support/failures.ts";
import { runTests } from "../support/test_process.ts";

const FILES = {
  "helper.ts": "export const test = (name: string, run: () => void) => Deno.test(name, run);",
  "broken_test.ts": `throw new Error("planted");`,
  "planted_test.ts": `import { test } from "./helper.ts";
test("two < 3, it's \\"so\\"", () => { throw new Error("planted"); });
Deno.test("a test of steps", async (t) => { await t.step("a step", () => { throw new Error("planted"); }); });
Deno.test("good", () => {});
`,
};

systemTest("failuresIn finds failed tests and files in the runner's output", async () => {
  const cwd = await Deno.makeTempDir();
  try {
    for (const [name, text] of Object.entries(FILES)) await Deno.writeTextFile(`${cwd}/${name}`, text);
    const args = ["test", "--no-check", "--parallel"];
    const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd, env: { DENO_JOBS: "2" } })
      .output();
    assertEquals(success, false);
    const failures = failuresIn(new TextDecoder().decode(stdout));
    const file = "planted_test.ts";
    assertEquals(failures.sort((a, b) => `${a.file} ${a.test}` < `${b.file} ${b.test}` ? -1 : 1), [
      { file: "broken_test.ts", test: null },
      { file, test: "a test of steps" },
      { file, test: `two < 3, it's "so"` },
    ]);
  } finally {
    await Deno.remove(cwd, { recursive: true });
  }
});

systemTest("runTests counts results, and reports a killed process as a failure", async () => {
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

systemTest("errorLinesOf gives each failure the start of its own errors and those of its steps", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const file = `${directory.path}/planted_test.ts`;
  const errorsOf = async (source: string) => {
    Deno.writeTextFileSync(file, source);
    const { failures, errors } = await runTests([file], ["--no-check"], () => {});
    return failures.map((failure) =>
      errorLinesOf(failure, errors).join("\n").replace(/ +at .*_test.ts:(\d+).*/g, "@$1")
    );
  };
  const source = `Deno.test("one", async (t) => {
      await t.step("inner", () => {
        throw new Error("the cause");
      });
      throw new Error("the effect");
    });
    Deno.test("one more", () => {
      throw new Error("long" + "\\nline".repeat(99));
    });`;
  assertEquals(await errorsOf(source), [
    "step: inner\nerror: Error: the cause\n@3\nerror: Error: the effect\n@5",
    `error: Error: long${"\nline".repeat(5)}\n@8`,
  ]);
  assertMatch(String(await errorsOf(FILES["broken_test.ts"])), /^error: .*planted/);
  assertMatch(String(await errorsOf('import "./absent.ts";')), /Module not found/);
});

systemTest("a test is skipped only if a requirement is missing, and the report names it", async () => {
  const file = await Deno.makeTempFile({ suffix: "_test.ts" });
  try {
    await Deno.writeTextFile(
      file,
      `import { succeeds, systemTest } from "${import.meta.resolve("../permissions.ts")}";
      systemTest("runs", () => {}, { needs: ["sh", succeeds("truth", "true")] });
      systemTest("skipped", () => {}, { needs: ["sh", "no-such-program", succeeds("luck", "false")] });`,
    );
    const { passed, ignored, needs } = await runTests([file], ["-A", "--no-check"], () => {});
    assertEquals({ passed, ignored, needs }, { passed: 1, ignored: 1, needs: ["no-such-program, luck"] });
  } finally {
    await Deno.remove(file);
  }
});

systemTest("runTests names the file of each failure, although the files share a process", async () => {
  const directory = await Deno.makeTempDir();
  try {
    const files = {
      ...FILES,
      "late_test.ts": `Deno.test("late", () => { setTimeout(() => { throw 1; }); return new Promise(() => {}); });`,
    };
    for (const [name, text] of Object.entries(files)) await Deno.writeTextFile(`${directory}/${name}`, text);
    const run = async (...names: string[]) => {
      const paths = names.map((name) => `${directory}/${name}_test.ts`);
      const { passed, ignored, failures } = await runTests(paths, ["-A", "--no-check"], () => {});
      return { passed, ignored, failures: failures.map(({ file, test }) => `${file.split("/").at(-1)}: ${test}`) };
    };
    const planted = [`planted_test.ts: two < 3, it's "so"`, "planted_test.ts: a test of steps"];
    const failures = ["broken_test.ts: the file loads", ...planted];
    assertEquals(await run("broken", "planted"), { passed: 1, ignored: 0, failures });
    assertEquals(await run("late", "planted"), { passed: 0, ignored: 0, failures: ["late_test.ts: null"] });
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

systemTest("in a batch, only the tests that ask for permissions have them", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const files = ["Deno.test", "systemTest"].map((register, index) => {
    const file = `${directory.path}/${index}_test.ts`;
    const imports = `import { systemTest } from "${import.meta.resolve("../permissions.ts")}";`;
    Deno.writeTextFileSync(file, `${imports} ${register}("${register}", () => void Deno.statSync("."));`);
    return file;
  });
  const { passed, failures } = await runTests(files, ["-A", "--no-check"], () => {});
  assertEquals([passed, failures.map(({ test }) => test)], [1, ["Deno.test"]]);
});
