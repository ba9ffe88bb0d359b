// During a conversion, the entry of an item can change although its row does not.
import { each } from "../../../src/machine/machine.ts";
import { LAYOUT_KEY } from "../../../src/machine/machine_keys.ts";
import { assertEquals } from "../../assert.ts";
import { MachineReplica } from "../machine_replica.ts";
import { Board, boardWith } from "./boards.ts";

const Converting = boardWith({ migration: each("cards", () => ({ column: "converted" })) });
const Keeping = boardWith({ migration: each("cards", (card) => card) });

/** Returns a node with five cards, of which a page has converted the first. */
function afterFirstPage(): MachineReplica {
  const old = new MachineReplica(new Board()).migrate();
  old.do("fill", 5);
  const replica = new MachineReplica(new Converting(), old.rows);
  replica.apply(replica.page(() => true));
  assertConverted(replica, 5);
  return replica;
}

function assertConverted(replica: MachineReplica, count: number): void {
  replica.indexes.finish();
  assertEquals(replica.ask(["count", "converted"]), count);
}

Deno.test("an index is updated if a restore changes only whether an item is marked as converted", () => {
  const replica = afterFirstPage();
  replica.do("move", [3, "todo"]);
  assertConverted(replica, 4);
  replica.apply([["_machine/.converted/cards/#a3", null]]);
  assertConverted(replica, 5);
});

Deno.test("an index is updated if another build's migration page writes no item, and if a restore undoes it", () => {
  const replica = afterFirstPage();
  const [, layout] = replica.store.rows.get(LAYOUT_KEY)!;
  for (const [endsAtOnce, converted] of [[true, 4], [false, 1]] as const) {
    replica.apply(new MachineReplica(new Keeping(), replica.rows).page(() => endsAtOnce));
    assertConverted(replica, converted);
    replica.apply([[LAYOUT_KEY, layout]]);
    assertConverted(replica, 5);
  }
});
