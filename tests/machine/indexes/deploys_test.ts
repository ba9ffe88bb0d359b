// Indexes across restarts and deploys, on virtual time.
import { each, walk } from "../../../src/machine/machine.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { assert, assertEquals, assertNotEquals, assertThrows } from "../../assert.ts";
import { commitsIn } from "../commits.ts";
import { MachineCluster, MODES, NAMES, spend } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { Board, boardWith, callAt, type Card, readAt, taking, troublesOf } from "./boards.ts";

const SMALL_PAGES = { sizes: { ...DEFAULT_SIZES, pageWrites: 4 } };
const Unindexed = boardWith({ keyOf: null });

/** Restarts each node once the one before is ready. Meanwhile it calls all ready nodes, and checks their answers. */
function rollUnderLoad(cluster: MachineCluster, Machine: MachineCluster["Machine"], names = NAMES): void {
  cluster.Machine = Machine;
  let count = callAt(cluster, "A", "query", "count", "new").answer as number;
  for (const name of names) {
    cluster.reboot([name], SMALL_PAGES);
    for (let round = 0, isReady = false; !isReady; round++, cluster.run(200)) {
      assert(round < 100, `${name} does not get ready: ${troublesOf(cluster, name)}`);
      isReady = troublesOf(cluster, name).length === 0;
      for (const to of NAMES.filter((other) => isReady || other !== name)) {
        assertEquals(callAt(cluster, to, "command", "append", "new").answer, ++count);
        assertEquals(callAt(cluster, to, "query", "count", "new").answer, count);
      }
    }
  }
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const filled = (count: number, Machine = Board) => {
    const cluster = new MachineCluster(Machine, { nodeClass });
    cluster.command("fill", count);
    // A node that restarts before it has saved the cards has nothing to index.
    cluster.run(2000);
    return cluster;
  };

  Deno.test(`an index is added and removed without a version or a failed call, ${mode}`, async () => {
    const cluster = filled(20, Unindexed);
    rollUnderLoad(cluster, boardWith({ keyOf: taking(10) }));
    assertEquals(cluster.everywhere("count", "todo"), 20);
    rollUnderLoad(cluster, Unindexed);
    await assertSeen(cluster, "ABC ready, nothing fails: ", "board, version 1");
  });

  Deno.test(`an index function is changed on a majority and rolled back with no failed call, ${mode}`, () => {
    const cluster = filled(20);
    rollUnderLoad(cluster, boardWith({ keyOf: (column) => taking(10)(column).replace("todo", "open") }), ["C", "A"]);
    assertEquals(readAt(cluster, "A", "count", "open"), 20);
    assertEquals(readAt(cluster, "B", "count", "open"), 0);
    assertEquals(callAt(cluster, "B", "query", "count", "open").answer, 20);
    cluster.command("move", [20, "todo"]);
    rollUnderLoad(cluster, Board, ["A", "C"]);
    assertEquals(cluster.everywhere("count", "todo"), 21);
  });

  Deno.test(`a node that computes an index is unready, and passes calls on, ${mode}`, async () => {
    const cluster = filled(400);
    const [name = "A"] = cluster.masters;
    cluster.Machine = boardWith({ keyOf: taking(20) });
    cluster.restart([name]);
    await assertSeen(cluster, `${"ABC".replace(name, "")} ready, status fails: index_building,other_file`);
    assertThrows(() => readAt(cluster, name, "count", "todo"), Error, "is being filled");
    // Indexing has passed the first card, and not reached the last.
    for (const id of [0, 399]) assertNotEquals(callAt(cluster, name, "command", "move", [id, "done"]).node, name);
    assertEquals(callAt(cluster, name, "query", "count", "todo").answer, 398);
    assertEquals(troublesOf(cluster, name), ["index_building"]);
    assert(cluster.runUntil(() => troublesOf(cluster, name).length === 0));
    assertEquals(readAt(cluster, name, "count", "todo"), 398);
  });

  Deno.test(`no call fails while an each() migration renames an indexed field, ${mode}`, () => {
    const cluster = filled(40);
    const migration = each("cards", ({ column }: Card) => (spend(5), { lane: column }));
    let answersDuringConversion = 0;
    cluster.answered = ({ node, result }) => {
      if (result === "value" && cluster.node(node).state.dataVersion!.layout.steps.length > 0) {
        answersDuringConversion++;
      }
    };
    rollUnderLoad(cluster, boardWith({ field: "lane", migration }));
    assert(answersDuringConversion > 0);
    assertEquals(cluster.everywhere("count", "todo"), 40);
  });

  Deno.test(`an index answers as soon as a walk() migration has added its field to the items, ${mode}`, async () => {
    const cluster = filled(20);
    const migration = walk<Card>("cards", ({ cards }, [id, { column }]) => cards!.set(id, { lane: column }));
    cluster.Machine = boardWith({ field: "lane", migration });
    cluster.restart(["A"], SMALL_PAGES);
    await assertSeen(cluster, "ABC ready, nothing fails: newer_file");
    cluster.reboot(["B"], SMALL_PAGES);
    const { state } = cluster.node("A");
    assert(cluster.runUntil(() => state.dataVersion!.blocker?.kind === "closed"));
    assert(cluster.runUntil(() => state.dataVersion!.blocker === null));
    assertEquals(state.indexes!.outage, null);
    assertEquals(readAt(cluster, "A", "count", "todo"), 20);
    assertEquals(cluster.logged("the index"), []);
  });

  Deno.test(`a timer that is due while all nodes are indexing runs once, right afterwards, ${mode}`, () => {
    const cluster = filled(200);
    cluster.command("appendAfter", 1000);
    cluster.Machine = boardWith({ keyOf: taking(30) });
    cluster.restart(NAMES);
    assertEquals(readAt(cluster, "A", "size"), 200);
    assert(cluster.runUntil(() => NAMES.every((name) => troublesOf(cluster, name).length === 0)));
    assert(cluster.runUntil(() => readAt(cluster, "A", "size") === 201, 500));
    assertEquals(cluster.everywhere("count", "later"), 1);
    assertEquals(
      [...cluster.chain.values()].flatMap(commitsIn).filter(({ failure }) => failure),
      [],
    );
  });

  Deno.test(`a node that has lost its disk indexes the items that it receives, ${mode}`, () => {
    const cluster = filled(20);
    cluster.wipe("B");
    cluster.command("move", [3, "done"]);
    cluster.restart(["B"], { join: true });
    assertEquals(cluster.everywhere("count", "todo"), 19);
  });
}

Deno.test("all nodes stay ready while they compute the indexes of a restored machine", async () => {
  let indexingMs = 0;
  const cluster = new MachineCluster(boardWith({ keyOf: (column) => taking(indexingMs)(column) }));
  cluster.command("fill", 200);
  cluster.run(2000);
  indexingMs = 40;
  for (const value of ["restoring 0123abcd 1", '{"name":"board","version":1}']) {
    const steps = [{ op: "set", key: "_machine/", value }] as const;
    assertEquals(cluster.write({ value: null, steps, restores: true }).outcome, "chosen");
    cluster.run(200);
  }
  await assertSeen(cluster, "ABC ready, status fails: restoring", "building its indexes");
  cluster.run(30_000);
  await assertSeen(cluster, "ABC ready, nothing fails: ");
  assertEquals(cluster.everywhere("count", "todo"), 200);
});
