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

systemTest("a run that ends in a longer attempt has still exceeded its limit", () => {
  let cpuMs = 0;
  const run = (isRepeat: boolean) => {
    if (!isRepeat) { while (true); }
    cpuMs += 30;
    return Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
  };
  assertEquals(withinCpuTime(20, run, { cpuMs: () => cpuMs }), null);
});

systemTest("the wait for a late interruption is not charged to a run that has ended", () => {
  // It ends between the timeout and the interruption, which comes 50 ms later.
  const endLate = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 26);
  assertEquals(withinCpuTime(20, endLate), "timed-out");
});

systemTest("the CPU time of other threads does not count", async () => {
  const code = "postMessage(0); for (const end = Date.now() + 60_000; Date.now() < end;);";
  const worker = new Worker(`data:text/javascript,${encodeURIComponent(code)}`, { type: "module" });
  await new Promise((resolve) => worker.onmessage = resolve);
  const waitOnce = (isRepeat: boolean) => isRepeat || Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  try {
    assertEquals(withinCpuTime(200, waitOnce), true);
  } finally {
    worker.terminate();
  }
});
