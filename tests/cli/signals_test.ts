import { stopSignals } from "../../src/cli/shared/signals.ts";
import { assertEquals } from "../assert.ts";

Deno.test("the stop signals are SIGINT and SIGBREAK on Windows, and SIGINT and SIGTERM elsewhere", () => {
  assertEquals(stopSignals("windows"), ["SIGINT", "SIGBREAK"]);
  for (const os of ["linux", "darwin", "freebsd"] as const) assertEquals(stopSignals(os), ["SIGINT", "SIGTERM"]);
});
