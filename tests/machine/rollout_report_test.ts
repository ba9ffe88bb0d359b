import { collection, each, eachTimer, machine } from "../../src/machine/machine.ts";
import { migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import { ClusterLog } from "../../src/server/host/cluster_log.ts";
import { writeResponse } from "../../src/server/http/store.ts";
import { IdleFilter } from "../../src/server/logs/idle_filter.ts";
import { assert, assertEquals } from "../assert.ts";
import { MachineCluster, MODES, NAMES, sourceHashOf, spend } from "./machine_cluster.ts";
import { assertSeen, observe } from "./operator_view.ts";
import { BY_PRICE, CENTS, Cents, EUROS, Euros, SAME_CALLS } from "./shops.ts";
import type { Commit } from "../../src/store/operations.ts";
import { callOf } from "../../src/machine/run/call.ts";
import { machineOptions } from "./machines.ts";
import { stopsRollout } from "../../src/protocol/diagnostic.ts";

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

/** With an index, a conversion that throws would show before the switch. */
const UnindexedCents = machine({ ...CENTS, collections: { orders: collection() as never } });

function fail(): never {
  throw new Error("a bug");
}

let itemMs = 0;

const SlowCents = machine({
  ...CENTS,
  versions: {
    2: {
      data: each("orders", ({ email, euros }: { email: string; euros: number }) => {
        spend(itemMs);
        if (euros < 0) throw new Error("a negative price");
        return { email, cents: euros * 100 };
      }),
      calls: {},
    },
  },
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const shop = (count: number, badId?: number) => {
    const cluster = new MachineCluster(Euros, { nodeClass });
    cluster.command("fill", count);
    if (badId !== undefined) cluster.command("put", [badId, "ann", -100]);
    return cluster;
  };

  Deno.test(`a rollout passes all checks, and a rollback after it stops once most nodes are old, ${mode}`, async () => {
    const cluster = shop(3);
    deploy(cluster, Cents, "A");
    await assertSeen(cluster, "ABC ready, nothing fails: newer_file", "version 1; version 2", "not yet on B, C");
    deploy(cluster, Cents, "B");
    await assertSeen(cluster, "ABC ready, nothing fails: older_file", "shop, version 2\n");
    cluster.crash("A");
    cluster.run(20_000);
    assertEquals(nodeOf(cluster, "C").execution.health.status(null).troubles, []);
    deploy(cluster, Euros, "A");
    await assertSeen(cluster, "B ready, status fails: older_majority,older_file");
    deploy(cluster, Euros, "B");
    await assertSeen(cluster, " ready, status fails: older_majority,no_usable_file");
    assertEquals((await observe(cluster)).healthy, "");
  });

  Deno.test(`a failing migration keeps the upgraded nodes unready until the rollback, ${mode}`, async () => {
    const cluster = shop(3, 0);
    deploy(cluster, UnindexedCents, "A");
    cluster.crash("B");
    cluster.start("B", { createMachine: () => new UnindexedCents(), sourceHash: sourceHashOf(UnindexedCents) });
    for (let count = 0; count < 1000; count++, cluster.run(5)) {
      assert(nodeOf(cluster, "B").execution.health.status(null).troubles.some(stopsRollout));
    }
    await assertSeen(cluster, "C ready, status fails: switch_failed", "_machine/orders/", "negative", "--repair");
    assert((await observe(cluster)).text.includes("version 1; a majority has a new build, but the switch"));
    assert(nodeOf(cluster, "B").execution.runtime!.rollout.blocker!.next.includes("has failed"));
    assertEquals(changesLoggedBy(cluster, "B"), []);
    deploy(cluster, Euros, "B");
    await assertSeen(cluster, "ABC ready, nothing fails: newer_file");
  });

  Deno.test(`a halted migration shows its progress, leaves the nodes ready, and logs its end, ${mode}`, async () => {
    itemMs = 1;
    const cluster = shop(300, 299);
    deploy(cluster, SlowCents, "A");
    const lines: string[] = [];
    const log = new ClusterLog(nodeOf(cluster, "A"), (change, text) => change === "machine" && lines.push(text));
    log.check();
    deploy(cluster, SlowCents, "B", "C");
    cluster.run(6000);
    log.check();
    const progress = ["migration: converting orders, 2", "of 300 items done\n"];
    await assertSeen(cluster, "ABC ready, status fails: migration_halted,index_halted", "negative", ...progress);
    assertEquals((await observe(cluster)).healthy, "ABC");
    // Shorter pages get closer to the item, which is no recovery.
    itemMs = 2;
    cluster.runUntil(() => {
      const { troubles } = nodeOf(cluster, "A").execution.health.status(null);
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

Deno.test("a node whose build lacks a version is unready, and says which", async () => {
  const cluster = new MachineCluster(Euros);
  deploy(cluster, machine({ ...BY_PRICE, versions: { 3: { calls: {} } } }), "A");
  await assertSeen(cluster, "BC ready, status fails: migration_mistake", "put version 2 into versions");
});

Deno.test("a halted step that closes the machine fails /healthz, and its advice fits the step", async () => {
  const timed = machineOptions({
    name: "timed",
    collections: {},
    commands: { ring: (_, _argument, { now, timers }) => timers.schedule(now + 1e9, "ring") },
  });
  const cluster = new MachineCluster(machine(timed));
  cluster.command("ring");
  const data = [() => spend(600), eachTimer("ring", fail), fail];
  deploy(cluster, machine({ ...timed, versions: { 2: { data, calls: {} } } }), ...NAMES);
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

Deno.test("the 503 of a command has its cause, like that of a query", () => {
  const { status, body } = writeResponse({} as never, { outcome: "not_chosen", cause: "busy", reason: "", node: "A" });
  assertEquals(status, 503);
  assertEquals(JSON.parse(body as string).cause, "busy");
});

Deno.test("migration pages neither mark the machine as busy nor get suspended", () => {
  const cluster = new MachineCluster(machine({ ...EUROS, timeLimitMs: 10_000 }));
  const node = nodeOf(cluster, "A");
  const { scheduler, timeLimit } = node.execution.runtime!;
  scheduler.usage.add("pages", callOf(migrationCall(1)), 9000);
  for (const version of [1, 2, 3]) assertEquals(timeLimit.refuse(callOf(migrationCall(version))).code, "overlong");
  assertEquals(node.execution.health.size.refusals, undefined);
});

Deno.test("status reports a migration that waits for space, and advises raising the quota", async () => {
  const cluster = new MachineCluster(Euros);
  cluster.write({ value: null, steps: [], quota: 2000 });
  cluster.command("fill", 1);
  const data = each("orders", (order: object) => ({ ...order, padding: "x".repeat(100_000) }));
  deploy(cluster, machine({ ...CENTS, versions: { 2: { data, calls: SAME_CALLS } } }), "A", "B");
  await assertSeen(cluster, "C ready, status fails: switch_failed", "waits for space", "raise the quota");
});

Deno.test("the text log hides a migration page, unless its entry also has a command", () => {
  const session = [0, "a", 1] as const;
  const page: Commit = { kind: "commit", call: migrationCall(2), writes: [] };
  const command: Commit = { kind: "commit", session, call: { kind: "command", session, text: "put" }, writes: [] };
  const isHidden = (...operations: Commit[]) =>
    new IdleFilter().filter({ kind: "chosen", instanceNumber: 1, entry: { operations }, results: [] } as never) ===
      null;
  assertEquals(isHidden(page), true);
  assertEquals(isHidden(page, command), false);
});
