import { collection, defineMachine, each, eachTimer } from "../../src/machine/machine.ts";
import { migrationUpdate } from "../../src/node/machine/replicated/maintenance_updates.ts";
import { LAYOUT_KEY } from "../../src/node/state/machine_keys.ts";
import { NO_LAYOUT } from "../../src/node/machine/deploys/replicated/layout.ts";
import { ClusterLog } from "../../src/server/host/cluster_log.ts";
import { writeResponse } from "../../src/server/http/store.ts";
import { IdleFilter } from "../../src/server/logs/idle_filter.ts";
import { assert, assertEquals } from "../assert.ts";
import { InterruptingCluster, MachineCluster, MODES, NAMES, spend } from "./machine_cluster.ts";
import { assertSeen, observe } from "./operator_view.ts";
import { ByPrice, Cents, Euros } from "./shops.ts";
import { keyedRuntimeOf } from "../../src/node/machine/keyed/keyed_runtime.ts";
import type { Update } from "../../src/node/state/entry.ts";
import { Call } from "../../src/node/state/calls.ts";

function deploy(cluster: MachineCluster, Machine: MachineCluster["Machine"], ...names: string[]) {
  cluster.Machine = Machine;
  for (const name of names) cluster.restart([name]);
}

const nodeOf = (cluster: MachineCluster, name: string) => cluster.nodes.find((node) => node.name === name)!;

function changesLoggedBy(cluster: MachineCluster, name: string): string[] {
  const changes: string[] = [];
  new ClusterLog(nodeOf(cluster, name), (change) => changes.push(change)).check();
  return changes;
}

function indexedBy(keyOf: (order: { email: string }) => [string], { definition }: { definition: object } = Euros) {
  const orders = collection<number, { email: string; euros: number }>().index("byEmail", keyOf);
  return defineMachine({ ...definition as typeof Euros.definition, collections: { orders } });
}

/** With an index, a conversion that throws would show before the switch. */
const UnindexedCents = defineMachine({ ...Cents.definition, collections: { orders: collection() as never } });

const STORED_INDEXES = { newestVersion: 6 };
const HALTED_MIGRATIONS = [
  { kind: "derived", options: {}, progress: ["migration: converting orders, 2", "of 300 items done\n"] },
  {
    kind: "stored",
    options: STORED_INDEXES,
    progress: ["migration: indexing orders, 2", "of 300 items done, then 1 more step"],
  },
];

function fail(): never {
  throw new Error("a bug");
}

let itemMs = 0;

const SlowCents = defineMachine({
  ...Cents.definition,
  migrations: {
    2: each("orders", ({ email, euros }: { email: string; euros: number }) => {
      spend(itemMs);
      if (euros < 0) throw new Error("a negative price");
      return { email, cents: euros * 100 };
    }),
  },
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const shop = (count: number, badId?: number, options = {}) => {
    const cluster = new MachineCluster(Euros, { nodeClass, ...options });
    cluster.command("fill", count);
    if (badId !== undefined) cluster.command("put", [badId, "ann", -100]);
    return cluster;
  };

  Deno.test(`a rollout passes all checks, and a late rollback stops at a majority, ${mode}`, async () => {
    const cluster = shop(3);
    deploy(cluster, Cents, "A");
    await assertSeen(cluster, "ABC ready, nothing fails: newer_file", "version 1; version 2", "not yet on B, C");
    deploy(cluster, Cents, "B");
    await assertSeen(cluster, "ABC ready, nothing fails: older_file", "shop, version 2\n");
    cluster.crash("A");
    cluster.run(20_000);
    assertEquals(nodeOf(cluster, "C").health.status(null).troubles, []);
    deploy(cluster, Euros, "A");
    await assertSeen(cluster, "B ready, status fails: older_majority,older_file");
    deploy(cluster, Euros, "B");
    await assertSeen(cluster, " ready, status fails: older_majority,no_usable_file");
    assertEquals((await observe(cluster)).healthy, "");
  });

  Deno.test(`a changed stored index makes its nodes unready, and others run the calls, ${mode}`, async () => {
    const cluster = shop(3, undefined, STORED_INDEXES);
    deploy(cluster, indexedBy(({ email }) => [email.toUpperCase()]), "A");
    deploy(cluster, indexedBy(fail), "B");
    const verdict = "C ready, status fails: migration_mistake,index_failed,other_source";
    await assertSeen(cluster, verdict, "orders.byEmail was changed");
    assertEquals(NAMES.map((name) => changesLoggedBy(cluster, name)), [["trouble"], ["trouble"], ["ready"]]);
    assertEquals(cluster.command("put", [7, "ann", 100]).outcome, "chosen");
    assertEquals(keyedRuntimeOf(nodeOf(cluster, "A"))!.routing.peerForQuery('["of","ann"]'), "C");
    deploy(cluster, indexedBy((renamed) => [renamed.email]), "A", "B");
    await assertSeen(cluster, "ABC ready, nothing fails: other_source");
  });

  Deno.test(`a failing switch keeps the new nodes unready from their start until the rollback, ${mode}`, async () => {
    const cluster = shop(3, 0);
    deploy(cluster, UnindexedCents, "A");
    cluster.crash("B");
    cluster.start("B", { createMachine: () => new UnindexedCents() });
    for (let count = 0; count < 1000; count++, cluster.run(5)) {
      assert(nodeOf(cluster, "B").health.status(null).troubles.some(({ code }) => code?.startsWith("switch_")));
    }
    await assertSeen(cluster, "C ready, status fails: switch_failed", "_machine/orders/", "negative", "--repair");
    assert((await observe(cluster)).text.includes("version 1; a majority has a new file, but the switch"));
    assert(keyedRuntimeOf(nodeOf(cluster, "B"))!.rollout.blocker!.next.includes("has failed"));
    assertEquals(changesLoggedBy(cluster, "B"), []);
    deploy(cluster, Euros, "B");
    await assertSeen(cluster, "ABC ready, nothing fails: newer_file");
  });

  for (const { kind, options, progress } of HALTED_MIGRATIONS) {
    Deno.test(`a halted migration with ${kind} indexes shows its progress, leaves the nodes ready, and logs its end, ${mode}`, async () => {
      itemMs = 1;
      const cluster = shop(300, 299, options);
      deploy(cluster, SlowCents, "A");
      const lines: string[] = [];
      const log = new ClusterLog(nodeOf(cluster, "A"), (change, text) => change === "machine" && lines.push(text));
      log.check();
      deploy(cluster, SlowCents, "B", "C");
      cluster.run(6000);
      log.check();
      await assertSeen(cluster, "ABC ready, status fails: migration_halted,index_halted", "negative", ...progress);
      assertEquals((await observe(cluster)).healthy, "ABC");
      // Shorter pages get closer to the item, which is no recovery.
      itemMs = 2;
      cluster.runUntil(() => {
        const { troubles } = nodeOf(cluster, "A").health.status(null);
        assertEquals(troubles.map(({ code }) => code), ["migration_halted", "index_halted"]);
        return false;
      }, 6000);
      itemMs = 0;
      const [key] = /_machine\/orders\/\S+/.exec((await observe(cluster)).text)!;
      assertEquals(cluster.command(".repair", { key, value: null }).outcome, "chosen");
      for (let count = 0; count < 20; count++, cluster.run(250)) log.check();
      await assertSeen(cluster, "ABC ready, nothing fails: ");
      assertEquals(lines, [
        "version 2 of shop has taken effect, and its migration has begun",
        "the migration to version 2 of shop has finished",
      ]);
    });
  }
}

Deno.test("a node whose file has a mistake is unready, and says which", async () => {
  const plain = { name: "shop", collections: { orders: collection() }, commands: { nothing() {} } };
  const mistakes = {
    "add migration 2": defineMachine({ ...ByPrice.definition, migrations: { 3: [] } }),
    "orders.byPrice was added": defineMachine({ ...ByPrice.definition, version: 1, migrations: {} }),
    "replace previous": defineMachine({ ...plain, version: 2, previous: defineMachine(plain) }),
  };
  const cluster = new MachineCluster(Euros, STORED_INDEXES);
  for (const [text, Machine] of Object.entries(mistakes)) {
    deploy(cluster, Machine, "A");
    await assertSeen(cluster, "BC ready, status fails: migration_mistake", text);
  }
});

Deno.test("neither an unfilled index nor an unconvertible item counts as a changed function", async () => {
  const cluster = new MachineCluster(Euros, STORED_INDEXES);
  cluster.command("fill", 3);
  cluster.command("put", [3, "ann", -100]);
  itemMs = 200;
  deploy(cluster, SlowCents, ...NAMES);
  itemMs = 0;
  deploy(cluster, indexedBy(({ email }) => [email.toUpperCase()], SlowCents), "A");
  await assertSeen(cluster, "ABC ready, status fails: migration_halted,index_halted,other_source");
});

Deno.test("the time limit ends the sample of an index", () => {
  const cluster = new InterruptingCluster(Euros, STORED_INDEXES);
  cluster.command("fill", 1);
  deploy(cluster, indexedBy(() => (spend(Infinity), [""])), "A");
  assertEquals(changesLoggedBy(cluster, "A"), ["ready"]);
});

Deno.test("a halted step that closes the machine fails /healthz, and its advice fits the step", async () => {
  const Timed = defineMachine({
    name: "timed",
    timeLimitMs: 1000,
    migrations: {},
    collections: {},
    commands: { ring: (_, _argument, { now }, timers) => timers.schedule(now + 1e9, "ring") },
  });
  const cluster = new MachineCluster(Timed);
  cluster.command("ring");
  const migrations = { 2: [() => spend(600), eachTimer("ring", fail), fail] };
  deploy(cluster, defineMachine({ ...Timed.definition, version: 2, migrations }), ...NAMES);
  const { verdict, healthy, text, shown } = await observe(cluster);
  assertEquals(verdict, "ABC ready, status fails: migration_halted");
  assertEquals(healthy, "");
  const id = /paxos machine cancel ([\w-]+)`/.exec(text)![1]!;
  assert(!text.includes("--repair") && !shown.includes(id), text + shown);
  cluster.command(".timers.cancel", { id });
  cluster.run(6000);
  const later = (await observe(cluster)).text;
  assert(later.includes("migration 2 has failed") && !later.includes("or run"), later);
});

Deno.test("a file with previous is no mistake if it has no upgrade left and fits the data", async () => {
  const plain = { name: "shop", collections: { orders: collection() }, commands: { nothing() {} } };
  const cluster = new MachineCluster(defineMachine({ ...plain, version: 2, previous: defineMachine(plain) }));
  const layout = { key: LAYOUT_KEY, value: JSON.stringify(NO_LAYOUT) };
  assertEquals(cluster.write({ value: null, steps: [{ op: "set", ...layout }], restores: true }).outcome, "chosen");
  await assertSeen(cluster, "ABC ready, nothing fails: ");
});

Deno.test("the 503 of a command has its cause, like that of a query", () => {
  const { status, body } = writeResponse({} as never, { outcome: "not_chosen", cause: "busy", reason: "", node: "A" });
  assertEquals(status, 503);
  assertEquals(JSON.parse(body as string).cause, "busy");
});

Deno.test("pages count neither towards a busy machine nor towards a suspension", () => {
  const cluster = new MachineCluster(defineMachine({ ...Euros.definition, timeLimitMs: 10_000 }));
  const node = nodeOf(cluster, "A");
  const { scheduler, timeLimit } = keyedRuntimeOf(node)!.calls;
  const { value, timer } = migrationUpdate(1);
  scheduler.usage.add("pages", new Call("maintenance", value!), 9000);
  for (const laterMs of [0, 60_000, 180_000]) {
    timeLimit.remember({ id: timer!, name: "the command .migrate", text: "stopped" }, node.env.now() + laterMs);
  }
  assertEquals(node.health.size.refusals, undefined);
});

Deno.test("a switch that lacks room says so", async () => {
  const cluster = new MachineCluster(Euros);
  cluster.write({ value: null, steps: [], quota: 2000 });
  cluster.command("fill", 1);
  const migrations = { 2: each("orders", (order: object) => ({ ...order, padding: "x".repeat(100_000) })) };
  deploy(cluster, defineMachine({ ...Cents.definition, migrations }), "A", "B");
  await assertSeen(cluster, "C ready, status fails: switch_failed", "waits for room", "raise the quota");
});

Deno.test("the text log hides a page, unless its entry has a command too", () => {
  const page: Update = migrationUpdate(2);
  const isHidden = (...updates: typeof page[]) =>
    new IdleFilter().filter({ kind: "chosen", instanceNumber: 1, entry: { updates }, results: [] } as never) === null;
  assertEquals(isHidden(page), true);
  assertEquals(isHidden(page, { value: "put", session: [0, "a", 1] }), false);
});
