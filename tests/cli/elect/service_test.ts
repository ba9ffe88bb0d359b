import { Job } from "../../../src/client/jobs/job.ts";
import { Service } from "../../../src/client/jobs/service.ts";
import { assertEquals } from "../../assert.ts";

const OPTIONS = { value: "a", configHint: "", deleteCommand: "", log: () => {} };

Deno.test("a service gives up on an unresponsive cluster after --wait, even if its TTL is longer", () => {
  const service = new Service({ ttlMs: 3_600_000, waitMs: 20_000, ...OPTIONS });
  assertEquals(service.next(0), { kind: "read", timeoutMs: 20_000 });
  service.onRead({ outcome: "unknown", reason: "no node answers" }, 20_000);
  assertEquals(service.next(20_000), { kind: "exit", code: 124 });
});

Deno.test("a service gives up during an outage only while its command is not running", () => {
  const service = new Service({ ttlMs: 10_000, waitMs: Infinity, ...OPTIONS });
  service.onWrite({ outcome: "chosen", instanceNumber: 1, result: null, node: "A" }, 0, 0);
  assertEquals(service.next(0).kind, "start");
  assertEquals(service.giveUp("no quorum"), false);
  assertEquals(service.next(7000).kind, "stop");
  service.onExit(null, 7000);
  assertEquals(service.giveUp("no quorum"), true);
  assertEquals(service.next(7000), { kind: "exit", code: 124 });
});

Deno.test("a service that cannot claim a free key within --wait reports why the write failed", () => {
  const lines: string[] = [];
  const service = new Service({ ttlMs: 10_000, waitMs: 3000, ...OPTIONS, log: (line) => lines.push(line) });
  const source = { node: "A", nodeInstanceNumber: 1, read: "linearizable" } as const;
  service.onRead({ outcome: "value", value: null, instanceNumber: null, ...source }, 2900);
  service.onWrite({ outcome: "unknown", reason: "no quorum", node: null }, 2900, 3000);
  assertEquals(service.next(3000), { kind: "exit", code: 124 });
  assertEquals(lines.at(-1), "the command was not started in time: cannot write the value: no quorum");
});

Deno.test("an unanswered claim ends with --wait, for a service and for a job", () => {
  const options = { ttlMs: 60_000, waitMs: 8000, ...OPTIONS };
  const run = { name: "a", identity: "x", token: "t", onceMs: 3_600_000, retries: true, wallMs: 1e12 };
  const source = { node: "A", nodeInstanceNumber: 1, read: "linearizable" } as const;
  for (const contender of [new Service(options), new Job({ ...options, ...run })]) {
    contender.onRead({ outcome: "value", value: null, instanceNumber: null, ...source }, 1000);
    const step = contender.next(1000);
    assertEquals(step.kind === "write" && step.timeoutMs, 7000);
    contender.onWrite({ outcome: "unknown", reason: "no answer", node: null }, 1000, 8000);
    assertEquals(contender.next(8000), { kind: "exit", code: 124 });
  }
});
