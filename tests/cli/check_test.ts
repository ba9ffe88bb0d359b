import { programName } from "../../src/cli/shared/self.ts";
import { runJobs } from "../../src/cli/check/pool.ts";
import { exitCodeOf, reportLines } from "../../src/cli/check/report.ts";
import { PLAIN_STYLE } from "../../src/sim/report/diagram.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, repeatedTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

longTest("check prints the state count and bounds of a complete search, and exits with code 0", async () => {
  const { code, printed } = await paxos(["check", "decision"]);
  const text = printed.join("\n");
  assertEquals(code, 0);
  assertStringIncludes(text, "complete: 30,311 unique states, depth 19");
  assertStringIncludes(text, "A up to number 1, B up to number 1; instances: 1; crashes: 0");
  assertStringIncludes(printed.at(-1)!, "within these bounds no rule is broken");
});

longTest("check reports a model as not proved at the state limit, and exits with code 3", async () => {
  const { code, printed } = await paxos(["check", "chain", "--states", "20000"]);
  const text = printed.join("\n");
  assertEquals(code, 3);
  assert(!/^ *complete: /m.test(text), text);
  assertStringIncludes(text, "not proved");
  assertStringIncludes(text, "not yet: all nodes have all 2 instances");
  assertStringIncludes(text, "nothing is proved");
});

Deno.test("check --bug prints a counterexample and a command to reproduce it, and exits with code 1", async () => {
  const { code, printed } = await paxos(["check", "--bug", "own-value-wins"]);
  const text = printed.join("\n");
  assertEquals(code, 1);
  assertStringIncludes(text, `To see it again: ${programName()} check --bug own-value-wins`);
  assertStringIncludes(text, "instance 1 is decided twice");
  assertStringIncludes(text, "With the rule in place the same events break nothing.");
});

Deno.test("check --json prints one object on one line", async () => {
  const { code, printed } = await paxos(["check", "decision", "--json"]);
  assertEquals(code, 0);
  assertEquals(printed.length, 1);
  const json = JSON.parse(printed[0]!);
  assertEquals(Object.keys(json).slice(0, 5), ["unique_states", "depth", "complete", "wall_ms", "violations"]);
  assertEquals(json.unique_states, 30_311);
  assertEquals(json.depth, 19);
  assertEquals(json.complete, true);
  assertEquals(json.violations, []);
  const { printed: broken } = await paxos(["check", "--bug", "quorum-minus-one", "--json"]);
  const [violation] = JSON.parse(broken[0]!).violations;
  assertEquals(violation.kind, "agreement");
  assertEquals(violation.replay, "paxos check --bug quorum-minus-one");
});

Deno.test("check --nodes sets the cluster size shown in the bounds", async () => {
  const { code, printed } = await paxos(["check", "decision", "--nodes", "2"]);
  assertEquals(code, 0);
  assertStringIncludes(printed[1]!, "2 nodes");
});

Deno.test("check --list shows models and planted bugs", async () => {
  const { code, printed } = await paxos(["check", "--list"]);
  const text = printed.join("\n");
  assertEquals(code, 0);
  for (const name of ["decision", "chain-retry", "forget-disk"]) assertStringIncludes(text, `  ${name} `);
});

Deno.test("check exits with code 2 on invalid arguments", async () => {
  const wrong = [
    ["no-such-model"],
    ["--bug", "nix"],
    ["--bug", "duel"],
    ["--bug", "forget-disk", "chain"],
    ["--large", "chain"],
    ["--nodes", "1"],
    ["--nodes", "6"],
    ["--states", "0"],
  ];
  for (const args of wrong) assertEquals((await paxos(["check", ...args])).code, 2, args.join(" "));
});

const JOBS = ["decision", "restart"].map((plan) => ({ plan, nodes: 3, bug: null, maxStates: 30_000 }));

repeatedTest(
  "check returns the same counts in the same order on one core and on two",
  async () => {
    const counts = async (cores: number) => {
      const done = await runJobs(JOBS, new AbortController().signal, () => {}, cores);
      return done.map(({ job, report }) => [job.plan, report?.states, report?.depth, report?.complete]);
    };
    const alone = await counts(1);
    assertEquals(alone.map(([plan]) => plan), ["decision", "restart"]);
    assertEquals(await counts(2), alone);
  },
);

longTest("an interrupted check reports its progress and that nothing is proved", async () => {
  const abort = new AbortController();
  const done = await runJobs(JOBS, abort.signal, () => abort.abort(), 1);
  const text = reportLines(done, true, 1000, PLAIN_STYLE).join("\n");
  assertEquals(exitCodeOf(done), 3);
  assertStringIncludes(text, "interrupted at");
  assertStringIncludes(text, "nothing is proved");
});

longTest("check --trace writes the counterexample, and exits with code 2 on an unwritable path", async () => {
  const path = await Deno.makeTempFile();
  try {
    assertEquals((await paxos(["check", "--bug", "forget-disk", "--trace", path])).code, 1);
    const lines = Deno.readTextFileSync(path).trimEnd().split("\n").map((line) => JSON.parse(line));
    assertEquals([lines[0].check, lines[0].bug, lines.at(-1).verdict], ["restart", "forget-disk", "agreement"]);
    assertEquals((await paxos(["check", "--bug", "forget-disk", "--trace", `${path}/no/such/place`])).code, 2);
  } finally {
    await Deno.remove(path);
  }
});
