import { Service } from "../../../src/cli/elect/service.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("a service gives up on an unresponsive cluster after --wait, even if its TTL is longer", () => {
  const service = new Service({ ttlMs: 3_600_000, waitMs: 20_000, value: "a", configHint: "", log: () => {} });
  assertEquals(service.next(0), { kind: "read", timeoutMs: 20_000 });
  service.onRead({ outcome: "unknown", reason: "no node answers" }, 20_000);
  assertEquals(service.next(20_000), { kind: "exit", code: 124 });
});

Deno.test("a service without --wait gives up after five minutes without an answer", () => {
  const service = new Service({ ttlMs: 10_000, waitMs: Infinity, value: "a", configHint: "", log: () => {} });
  const silence = { outcome: "unknown", reason: "no node answers" } as const;
  service.onRead(silence, 0);
  const held = { value: "b", instanceNumber: 1, nodeInstanceNumber: 2, node: "A", read: "linearizable" } as const;
  service.onRead({ outcome: "value", ...held }, 100_000);
  service.onRead(silence, 101_000);
  assertEquals(service.next(400_000).kind, "write");
  assertEquals(service.next(401_000), { kind: "exit", code: 124 });
});
