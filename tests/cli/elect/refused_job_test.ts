import { Job } from "../../../src/client/jobs/job.ts";
import { assertEquals, assertMatch } from "../../assert.ts";

Deno.test("a job whose renewals are refused reports that, although its last request times out", () => {
  const lines: string[] = [];
  const job = new Job({
    ...{ ttlMs: 6000, waitMs: 1000, onceMs: 60_000, wallMs: 0, retries: false },
    ...{ name: "a", token: "t", identity: "", deleteCommand: "", configHint: "" },
    log: (text) => lines.push(text),
  });
  job.onWrite({ outcome: "chosen", instanceNumber: 1, result: null, node: "A" }, 0, 0);
  assertEquals(job.next(0).kind, "start");
  job.onWrite({ outcome: "not_chosen", cause: "no_room", reason: "short of disk space", node: "A" }, 1000, 1000);
  job.onRead({ outcome: "unknown", reason: "no node answers" }, 4000);
  job.onExit(null, 4000);
  assertMatch(lines.at(-1)!, /lease expired: .*short of disk space/);
});
