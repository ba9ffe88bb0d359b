import { withinCpuTime } from "../../src/cli/shared/cpu_limit.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

systemTest("withinCpuTime retries a run that times out, unless the run has used up its CPU time", () => {
  for (const [cpuPerAttemptMs, expected] of [[1, "done"], [21, null]] as const) {
    let attempts = 0;
    let readings = 0;
    const run = () => {
      if (++attempts === 1) { while (true); }
      return "done";
    };
    assertEquals(withinCpuTime(20, run, { cpuMs: () => cpuPerAttemptMs * readings++ }), expected);
  }
});

systemTest("a goal that blocks is stopped, although it uses no CPU time", () => {
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000);
  assertEquals(withinCpuTime(20, block, { longAttemptMs: 0, cpuMs: () => 0 }), null);
});

systemTest("code that waits for a core in several short attempts does not count as blocked", () => {
  let attempts = 0;
  const run = () => {
    if (++attempts <= 2) { while (true); }
    return "done";
  };
  assertEquals(withinCpuTime(5, run, { cpuMs: () => 0 }), "done");
});
