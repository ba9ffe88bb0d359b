// Checks what .ci/run and .ci/soak would run, and how they judge a step.
import { EXTRA_FAULTS } from "../../src/sim/faults/extra_faults.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { PARTS, SOAK_PARTS } from "../parts.ts";
import { longTest, systemTest } from "../permissions.ts";
import { exists, read } from "../support/documents.ts";

const BASH = { needs: ["bash"] };

async function bash(...args: string[]) {
  const command = new Deno.Command("bash", { args, cwd: new URL("../../", import.meta.url) });
  const { code, stdout, stderr } = await command.output();
  return { code, text: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
}

async function stepsOf(script: string, ...args: string[]) {
  const { code, text } = await bash(script, "--list", ...args);
  assertEquals(code, 0, text);
  // Lists each sweep as the command that it runs.
  return text.replace(
    /^deno task fault sweeps (.*) --( --master)? (.*)$/gm,
    (_, kinds: string, mode = "", options) =>
      kinds.split(" ").map((kind) => `deno task paxos sim${mode} --faults ${kind} ${options}`).join("\n"),
  );
}

function countStorms(steps: string): number {
  return steps.matchAll(/ sim .*--seeds (\d+)(?: --shard \d+\/(\d+))?/g)
    .reduce((sum, [, seeds, shards = 1]) => sum + Number(seeds) / Number(shards), 0);
}

systemTest("each part of the long suite runs once, in either CI or the soak", async () => {
  const steps = await stepsOf(".ci/run") + await stepsOf(".ci/soak");
  assertEquals(steps.match(/(?<=test-long --part )\S+$/gm)?.sort(), PARTS.toSorted());
  assertEquals(Object.values(SOAK_PARTS).flat().filter((file) => !exists(file)), []);
}, BASH);

systemTest("CI runs the full size of every sampled test", () => {
  assertEquals(Object.values(SOAK_PARTS).flat().filter((file) => /\bsampledTest\b/.test(read(file).text)), []);
});

systemTest("CI and the soak run every fault kind in both modes", async () => {
  for (const steps of [await stepsOf(".ci/run"), await stepsOf(".ci/soak")]) {
    for (const kind of EXTRA_FAULTS) {
      for (const sim of ["sim", "sim --master"]) assertStringIncludes(steps, `${sim} --faults ${kind} --seeds `);
    }
  }
}, BASH);

longTest("a sweep that fails makes its step fail, and the later ones still run", async () => {
  const { code, text } = await bash("-c", '"$0" task fault sweeps nonsense files -- --seeds 1', Deno.execPath());
  assertEquals(code, 1, text);
  assertMatch(text, /no rule was broken.*Failed: deno task paxos sim --faults nonsense --seeds 1\n/s);
}, BASH);

systemTest("the README's counts of storms match CI and the soak", async () => {
  const [, perChange, perRelease] = /([\d,]+)\s+simulated\s+storms\D+(\d[\d,]*)/.exec(read("README.md").text)!;
  assertEquals(perChange, countStorms(await stepsOf(".ci/run")).toLocaleString("en"));
  assertEquals(perRelease, countStorms(await stepsOf(".ci/soak")).toLocaleString("en"));
}, BASH);

systemTest("in both modes, a third of CI's storms and some of the soak's deploy a keyed machine", async () => {
  for (const [script, share] of [[".ci/run", 1 / 3], [".ci/soak", 0]] as const) {
    const steps = (await stepsOf(script)).split("\n");
    for (const master of [false, true]) {
      const inMode = steps.filter((step) => step.includes("--master") === master);
      const all = countStorms(inMode.join("\n"));
      const deploying = countStorms(inMode.filter((step) => step.includes("--from")).join("\n"));
      assert(deploying > share * all, `${script} has ${deploying} of ${all}, with master ${master}`);
    }
  }
}, BASH);

systemTest("the soak's seed determines its steps, and changes every randomized one", async () => {
  const steps = async (seed: string) => (await stepsOf(".ci/soak", "--seed", seed)).split("\n");
  const first = await steps("7");
  const second = await steps("8");
  assertEquals(await steps("7"), first);
  const randomized = first.filter((step) => / (sim|torture|fuzz|operator|storms)\b/.test(step));
  assert(randomized.length > 20);
  assertEquals(randomized.filter((step) => second.includes(step)), []);
}, BASH);

systemTest("the soak exits with code 2 on an unknown part or an invalid seed", async () => {
  for (const args of [["storm"], [""], ["--seed"], ["--seed", "0"], ["--seed", "100001"], ["--seed", "1+1"]]) {
    const { code, text } = await bash(".ci/soak", "--list", ...args);
    assertEquals(code, 2, text);
    assertMatch(text, /^error: .*Parts.* storms /s);
  }
}, BASH);

longTest(
  "a step or simulation that fails, hangs, is killed or skips a test fails the run, and the others still run",
  async () => {
    const script = `set -euo pipefail; source .ci/common; install_programs() { :; }; step_limit_seconds=5
    "$0" "$1"; step true; simulation true; run_steps`;
    for (const kind of ["step", "simulation"]) {
      for (const line of ["true", "false", "sleep 600; true", "kill -9 $$", "echo Skipped for lack of luck"]) {
        const { code, text } = await bash("-c", script, kind, line);
        const passed = /^(\d) of 3 steps passed/m.exec(text)?.[1];
        const fails = line !== "true";
        assertEquals(code, fails ? 1 : 0, text);
        assertEquals(passed, fails ? "2" : "3", text);
        assertEquals(text.includes(`== FAILED: ${line}`), fails, text);
      }
    }
  },
  { needs: ["bash", "taskset", "/usr/bin/python3"] },
);
