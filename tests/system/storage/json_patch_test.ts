import { applyPatch, diff } from "../../../src/system/storage/json_patch.ts";
import { assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";

sampledTest("a patch reproduces any edit of JSON data, including key order", (scale) => {
  const random = randomFrom(1);
  const pick = <T>(...items: T[]): T => items[Math.floor(random() * items.length)]!;
  const key = () => pick("a", "b", "1", "0", "__proto__", "constructor", "\n\ud800");
  const some = <T>(make: () => T) => Array.from({ length: pick(0, 0, 0, 1, 3) }, make);
  const leaf = () => pick<unknown>(null, 0, 1, key(), [], {}, [key(), 0]);
  const edit = (value: unknown): unknown => {
    if (random() < 0.3) return pick(value, value, value, leaf());
    if (Array.isArray(value)) {
      return [...value.flatMap((item) => pick([], [edit(item)], [leaf(), item])), ...some(leaf)];
    }
    if (typeof value !== "object" || value === null) return leaf();
    const kept = Object.entries(value).map(([name, item]) => [name, random() < 0.1 ? undefined : edit(item)]);
    return Object.fromEntries([...pick(kept, kept, kept.toReversed()), ...some(() => [key(), leaf()])]);
  };
  const copy = (value: unknown) => JSON.parse(JSON.stringify(value));
  for (let round = 0, before: unknown = {}; round < scale(1000, 10_000); round++) {
    const after = edit(before);
    const patch = diff(before, after);
    assertEquals(
      JSON.stringify(patch === null ? before : applyPatch(copy(before), JSON.parse(patch))),
      JSON.stringify(after),
    );
    before = after;
  }
});

Deno.test("a patch holds only the rows that were replaced, removed or appended, even if none is shared", () => {
  const rows = Array.from({ length: 1000 }, (_, index) => [`key${index}`, "old"]);
  const after = [...rows.with(900, ["key900", "new"]).toSpliced(500, 2).slice(1), ["other", "new"]];
  const expected = { 0: [1], 500: [2], 900: [1, ["key900", "new"]], 1000: [0, ["other", "new"]] };
  for (const before of [rows, structuredClone(rows)]) assertEquals(diff(before, after), JSON.stringify(expected));
});

Deno.test("the patch of a queue reproduces it, and holds no item that stays", () => {
  const items = Array.from({ length: 4 }, (_, index) => [`item${index}`]);
  const queues = [0, 1, 2, 3, 4].flatMap((from) => [0, 1, 2, 3, 4].map((to) => items.slice(from, to)));
  for (const before of queues) {
    for (const after of queues) {
      const patch = diff(before, after);
      assertEquals(patch === null ? before : applyPatch([...before], JSON.parse(patch)), after);
      assertEquals(patch === null, before.join() === after.join());
    }
  }
  assertEquals(diff(items.slice(0, 3), items.slice(1)), '{"0":[1],"3":[0,["item3"]]}');
});
