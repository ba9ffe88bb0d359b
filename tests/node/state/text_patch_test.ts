import { Random } from "../../../src/machine/random.ts";
import { jsonBytes } from "../../../src/node/state/limits.ts";
import { applyPatch, patchBetween } from "../../../src/node/state/text_patch.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";

sampledTest(
  "a patch restores the new text after random edits, also through JSON and within surrogate pairs",
  (scale) => {
    const random = new Random(1);
    for (let round = 0; round < scale(300, 2000); round++) {
      const alphabet = random.pick([["a"], ["a", "b"], ["\u{1f600}", "\u{1f601}"], [...'0123456789"\\']]);
      const textOf = (max: number) => Array.from({ length: random.below(max) }, () => random.pick(alphabet)).join("");
      const old = textOf(random.pick([3, 60, 6000]));
      let text = old;
      for (let edits = random.below(random.pick([4, 80])); edits > 0; edits--) {
        const at = random.below(text.length + 1);
        text = text.slice(0, at) + textOf(30) + text.slice(at + random.below(30));
      }
      const patch = patchBetween(old, text);
      assertEquals(applyPatch(old, JSON.parse(JSON.stringify(patch))), text);
      assert(jsonBytes(patch) < jsonBytes(text) + 1000);
    }
  },
);

Deno.test("a patch for distant changes of a large object is small", () => {
  const items = Array.from({ length: 5000 }, (_, id) => ({ id, state: "open", owner: null as string | null }));
  const old = JSON.stringify({ next: 999, items });
  items[2500]!.owner = "ann";
  items.splice(100, 1);
  items.push({ id: 5000, state: "open", owner: null });
  const patch = patchBetween(old, JSON.stringify({ next: 1000, items }));
  assert(jsonBytes(patch) < 600, JSON.stringify(patch).slice(0, 1000));
});
