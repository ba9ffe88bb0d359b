import { IDEMPOTENCY_PREFIX } from "../../src/machine/run/commands/kept_answers.ts";
import { TIME_DIGITS } from "../../src/machine/timers/timer_rows.ts";
import { TIMER_PREFIX } from "../../src/machine/machine_keys.ts";
import type { Step } from "../../src/store/steps.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, NAMES, START_MS } from "./machine_cluster.ts";
import { till } from "./till.ts";

const add = (name: string, idempotencyKey: string) => ({ value: JSON.stringify(["add", name]), idempotencyKey });
const count = ({ nodes }: MachineCluster, prefix: string) => [...nodes[0]!.state.store.rows.withPrefix(prefix)].length;

Deno.test("followers leave the expiry of idempotent answers to the leader, unless it is down", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 1000 }));
  for (let n = 0; n < 15; n++) {
    cluster.submit(add("a", `k${n}`), 2);
    cluster.run(330);
    assertEquals(cluster.running, "C");
  }
  cluster.crash("C");
  assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, 10_000));
});

Deno.test("idempotent answers expire while a migration waits for the space that they use", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 10_000 }));
  cluster.write(add("long", "k"));
  cluster.write({ value: null, steps: [], quota: cluster.node("A").state.store.bytes });
  const grow = ({ notes }: { notes: Map<number, string> }) => void notes.set(1, "x".repeat(1000));
  cluster.Machine = till({ idempotencyTtlMs: 10_000, versions: { 2: { data: grow, calls: {} } } });
  cluster.restart(NAMES);
  assertEquals(count(cluster, "_machine/notes/"), 0);
  assert(cluster.runUntil(() => count(cluster, "_machine/notes/") === 1, 30_000));
});

Deno.test("expiring a backlog of idempotent answers does not starve timers", () => {
  const cluster = new MachineCluster(till());
  const time = String(START_MS).padStart(TIME_DIGITS, "0");
  const keys = Array.from({ length: 1600 }, (_, n) => `${IDEMPOTENCY_PREFIX}e/${time}//${String(n).padEnd(90, "-")}`);
  const steps: Step[] = keys.map((key) => ({ op: "set", key, value: "1" }));
  steps.push({ op: "set", key: `${TIMER_PREFIX}${time}.1.0.0`, value: '["note",1]' });
  cluster.run(500);
  cluster.submit({ value: null, steps, restores: true });
  assert(cluster.runUntil(() => count(cluster, "_machine/notes/") === 1, 5000));
  assert(count(cluster, IDEMPOTENCY_PREFIX) > 0);
});
