import { threadCpuMs } from "../../../src/cli/shared/cpu_limit.ts";
import { interruptionWarning } from "../../../src/system/platform/script_limit.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

systemTest("the startup check sleeps until its interruption, which a loop could miss for seconds", () => {
  const checks = 100;
  assertEquals(interruptionWarning(), null);
  const beforeMs = threadCpuMs();
  for (let check = 0; check < checks; check++) assertEquals(interruptionWarning(), null);
  const usedMs = (threadCpuMs() - beforeMs) / checks;
  // A loop would use the whole timeout of 5 ms.
  assert(usedMs < 2.5, `each check has used ${usedMs} ms of CPU time`);
});
