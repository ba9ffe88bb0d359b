import { LAYOUT_KEY, MACHINE_PREFIX } from "../../src/machine/machine_keys.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assertEquals } from "../assert.ts";

for (const [field, key] of [["header", MACHINE_PREFIX], ["layout", LAYOUT_KEY]] as const) {
  Deno.test(`the machine's cached ${field} follows a load, a write, a rollback, a replay and a transfer`, () => {
    const contents = new Contents();
    const cached = () => contents.machine[field];
    assertEquals(cached(), undefined);
    contents.load(100, (replay) => replay([[key, "loaded", 1]]));
    assertEquals(cached(), "loaded");
    contents.rows.set(key, [key, "provisional", 2]);
    assertEquals(cached(), "provisional");
    contents.rows.rollBack();
    assertEquals(cached(), "loaded");
    contents.replay([[key, null, 3, 0]]);
    assertEquals(cached(), undefined);
    const donor = new Contents();
    donor.replay([[key, "transferred", 4]]);
    contents.replay(donor.page("", Infinity)[0].rows);
    assertEquals(cached(), "transferred");
    contents.rows.load([]);
    assertEquals(cached(), undefined);
  });
}
