// From the stored indexes of protocol version 6 to derived ones.
import { each } from "../../../src/machine/machine.ts";
import { ALL_KEYS } from "../../../src/node/machine/indexes/derived/all_keys.ts";
import { type Keys, programOf } from "../../../src/node/machine/replicated/program.ts";
import { DEFAULT_SIZES } from "../../../src/node/replica/sizes.ts";
import { DATA_VERSION } from "../../../src/node/apply/chain_state.ts";
import { assert, assertEquals } from "../../assert.ts";
import { RowReadingReplica } from "../keyed_replica.ts";
import { MachineCluster, MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { Board, boardWith, callAt, type Card, readAt, taking, troublesOf } from "./boards.ts";

/** Imitates a file that bundles the library of 0.7: it gives the node no index functions, and uses only the rows. */
function withOldLibrary() {
  const machine = new Board();
  const program = programOf(machine)!;
  Reflect.deleteProperty(program, "indexes");
  for (const name of ["command", "query", "migrate", "repair"] as const) {
    const method = program[name]!;
    program[name] = (keys: Keys, ...rest: unknown[]) => {
      const open = keys.openIndex!.bind(keys);
      keys.openIndex = (index) => index === ALL_KEYS ? open(index) : "failed";
      return Reflect.apply(method, program, [Object.assign(keys, { derivesIndexes: false }), ...rest]);
    };
  }
  return machine;
}

const OLD_NODE = { newestVersion: 6, createMachine: withOldLibrary };

const indexRowsOf = (
  cluster: MachineCluster,
  name: string,
) => [...cluster.node(name).state.store!.keys("_machine/.index")];

/** Writes through each node, and then reads the rows as a node of 0.7 would. */
function assertRowsAreKept(cluster: MachineCluster, Machine = Board): void {
  const column = `at ${cluster.nowMs}`;
  for (const [id, name] of NAMES.entries()) callAt(cluster, name, "command", "move", [id, column]);
  cluster.run(200);
  const { state } = cluster.node("A");
  assert(state[DATA_VERSION]!.storesIndexes);
  const reader = new RowReadingReplica(new Machine(), state.store!.rows.list);
  assertEquals(reader.ask(["count", column]), 3);
  // Each card has two entries and a record of them.
  assertEquals(indexRowsOf(cluster, "A").length, 3 * Number(reader.ask(["size"])));
  for (const name of NAMES) assertEquals(callAt(cluster, name, "query", "count", column).answer, 3);
}

async function assertRowsAreGone(cluster: MachineCluster): Promise<void> {
  assertEquals(callAt(cluster, "A", "command", "append", "new").answer, 1);
  assertEquals(cluster.everywhere("count", "new"), 1);
  for (const name of NAMES) assertEquals(indexRowsOf(cluster, name), []);
  await assertSeen(cluster, "ABC ready, nothing fails: ");
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const oldCluster = (count = 10) => {
    const cluster = new MachineCluster(Board, { nodeClass, sizes: { ...DEFAULT_SIZES, pageWrites: count } }, OLD_NODE);
    cluster.command("fill", count);
    // A node that restarts before it has saved the cards has nothing to build.
    cluster.run(2000);
    return cluster;
  };

  Deno.test(`index rows stay right during a rolling upgrade and its rollback, and then go, ${mode}`, async () => {
    const cluster = oldCluster();
    for (const [name, options] of [["A", {}], ["C", {}], ["A", OLD_NODE], ["B", {}]] as const) {
      cluster.restart([name], options);
      assertRowsAreKept(cluster);
    }
    cluster.reboot(["A"]);
    const rowCounts = new Set<number>();
    cluster.runUntil(() => {
      assertEquals(readAt(cluster, "B", "count", "todo"), 7);
      return rowCounts.add(indexRowsOf(cluster, "B").length).has(0);
    });
    assert(rowCounts.size > 2, "the rows were not deleted in pages");
    await assertRowsAreGone(cluster);
  });

  Deno.test(`an upgrade may bring a new version of the machine, which refills the index rows, ${mode}`, async () => {
    const cluster = oldCluster();
    const Renamed = boardWith({ field: "lane", migration: each("cards", ({ column }: Card) => ({ lane: column })) });
    cluster.Machine = Renamed;
    cluster.restart(["A"]);
    assertRowsAreKept(cluster);
    cluster.restart(["B"]);
    assertEquals(cluster.node("C").state[DATA_VERSION]!.version, 2);
    assertRowsAreKept(cluster, Renamed);
    cluster.restart(["C"]);
    await assertRowsAreGone(cluster);
    assertEquals(cluster.everywhere("count", "todo"), 7);
  });

  Deno.test(`index rows stay while a member has the old library, which is refused afterwards, ${mode}`, async () => {
    const cluster = oldCluster();
    cluster.restart(["C"], { createMachine: withOldLibrary });
    cluster.restart(["A", "B"]);
    assert(cluster.node("A").state.rules.derivesIndexes);
    assertRowsAreKept(cluster);
    // Nodes that have never heard the member must wait for it too.
    cluster.crash("C");
    cluster.restart(["A", "B"]);
    assert(cluster.node("A").state[DATA_VERSION]!.storesIndexes);
    cluster.restart(["C"]);
    await assertRowsAreGone(cluster);
    cluster.restart(["C"], { createMachine: withOldLibrary });
    assertEquals(troublesOf(cluster, "C"), ["migration_mistake"]);
    assertEquals(callAt(cluster, "C", "query", "count", "todo").answer, 7);
  });

  Deno.test(`index rows stay while a member lacks the memory for its own indexes, and it reads them, ${mode}`, async () => {
    const cluster = oldCluster();
    cluster.restart(["C"], { hasRoomForIndexes: () => false });
    cluster.restart(["A", "B"]);
    assert(cluster.node("A").state.rules.derivesIndexes);
    assertRowsAreKept(cluster);
    assertEquals(readAt(cluster, "C", "count", "todo"), 7);
    await assertSeen(cluster, "ABC ready, status fails: index_halted", "more memory");
    cluster.restart(["C"]);
    await assertRowsAreGone(cluster);
  });

  Deno.test(`index rows stay until the last member has built its indexes, ${mode}`, async () => {
    const cluster = oldCluster(200);
    cluster.restart(["A", "B"]);
    cluster.Machine = boardWith({ keyOf: taking(40) });
    cluster.restart(["C"]);
    assert(cluster.node("A").state.rules.derivesIndexes);
    assertRowsAreKept(cluster);
    assertEquals(troublesOf(cluster, "C"), ["index_building"]);
    cluster.run(5000);
    await assertRowsAreGone(cluster);
  });
}
