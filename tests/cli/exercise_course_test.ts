// What a teacher's script relies on.
import { CORRECT } from "../learn/exercises/lazy_answers.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Folder } from "./exercise_folder.ts";

const AT = "super.decisionWanted();";

systemTest("exercise --json has the same fields for a pass, a failure, a thrown error and a syntax error", async () => {
  using folder = new Folder();
  const cases = [
    ["Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);", 2, false],
    [`${AT} `, 0, true],
    ["return;", 1, false],
    ["throw new Error('no');", 2, false],
    [
      "Deno.exit(0);",
      2,
      false,
    ],
    [
      "((",
      2,
      null,
    ],
  ] as const;
  for (const [to, exitCode, met] of cases) {
    const { code, text, path } = await folder.grade("resolution", AT, to, "--goal", "messages", "--json");
    const { goals: [goal], error, ...rest } = JSON.parse(text);
    assertEquals(rest, { exercise: "resolution", files: [path], missing: [], seed: 0, passed: met === true });
    assertEquals(Object.keys(goal), ["name", "rule", "met", "runs", "cost", "shipped_cost", "problem", "hint"]);
    assertEquals([code, goal.met, error !== null, goal.problem !== null], [
      exitCode,
      met,
      exitCode === 2,
      met === false,
    ]);
  }
});

systemTest("with --json or --seed, a missing answer fails instead of getting a starter file", async () => {
  using folder = new Folder();
  for (const exercise of ["1", "all"]) {
    const { code, text } = await folder.run(exercise, "--json");
    const { passed, missing } = JSON.parse(text);
    assertEquals([code, passed, missing[0]], [2, false, folder.pathOf("acceptor")]);
  }
  for (const args of ["1 --seed 1", "1 --seed x", "--json", "1 --json --lab", "1 --json --starter"]) {
    assertEquals((await folder.run(...args.split(" "))).code, 2, args);
  }
  assertEquals([...Deno.readDirSync(folder.path)], []);
});

systemTest("what an answer prints while it is loaded stays out of the JSON", async () => {
  using folder = new Folder();
  Deno.writeTextFileSync(
    folder.pathOf("resolution"),
    `${CORRECT.resolution}console.timeLog("hello"); process.stdout.write("again");`,
  );
  const { text, errors } = await folder.run("2", "--goal", "messages", "--json");
  assertEquals([JSON.parse(text).passed, errors], [true, "hello\nagain"]);
});

longTest("exercise --seed changes the runs reproducibly, and appears in the suggested commands", async () => {
  using folder = new Folder();
  await folder.run("2");
  const run = async (seed: string) => (await folder.run("2", "--goal", "finishes", "--seed", seed)).text;
  const first = await run("7");
  const again = await run("7");
  const other = await run("8");
  assertEquals(again, first);
  assert(other.replace("--seed 8", "--seed 7") !== first);
  assertMatch(first, /--seed 7 .*--lab/);
});
