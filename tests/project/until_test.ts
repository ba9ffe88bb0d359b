import { assertEquals, assertRejects } from "../assert.ts";
import { until } from "../support/until.ts";
import { VirtualRuntime } from "../support/virtual_runtime.ts";

Deno.test("until returns the first accepted value, or reports the last one on timeout", async () => {
  using runtime = new VirtualRuntime();
  const reach = (ms: number) =>
    runtime.run(until("it is late", () => runtime.nowMs, { holds: (now) => now >= ms, timeoutMs: 50 }));
  assertEquals(await reach(25), 30);
  await assertRejects(() => reach(999), Error, "timed out after 50 ms waiting until it is late; last value: 80");
});

Deno.test("until retries after an exception only on request", async () => {
  using runtime = new VirtualRuntime();
  const fail = (retryErrors: boolean) =>
    runtime.run(until("it works", () => Promise.reject(new RangeError("broken")), { retryErrors, timeoutMs: 50 }));
  await assertRejects(() => fail(false), RangeError, "broken");
  await assertRejects(() => fail(true), Error, "last value: RangeError: broken");
});
