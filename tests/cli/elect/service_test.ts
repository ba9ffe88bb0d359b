import { Service } from "../../../src/cli/elect/service.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("a service gives up on an unresponsive cluster after --wait, even if its TTL is longer", () => {
  const service = new Service({ ttlMs: 3_600_000, waitMs: 20_000, value: "a", configHint: "", log: () => {} });
  assertEquals(service.next(0), { kind: "read", timeoutMs: 20_000 });
  service.onRead({ outcome: "unknown", reason: "no node answers" }, 20_000);
  assertEquals(service.next(20_000), { kind: "exit", code: 124 });
});
