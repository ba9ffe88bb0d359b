// A command may catch the error of a write, and then commits whatever that has left behind.
import { collection, each, machine } from "../../src/machine/machine.ts";
import { LAYOUT_KEY } from "../../src/machine/machine_keys.ts";
import { Workspace } from "../../src/machine/run/workspace.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { MachineReplica } from "./machine_replica.ts";

const Shop = machine({
  name: "shop",
  versions: { 2: { data: each("prices", (euros: number) => 100 * euros), calls: {} } },
  collections: { prices: collection<string, number>().index("byPrice", (cents) => [cents]) },
  commands: {
    set: ({ prices }, [key, cents]: [string, number]) => prices.set(key, cents),
    delete: ({ prices }, key: string) => prices.delete(key),
  },
});

for (const call of [["set", ["milk", 2]], ["set", ["tea", 2]], ["delete", "tea"]]) {
  Deno.test(`${JSON.stringify(call)} writes neither an item nor a marker, if it exceeds the size limit at any point`, () => {
    const shop = new MachineReplica(new Shop()).migrate();
    shop.do("set", ["tea", 1]);
    const { program, store: { rows } } = shop;
    const { steps } = program.model;
    rows.put(LAYOUT_KEY, [LAYOUT_KEY, JSON.stringify({ indexes: {}, unfilled: [], steps }), 1]);
    const place = { instanceNumber: 9, position: 0, now: 0 };
    const command = { kind: "command", session: [0, "", 0], text: JSON.stringify(call) } as const;
    const run = (keys: Workspace) => program.command(keys, command, place);
    const unlimited = shop.workspace();
    run(unlimited);
    // A deleted item needs no marker.
    assertEquals(unlimited.writes.length, call[0] === "set" ? 2 : 1);
    for (let limit = unlimited.weight; limit > 0; limit -= 10) {
      const keys = shop.workspace(rows, true, limit);
      assertThrows(() => run(keys), Error, "touches more than");
      assertEquals(keys.writes, []);
    }
  });
}

Deno.test("an undone write leaves the earlier writes of its call, also in scans", () => {
  const { rows } = new Contents();
  rows.load([["a", "stored", 1], ["b", "stored", 1]]);
  const keys = new Workspace(rows, true);
  const values = () => keys.scan("", "z").map(([, value]) => value);
  keys.set("c", "earlier");
  const fail = () => {
    for (const key of ["a", "b", "c", "c", "d"]) keys.set(key, "undone");
    throw new RangeError(values().join());
  };
  assertThrows(() => keys.atomically(fail), RangeError, "undone");
  assertEquals(values(), ["stored", "stored", "earlier"]);
  assertEquals(keys.writes, [["c", "earlier"]]);
});
