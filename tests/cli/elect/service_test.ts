import { Service } from "../../../src/cli/elect/service.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("a service waits for a silent cluster as long as --wait says, not for its whole ttl", () => {
  const service = new Service({ ttlMs: 3_600_000, waitMs: 20_000, value: "a", asked: "", say: () => {} });
  assertEquals(service.next(0), { kind: "look", timeoutMs: 20_000 });
  service.looked({ outcome: "unknown", reason: "no node answers" }, 20_000);
  assertEquals(service.next(20_000), { kind: "leave", code: 124 });
});
