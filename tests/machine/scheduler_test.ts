import { collection, machine } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { afterRun, InterruptingCluster, MachineCluster, MODES, NAMES, spend, START_MS } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";
import { queryState } from "../support/queries.ts";

let runs = 0;

function work(ms: number): void {
  afterRun(() => runs++);
  spend(ms);
}

const SHOP = machineOptions({
  name: "shop",
  // Under a limit this long, proposers reserve the machine.
  timeLimitMs: 5000,
  collections: { counts: collection<string, number>(), notes: collection<string, string>() },
  commands: {
    plan(_, [count, inMs, name, argument]: [number, number, string, unknown], { now, timers }) {
      for (let index = 0; index < count; index++) timers.schedule(now + inMs, name, argument);
    },
    convert({ counts }, ms: number, { now, timers }) {
      work(ms);
      counts.set("pages", (counts.get("pages") ?? 0) + 1);
      timers.schedule(now, "convert", ms);
    },
    page: ({ counts }, ms: number) => (work(ms), counts.set("pages", (counts.get("pages") ?? 0) + 1)),
    prepare: (_, ms: number, { now, timers }) => (work(ms), timers.schedule(now + 100, "order")),
    order: ({ counts }) => counts.set("orders", (counts.get("orders") ?? 0) + 1),
    note: ({ notes }, size: number, { id }) => notes.set(id, "x".repeat(size)),
    loop: () => spend(Infinity),
  },
  queries: {
    count: ({ counts }, name: string) => counts.get(name) ?? 0,
    report: (_, [ms]: [number, unknown?]) => (work(ms), ms),
  },
});
const Shop = machine(SHOP);

const countOf = (cluster: MachineCluster, name: string) =>
  Math.max(...cluster.nodes.map(({ state }) => Number(queryState(state, JSON.stringify(["count", name])))));
const firstOf = (cluster: MachineCluster) => cluster.masters[0] ?? "A";

/** Returns a cluster that is past the instances in which it makes no reservations. */
function start(nodeClass = Object.values(MODES)[0]!, Cluster = MachineCluster) {
  const cluster = new Cluster(Shop, { nodeClass });
  for (let count = 0; count < 20; count++) cluster.write({ key: "age", value: "1" });
  runs = 0;
  return cluster;
}

let requests = 0;

function ask(cluster: MachineCluster, name: string, call: unknown[], token?: string, timeoutMs = 60_000) {
  const request = { operation: "get", requestId: `+q${++requests}`, key: JSON.stringify(call), local: false } as const;
  return cluster.request(name, { ...request, timeoutMs, ...(token && { token }) });
}

function send(cluster: MachineCluster, name: string, call: unknown[], token?: string) {
  const requestId = `+c${++requests}`;
  const update = { value: JSON.stringify(call), session: [cluster.node(name).instanceNumber, requestId, 1] } as const;
  return cluster.request(name, { operation: "propose", requestId, update, timeoutMs: 60_000, ...(token && { token }) });
}

/** Asserts that each of a few calls in a row ends in time. A call that returns a list ends when that has an answer. */
function assertWithin(cluster: MachineCluster, limitMs: number, call: (round: number) => unknown, rounds = 6): void {
  for (let round = 0; round < rounds; round++) {
    const startMs = cluster.nowMs;
    const answers = call(round);
    if (Array.isArray(answers)) {
      cluster.runUntil(() => answers.length > 0, 2 * limitMs);
      assert(answers[0]?.result === "value" || answers[0]?.outcome === "chosen", `${call}: ${JSON.stringify(answers)}`);
    }
    assert(cluster.nowMs - startMs <= limitMs, `${call} took ${cluster.nowMs - startMs} ms in round ${round}`);
    cluster.run(37 * round);
  }
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  for (const ms of [25, 300, 900]) {
    Deno.test(`a timer of ${ms} ms that is always due takes turns with commands, writes and queries, ${mode}`, () => {
      const cluster = start(nodeClass);
      cluster.command("plan", [1, 1, "convert", ms]);
      cluster.run(20 * ms);
      assert(countOf(cluster, "pages") >= 14, `alone, it ran ${countOf(cluster, "pages")} times`);
      const limitMs = 2 * ms + 150;
      assertWithin(cluster, limitMs, (round) => send(cluster, cluster.masters[0] ?? NAMES[round % 3]!, ["order"]));
      assertWithin(cluster, limitMs, () => cluster.propose(firstOf(cluster), "1", { key: "other" }));
      assertWithin(cluster, limitMs, () => ask(cluster, firstOf(cluster), ["count", "pages"]));
      const pages = countOf(cluster, "pages");
      for (const endMs = cluster.nowMs + 6 * ms; cluster.nowMs < endMs;) cluster.command("order");
      assert(countOf(cluster, "pages") >= pages + 2, "the commands starve the timer");
      assertEquals(cluster.logged("is no longer master"), []);
    });
  }

  sampledTest(`a timer of four seconds occupies one node, and the others go on with writes, ${mode}`, (scale) => {
    for (let seed = 1; seed <= scale(1, 5); seed++) {
      const cluster = new MachineCluster(Shop, { nodeClass, seed });
      runs = 0;
      cluster.command("plan", [3, 1000, "page", 4000]);
      cluster.run(1200);
      assertWithin(cluster, mode === "with a master" ? 3000 : 500, () => cluster.write({ key: "other", value: "1" }));
      assertWithin(cluster, 4600, () => cluster.command("order"));
      cluster.run(15_000);
      assertEquals(countOf(cluster, "pages"), 3, `seed ${seed}`);
      assertEquals(runs, 3, `seed ${seed}`);
    }
  });

  sampledTest(`a backlog of quick timers delays no command, ${mode}`, (scale) => {
    const count = scale(500, 2000);
    const cluster = start(nodeClass);
    cluster.command("plan", [count, 1000, "page", 2000 / count]);
    cluster.run(1000);
    assertWithin(cluster, 150, () => send(cluster, firstOf(cluster), ["order"]));
    assert(countOf(cluster, "pages") < count);
    cluster.run(1500);
    assertEquals(cluster.everywhere("count", "pages"), count);
  });

  Deno.test(`a token's slow queries at every node stop nobody else, and a finding names them, ${mode}`, () => {
    const cluster = start(nodeClass);
    for (let count = 0; count < 450; count++) ask(cluster, NAMES[count % 3]!, ["report", [300, count]], "a");
    cluster.run(6000);
    assert(runs >= 45, `alone, they ran ${runs} times`);
    assertWithin(cluster, 1000, () => cluster.write({ key: "other", value: "1" }));
    assertWithin(cluster, 1000, () => cluster.command("order"));
    assertWithin(cluster, 1000, () => ask(cluster, "B", ["count", "orders"], "a"));
    assertWithin(cluster, 1600, () => ask(cluster, "B", ["report", [300]], "b"));
    assert(runs < 450);
    assertEquals(cluster.logged("is no longer master"), []);
    const findings = () => cluster.node("B").execution.health.status(null).refusals;
    assertEquals(findings()!.map(({ code, token }) => [code, token]), [["busy_machine", "a"]]);
    assertStringIncludes(findings()![0]!.text, "the query report of token a");
    cluster.run(130_000);
    assertEquals(findings(), undefined);
  });

  for (const ms of [5, 200]) {
    sampledTest(`a token's queue of commands of ${ms} ms starves no other token, timer or query, ${mode}`, (scale) => {
      const cluster = start(nodeClass);
      const first = firstOf(cluster);
      const count = ms === 5 ? scale(700, 1000) : 100;
      cluster.command("plan", [1, 500, "order", null]);
      for (let index = 0; index < count; index++) send(cluster, first, ["page", ms], "a");
      assert(cluster.runUntil(() => countOf(cluster, "orders") === 1, 600 + 3 * ms));
      assertWithin(cluster, 3 * ms + 100, () => send(cluster, first, ["page", 0], "b"));
      assertWithin(cluster, 3 * ms + 100, () => send(cluster, cluster.masters[0] ?? "B", ["page", 0], "b"));
      assertWithin(cluster, 3 * ms + 200, () => ask(cluster, first, ["report", [100]]));
      if (ms === 200) assertWithin(cluster, 3 * ms, () => send(cluster, first, ["order"], "a"));
      assert(countOf(cluster, "pages") < count);
    });
  }

  Deno.test(`timers in a full store do not delay those of other commands, and all run once there is space, ${mode}`, () => {
    const cluster = start(nodeClass);
    cluster.command("order");
    // More than one entry holds.
    cluster.command("plan", [300, 1000, "note", 300]);
    cluster.command("plan", [1, 1000, "order", null]);
    cluster.write({ value: null, steps: [], quota: cluster.node("A").state.store.bytes });
    assert(cluster.runUntil(() => countOf(cluster, "orders") === 2, 1100));
    const waiting = () => [...cluster.node(firstOf(cluster)).execution.runtime!.background.waiting];
    assertEquals(waiting(), [["note", "no_room"]]);
    cluster.write({ value: null, steps: [], quota: 10_000_000 });
    cluster.run(7000);
    assertEquals(waiting(), []);
    assertEquals([...cluster.node("A").state.store.rows.withPrefix("_machine/notes/")].length, 300);
  });
}

sampledTest("any number of timers of a suspended command delay no other", (scale) => {
  const cluster = start(undefined, InterruptingCluster);
  // More than one search sets aside.
  cluster.command("plan", [scale(2100, 5000), 1000, "loop", null]);
  cluster.command("plan", [1, 20_000, "order", null]);
  assert(cluster.runUntil(() => countOf(cluster, "orders") === 1, 20_200));
  assertEquals([...cluster.node("B").execution.runtime!.background.waiting], [["loop", "suspended"]]);
});

/** Returns a cluster in which timers for a command that it lacks fall due in half a second. */
function withOrphans(count: number): MachineCluster {
  const cluster = start();
  const dueMs = cluster.nowMs + 10_000;
  cluster.command("plan", [count, 10_000, "note", 1]);
  const { note: _, ...commands } = SHOP.commands;
  cluster.Machine = machine({ ...SHOP, commands });
  cluster.restart(NAMES);
  cluster.run(dueMs - 500 - cluster.nowMs);
  return cluster;
}

Deno.test("an idle cluster scans many timers without a command once, and does not keep waking up", () => {
  const cluster = withOrphans(4500);
  const before = cluster.logged("machine timer").length;
  cluster.command("plan", [1, 600, "order", null]);
  cluster.run(800);
  assertEquals(countOf(cluster, "orders"), 1);
  assert(cluster.logged("machine timer").length - before < 20);
});

Deno.test("a slow command's timer runs although the scheduler has skipped later timers meanwhile", () => {
  const cluster = withOrphans(1);
  send(cluster, "A", ["prepare", 4000]);
  for (let count = 0; count < 25; count++) {
    cluster.run(200);
    cluster.propose("B", "1", { key: "other" });
  }
  assertEquals(cluster.everywhere("count", "orders"), 1);
});

Deno.test("a timer that was skipped while the clocks were ahead does not run early", () => {
  let aheadMs = 0;
  const cluster = new InterruptingCluster(Shop, { wallMs: () => START_MS + aheadMs });
  cluster.command("plan", [1, 120_000, "page", 0]);
  for (const ms of [6001, 6002, 6003]) cluster.command("page", ms);
  aheadMs = 3_600_000;
  cluster.run(5000);
  aheadMs = 0;
  cluster.run(115_000 - cluster.nowMs);
  assertEquals(countOf(cluster, "pages"), 0);
  assert(cluster.runUntil(() => countOf(cluster, "pages") === 1, 15_000));
});

sampledTest("a slow timer starves no command that only another node has, with slow disks or links", (scale) => {
  for (const [latencyMs, saveMs] of [[1, 8], [20, 2], [60, 2]] as const) {
    for (let seed = 1; seed <= scale(1, 2); seed++) {
      const cluster = new MachineCluster(Shop, { latencyMs, seed });
      cluster.saveMs = saveMs;
      cluster.command("plan", [1, 1, "convert", 900]);
      cluster.run(3000);
      assertWithin(cluster, 4000, (round) => send(cluster, NAMES[(round + 1) % 3]!, ["order"]));
    }
  }
});

Deno.test("a token's quick commands keep their order", () => {
  const cluster = start();
  cluster.command("convert", 25);
  const calls = Array.from({ length: 60 }, (_, index) => send(cluster, "A", index % 3 ? ["page", 1] : ["order"], "a"));
  assert(cluster.runUntil(() => calls.every(({ length }) => length > 0)));
  const revisions = calls.map(([answer]) => (answer as { revision: number }).revision);
  assertEquals(revisions, revisions.toSorted((a, b) => a - b));
});

Deno.test("equal queries that wait share a run, and those whose clients have left get none", () => {
  const cluster = start();
  const equal = Array.from({ length: 20 }, () => ask(cluster, "A", ["report", [1500]]));
  cluster.run(100);
  const late = ask(cluster, "A", ["report", [901]], undefined, 1000);
  cluster.run(5000);
  assertEquals(runs, 2);
  for (const [answer] of equal) assertEquals(answer?.result, "value");
  assertStringIncludes(JSON.stringify(late), '"cause":"busy"');
});

sampledTest("a slow query does not wait for long after another, although writes keep coming", (scale) => {
  const cluster = start();
  assertWithin(cluster, 3400, () => {
    const answers = ask(cluster, "A", ["report", [3000]]);
    while (answers.length === 0) {
      cluster.propose("B", "1", { key: "other" });
      cluster.run(40);
    }
    return answers;
  }, scale(3, 6));
});

Deno.test("a single node answers calls between the time slices of a backlog of timers", () => {
  const cluster = start();
  for (const member of ["C", "B"]) {
    const { memory } = cluster.node("A").state.members.find(member)!;
    cluster.request("A", { operation: "remove", requestId: member, member, memory, timeoutMs: 5000 });
    cluster.run(3000);
  }
  assertEquals(cluster.node("A").peers, []);
  cluster.command("plan", [300, 100, "page", 10]);
  cluster.run(200);
  assertWithin(cluster, 100, () => send(cluster, "A", ["order"]));
  assertWithin(cluster, 100, () => ask(cluster, "A", ["count", "pages"]));
  assert(countOf(cluster, "pages") < 300);
  assert(cluster.runUntil(() => countOf(cluster, "pages") === 300, 3600));
});

Deno.test("slow queries and timers wait for the retry of a refused write, and then go on", () => {
  for (const kind of ["query", "timer"]) {
    const cluster = start(MODES["with a master"]);
    const master = firstOf(cluster);
    if (kind === "timer") send(cluster, master, ["plan", [9, 1, "page", 1200]]);
    else for (let count = 0; count < 9; count++) ask(cluster, master, ["report", [1200, count]]);
    cluster.runUntil(() => runs === 2);
    cluster.run(1210);
    cluster.node(master).execution.runtime!.scheduler.awaitRetry();
    cluster.run(1400);
    assertEquals(runs, 2, kind);
    assert(cluster.runUntil(() => runs === 9, 15_000), kind);
  }
});

for (const [leaseWindowMs, ms] of [[400, 450], [2000, 3000]] as const) {
  sampledTest(
    `a timer that is always due and outlasts the master's lease of ${leaseWindowMs} ms starves no command`,
    (scale) => {
      for (let seed = 1; seed <= scale(1, 3); seed++) {
        const cluster = new MachineCluster(Shop, {
          nodeClass: MODES["with a master"],
          seed,
          settings: { leaseWindowMs },
        });
        cluster.command("plan", [1, 1, "convert", ms]);
        cluster.run(scale(15, 50) * ms);
        assertWithin(cluster, 2 * ms + 1000, () => cluster.command("order"));
      }
    },
  );
}
