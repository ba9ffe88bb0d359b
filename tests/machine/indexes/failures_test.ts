// Index functions that throw, loop or end the process, and indexes that run out of memory.
import { each, walk } from "../../../src/machine/machine.ts";
import { stopsRollout } from "../../../src/protocol/diagnostic.ts";
import type { CallGuard } from "../../../src/machine/run/call_guard.ts";
import { REFUSALS } from "../../../src/store/refusals.ts";
import { assert, assertEquals, assertNotEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { LoopingCluster, MachineCluster, MODES, NAMES, spend } from "../machine_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { Cents, Euros } from "../shops.ts";
import { watch } from "../watch.ts";
import { Board, boardWith, callAt, type Card, readAt, taking, troublesOf } from "./boards.ts";

const BAD_KEY = "_machine/cards/#a2";
const ALL_WELL = "ABC ready, nothing fails: ";
const ONE_FAILS = "BC ready, status fails: index_failed,other_file";
const IDLE_GUARD: CallGuard = {
  announce() {},
  starts() {},
  refusalOf: () => null,
  isSuspended: () => false,
  isOnTrial: false,
  findings: [],
};

const onBadCard = (act: () => void) => boardWith({ keyOf: (column) => (column === "bad" && act(), column) });
const Throwing = onBadCard(() => {
  throw new Error("a (very)\nprivate reason");
});

function assertOnlyOneIndexFails(cluster: MachineCluster, name: string): void {
  const { message } = assertThrows(() => readAt(cluster, name, "count", "todo"), Error, "cards.byColumn has failed");
  assertEquals(message.match(/private|cards\//), null);
  assertEquals(readAt(cluster, name, "newest"), 4);
  assertEquals(readAt(cluster, name, "size"), 5);
}

async function assertRepairHelps(cluster: MachineCluster): Promise<void> {
  assertEquals(cluster.repair(BAD_KEY, '{"column":"todo"}').outcome, "chosen");
  cluster.run(2500);
  for (const name of NAMES) assertEquals(readAt(cluster, name, "count", "todo"), 5);
  await assertSeen(cluster, `${ALL_WELL}other_file`);
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const withBadCard = <Cluster extends MachineCluster>(cluster: Cluster, Next: MachineCluster["Machine"]) => {
    cluster.command("fill", 5);
    cluster.command("move", [2, "bad"]);
    cluster.run(100);
    cluster.Machine = Next;
    return cluster;
  };
  const before = (Next: MachineCluster["Machine"]) => withBadCard(new MachineCluster(Board, { nodeClass }), Next);

  Deno.test(`an index function that throws on an old item keeps its node unready until rollback, ${mode}`, async () => {
    const cluster = before(Throwing);
    cluster.restart(["A"]);
    await assertSeen(cluster, ONE_FAILS, "cards.byColumn", BAD_KEY, "private", "--repair");
    const { shown } = await observe(cluster);
    assertStringIncludes(shown, "cards.byColumn");
    assertEquals(shown.match(/private|\bvery|cards\//), null);
    assertEquals(cluster.logged(`has failed on ${BAD_KEY}`).length, 1);
    assertOnlyOneIndexFails(cluster, "A");
    assertEquals(callAt(cluster, "A", "query", "count", "bad").answer, 1);
    assertEquals(callAt(cluster, "A", "command", "append", "todo").answer, 5);
    cluster.Machine = Board;
    cluster.restart(["A"]);
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`an item that the old build writes fails a new node's index until it is repaired, ${mode}`, async () => {
    const cluster = new MachineCluster(Board, { nodeClass });
    cluster.command("fill", 5);
    cluster.Machine = Throwing;
    cluster.restart(["A"]);
    await assertSeen(cluster, `${ALL_WELL}other_file`);
    callAt(cluster, "A", "command", "move", [2, "bad"]);
    cluster.run(100);
    await assertSeen(cluster, ONE_FAILS, BAD_KEY);
    await assertRepairHelps(cluster);
  });

  Deno.test(`if an index throws on all nodes, they stay ready, and a command can fix the item, ${mode}`, async () => {
    const cluster = before(Throwing);
    cluster.restart(NAMES);
    await assertSeen(cluster, "ABC ready, status fails: index_halted", BAD_KEY);
    const { healthy, shown } = await observe(cluster);
    assertEquals(healthy, "ABC");
    assertEquals(shown.match(/private|cards\//), null);
    assertEquals(cluster.command("append", "todo").code, "unavailable");
    assertEquals(cluster.command("move", [9, "bad"]).outcome, "not_chosen");
    assertOnlyOneIndexFails(cluster, "A");
    const live = watch(cluster, "count", "todo");
    assertEquals(cluster.command("move", [2, "done"]).outcome, "chosen");
    cluster.run(1500);
    assertEquals(live.values(), [4]);
    await assertSeen(cluster, ALL_WELL);
  });

  Deno.test(`nodes whose index has failed everywhere stay ready while the fix is deployed, ${mode}`, async () => {
    const cluster = before(Throwing);
    cluster.restart(NAMES);
    cluster.Machine = Board;
    cluster.restart(["C"]);
    await assertSeen(cluster, "ABC ready, status fails: index_halted,other_file");
    cluster.restart(["B"]);
    await assertSeen(cluster, "ABC ready, status fails: index_halted,other_file");
    assertEquals(callAt(cluster, "A", "query", "count", "bad").answer, 1);
  });

  Deno.test(`a node whose index has failed leaves timers to its peers, ${mode}`, () => {
    const cluster = before(Throwing);
    cluster.command("appendAfter", 6000);
    cluster.restart(["A"]);
    assertEquals(troublesOf(cluster, "A"), ["index_failed"]);
    cluster.run(4000);
    assertEquals(readAt(cluster, "B", "count", "later"), 1);
  });

  const lossySteps = [
    each("cards", () => ({}), { drops: ["column"] }),
    walk("cards", ({ cards }, [id, { column: _, ...rest }]: [number, Card]) => cards!.set(id, rest)),
  ];
  for (const migration of lossySteps) {
    Deno.test(`a switch changes nothing if ${migration.kind} loses an indexed field, ${mode}`, () => {
      const cluster = before(boardWith({ migration }));
      const rows = cluster.node("A").state.store.rows.list;
      cluster.restart(NAMES);
      assert(troublesOf(cluster, "A").includes("switch_failed"));
      assertEquals(cluster.node("A").state.store.rows.list, rows);
    });
  }

  Deno.test(`a conversion that throws on an indexed item holds the switch until the repair, ${mode}`, async () => {
    const cluster = new MachineCluster(Euros, { nodeClass });
    cluster.command("put", [0, "ann", -100]);
    cluster.Machine = Cents;
    cluster.restart(["A"]);
    cluster.reboot(["B"]);
    for (let count = 0; count < 500; count++, cluster.run(10)) {
      assert(cluster.node("B").execution.health.status(null).troubles.some(stopsRollout));
    }
    await assertSeen(cluster, "C ready, status fails: index_failed,newer_file", "negative");
    assertEquals(cluster.logged("has halted"), []);
    cluster.repair("_machine/orders/#a0", '{"email":"ann","euros":1}');
    assert(cluster.runUntil(() => cluster.node("A").state.dataVersion!.version === 2));
    assertEquals(readAt(cluster, "A", "of", "ann"), [0]);
  });

  Deno.test(`an index function that loops halts only its index, until the item is repaired, ${mode}`, async () => {
    const cluster = withBadCard(new LoopingCluster(Board, { nodeClass }), onBadCard(() => spend(Infinity)));
    cluster.isArmed = true;
    cluster.restart(["A"]);
    cluster.isArmed = false;
    await assertSeen(cluster, ONE_FAILS, BAD_KEY, "run for more than 1000 ms");
    assertOnlyOneIndexFails(cluster, "A");
    await assertRepairHelps(cluster);
  });

  Deno.test(`a query is not blamed if an index function loops on an item just written by a peer, ${mode}`, () => {
    const Looping = onBadCard(() => spend(cluster.running === name ? Infinity : 0));
    const cluster: LoopingCluster = new LoopingCluster(Looping, { nodeClass });
    const [peer = "A"] = cluster.masters;
    const name = peer === "B" ? "C" : "B";
    cluster.propose(peer, '["move",[2,"bad"]]');
    assert(cluster.runUntil(() => cluster.node(name).state.store.rows.get(BAD_KEY) !== undefined));
    cluster.isArmed = true;
    const answers = cluster.get(name, { key: '["count","bad"]', local: true });
    cluster.run(5000);
    cluster.isArmed = false;
    assertStringIncludes(Object(answers[0]).reason, "cards.byColumn is behind");
    assertEquals(troublesOf(cluster, name), ["index_failed"]);
    assertEquals(callAt(cluster, peer, "query", "count", "bad").answer, 1);
  });

  Deno.test(`an index function that crashed the process skips that item until it is repaired, ${mode}`, async () => {
    const announced = new Set<string>();
    const fatal = new Set<string>();
    let running = "";
    let crashes = 0;
    const callGuard: CallGuard = {
      ...IDLE_GUARD,
      announce: (kind, calls) => calls.forEach((call) => announced.add(kind + call)),
      starts: (kind, call) => assert(announced.has(running = kind + call), `${call} was not announced`),
      refusalOf: (kind, call) => fatal.has(kind + call) ? REFUSALS.fatal() : null,
    };
    const cluster = before(onBadCard(() => (crashes++, fatal.add(running))));
    cluster.reboot(["A"], { callGuard });
    assert(cluster.runUntil(() => crashes > 0));
    cluster.restart(["A"], { callGuard });
    await assertSeen(cluster, ONE_FAILS, BAD_KEY, "ended the process");
    assertOnlyOneIndexFails(cluster, "A");
    await assertRepairHelps(cluster);
    assertEquals(crashes, 1);
  });

  Deno.test(`a live count learns what has changed while its index was halted on all nodes, ${mode}`, () => {
    let isFatal = false;
    const refusalOf = (_: string, call: string) => isFatal && call.includes("byColumn") ? REFUSALS.fatal() : null;
    const cluster = new MachineCluster(Board, { nodeClass }, { callGuard: { ...IDLE_GUARD, refusalOf } });
    cluster.command("fill", 5);
    cluster.run(100);
    const live = watch(cluster, "count", "todo");
    isFatal = true;
    cluster.command("move", [2, "bad"]);
    cluster.run(100);
    for (const name of NAMES) assertEquals(troublesOf(cluster, name), ["index_halted"]);
    isFatal = false;
    cluster.command("move", [2, "done"]);
    cluster.run(1500);
    assertEquals(live.values(), [5, 4]);
  });

  Deno.test(`an index that runs out of memory halts, frees its entries, and is retried, ${mode}`, async () => {
    const cluster = before(boardWith({ keyOf: (column) => taking(10)(column).padEnd(1000, "x") }));
    const indexBytes = () => cluster.node("A").execution.health.size.usage!.indexBytes ?? 0;
    let limit = 2000;
    cluster.restart(["A"], { hasMemoryForIndexes: () => indexBytes() < limit });
    await assertSeen(cluster, ONE_FAILS, "does not fit", "more memory");
    assertOnlyOneIndexFails(cluster, "A");
    assert(indexBytes() < 1000);
    assertNotEquals(callAt(cluster, "A", "command", "append", "todo").node, "A");
    limit = Infinity;
    cluster.run(90_000);
    await assertSeen(cluster, `${ALL_WELL}other_file`);
    assertEquals(readAt(cluster, "A", "count", "todo".padEnd(1000, "x")), 5);
  });

  Deno.test(`an index that has halted at the time limit is tried again after pauses that double, ${mode}`, () => {
    const triedAtMs = new Set<number>();
    const Stalling = onBadCard(() => spend(triedAtMs.add(cluster.nowMs).size <= 4 ? Infinity : 0));
    const cluster: LoopingCluster = withBadCard(new LoopingCluster(Board, { nodeClass }), Stalling);
    cluster.isArmed = true;
    cluster.restart(["A"]);
    for (const [tries, pauseMs] of [[2, 60_000], [4, 120_000]] as const) {
      assertEquals(triedAtMs.size, tries);
      assertEquals(troublesOf(cluster, "A"), ["index_failed"]);
      const lastMs = Math.max(...triedAtMs);
      assert(cluster.runUntil(() => triedAtMs.size > tries, 1.5 * pauseMs));
      assert(cluster.nowMs - lastMs >= pauseMs);
      cluster.run(5000);
    }
    assertEquals(troublesOf(cluster, "A"), []);
    assertEquals(readAt(cluster, "A", "count", "bad"), 1);
  });
}
