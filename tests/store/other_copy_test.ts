// A query string makes Deno load a module a second time.
import { MISSING } from "../../src/store/snapshot.ts?copy";
import { Contents } from "../../src/store/rows/contents.ts?copy";
import { assertEquals } from "../assert.ts";
import { Replica } from "./replica.ts";
import { entryOf } from "../support/operations.ts";

Deno.test("a node restores the keys that a host with another copy of the library has loaded", () => {
  const { state } = new Replica();
  state.apply(entryOf({ key: "k", value: "v", session: [0, "s", 1] }), 2);
  const loaded = new Contents();
  loaded.rows.load(state.contents.rows.list);
  const summary = { ...state.summary(), [MISSING]: loaded };
  const restarted = new Replica().state;
  restarted.restore(summary);
  assertEquals(restarted.store.read("k"), "v");
});
