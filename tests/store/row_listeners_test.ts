import { Contents } from "../../src/store/rows/contents.ts";
import { assertEquals } from "../assert.ts";

// A machine's version is cached, and depends on this.
Deno.test("a listener learns of a load, a write, a rollback, a replay and a transfer", () => {
  const contents = new Contents();
  let isStale = false;
  let cached: string | undefined;
  contents.rowListeners.add(([key]) => isStale ||= key === "k");
  const read = () => {
    if (isStale) cached = contents.rows.get("k")?.[1];
    isStale = false;
    return cached;
  };
  contents.rows.load([["k", "loaded", 1]]);
  assertEquals(read(), "loaded");
  contents.rows.set("k", ["k", "provisional", 2]);
  assertEquals(read(), "provisional");
  contents.rows.rollBack();
  assertEquals(read(), "loaded");
  contents.replay([["k", null, 3, 0]]);
  assertEquals(read(), undefined);
  const donor = new Contents();
  donor.replay([["k", "transferred", 4]]);
  contents.replay(donor.page("", Infinity)[0].rows);
  assertEquals(read(), "transferred");
  contents.rows.load([]);
  assertEquals(read(), undefined);
});
