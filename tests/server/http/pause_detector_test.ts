import { PauseDetector, SAMPLE_INTERVAL_MS } from "../../../src/server/http/pause_detector.ts";
import { assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

Deno.test("requests count as stale briefly after a process pause or host suspend", () => {
  let monotonicMs = 0;
  let wallMs = 1_000_000;
  const pauseDetector = new PauseDetector({ monotonicMs: () => monotonicMs, wallMs: () => wallMs });
  const after = (monotonic: number, wall = monotonic) => {
    [monotonicMs, wallMs] = [monotonicMs + monotonic, wallMs + wall];
    return pauseDetector.hasStaleRequests;
  };
  assertEquals([after(0), after(SAMPLE_INTERVAL_MS), after(SAMPLE_INTERVAL_MS)], [false, false, false]);
  assertEquals([after(5000), after(SAMPLE_INTERVAL_MS), after(SAMPLE_INTERVAL_MS), after(SAMPLE_INTERVAL_MS)], [
    true,
    true,
    false,
    false,
  ], "stopped");
  assertEquals([after(1, 60_000), after(SAMPLE_INTERVAL_MS), after(SAMPLE_INTERVAL_MS)], [true, true, false], "asleep");
  assertEquals([after(1, -60_000), after(SAMPLE_INTERVAL_MS)], [false, false], "the wall clock was set back");
  pauseDetector.close();
});

systemTest("just after a pause, a node refuses writes and serves reads", async () => {
  let nowMs = 0;
  await using http = await HttpCluster.start({ clocks: { monotonicMs: () => nowMs, wallMs: () => nowMs } });
  const status = async (method: string, path: string) => (await http.ask(method, path))[0];
  nowMs += 5000;
  assertEquals([await status("PUT", "/values/k"), await status("PUT", "/v1/kv/k")], [503, 500]);
  assertEquals(await status("GET", "/values/k"), 404);
  nowMs += 2 * SAMPLE_INTERVAL_MS;
  assertEquals(await status("PUT", "/values/k"), 200);
});
