// Tests the runner behind `deno task test`.
import { dirname } from "node:path";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { errorLinesOf, failuresIn } from "../support/failures.ts";
import { runTests } from "../support/test_process.ts";
import { HANG_MS } from "../support/until.ts";

const SILENT = { print() {} };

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

systemTest("runTests counts results, and prints only failed tests with their output", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const file = `${directory.path}/planted_test.ts`;
  Deno.writeTextFileSync(
    file,
    `Deno.test("good", () => console.log("good output"));
    Deno.test("planted", () => { console.log("a clue"); throw new Error("the reason"); });`,
  );
  const printed: string[] = [];
  const report = await runTests([file], ["--no-check"], { print: (line) => printed.push(line) });
  assertEquals(report.passed, 1);
  assertEquals(report.failed, 1);
  assertEquals(report.failures.map(({ test }) => test), ["planted"]);
  assertStringIncludes(report.errors, "the reason");
  assertMatch(printed.join("\n"), /a clue.*planted \.\.\. FAILED/s);
  assertEquals(printed.filter((line) => line.includes("good")), []);
});

systemTest("runTests says where a process hangs, and reports a killed one as a failure", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const file = `${directory.path}/planted_test.ts`;
  Deno.writeTextFileSync(
    file,
    `Deno.test("good", () => {});
    Deno.test("hangs", () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${HANG_MS}));`,
  );
  let pid: string | undefined;
  const killWhenReported = (line: string) => {
    if (pid !== undefined) return;
    pid = /^Process (\d+) is still in .*planted_test.ts, after "good"$/m.exec(line)?.[1];
    if (pid !== undefined) Deno.kill(Number(pid), "SIGKILL");
  };
  const { failed, failures, errors } = await runTests([file], ["--no-check"], {
    print: killWhenReported,
    silenceMs: 20,
  });
  assertEquals(failed, 1);
  assertEquals(failures, [{ file, test: null }]);
  assertStringIncludes(errors, `ended with SIGKILL in ${file}, after "good"`);
});

systemTest("a run that passes names its ten slowest tests and what was skipped, and prints little else", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const files = {
    "main.ts": "",
    "src/npm_import_map.json": "{}",
    "tests/learn/lab/browser.ts": "",
    // Lines in the format of Deno's results stand in for slow tests.
    "tests/a_test.ts": `Deno.test("chatty", () => {
        console.log("noise");
        for (const [name, time] of [["slow", "9m59s"], ["slower ... step", "10m0s"], ["slower", "10m1s"]]) {
          console.log("./tests/a_test.ts => " + name + " ... ok (" + time + ")");
        }
      });
      for (let i = 0; i < 20; i++) Deno.test("fast " + i, () => {});
      Deno.test.ignore("skipped (needs luck)", () => {});`,
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.mkdirSync(dirname(`${directory.path}/${name}`), { recursive: true });
    Deno.writeTextFileSync(`${directory.path}/${name}`, text);
  }
  const map = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  const args = ["run", "-A", "--no-config", map, import.meta.resolve("../run.ts")];
  const { code, stdout } = await new Deno.Command(Deno.execPath(), { args, cwd: directory.path }).output();
  const [start, slowest, skipped, summary] = new TextDecoder().decode(stdout).split("\n\n");
  assertEquals(code, 0);
  assertMatch(start!, /^Running the tests in tests\/a_test.ts(\n\d+ tests have run .*)*$/);
  assertMatch(slowest!, /^The slowest tests:\n +601 s +tests\/a_test.ts: slower\n +599 s .*: slow(\n.*){8}$/);
  assertMatch(skipped!, /^Skipped for lack of luck: 1 test\n/);
  assertMatch(summary!, /^ok \| 21 passed \| 0 failed \| 1 ignored/);
});

systemTest("errorLinesOf gives each failure the start of its own errors and those of its steps", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const file = `${directory.path}/planted_test.ts`;
  const errorsOf = async (source: string) => {
    Deno.writeTextFileSync(file, source);
    const { failures, errors } = await runTests([file], ["--no-check"], SILENT);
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
    const { passed, ignored, needs } = await runTests([file], ["-A", "--no-check"], SILENT);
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
      const { passed, ignored, failures } = await runTests(paths, ["-A", "--no-check"], SILENT);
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
  const { passed, failures } = await runTests(files, ["-A", "--no-check"], SILENT);
  assertEquals(passed, 1);
  assertEquals(failures.map(({ test }) => test), ["Deno.test"]);
});
