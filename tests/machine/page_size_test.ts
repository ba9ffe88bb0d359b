import { Workspace } from "../../src/machine/run/workspace.ts";
import { MAX_CHANGE_BYTES, MAX_UPDATE_BYTES } from "../../src/store/limits.ts";
import { outputBytes } from "../../src/store/sizes.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assert } from "../assert.ts";

function fullPage(value: string, pageBytes: number) {
  const keys = new Workspace(new Contents().rows, true);
  keys.pageBytes = pageBytes;
  for (let id = 0; !keys.isPageFull(); id++) keys.set(`_machine/items/${id}`, JSON.stringify(value));
  return keys.writes;
}

Deno.test("a page of a migration leaves space for the largest item, whatever its characters", () => {
  for (const character of ["a", '"', "漢"]) {
    for (const length of [1, 100, 20_000, 61_000]) {
      const writes = fullPage(character.repeat(length), Infinity).slice(0, -1);
      assert(outputBytes({ writes }) < MAX_CHANGE_BYTES - MAX_UPDATE_BYTES, `${length} of ${character}`);
    }
  }
});

Deno.test("a migration page grows only as far as the bandwidth allows", () => {
  const [least, slow, fast] = [0, 30_000, 1_000_000].map((bytes) => fullPage("a".repeat(100), bytes).length);
  assert(slow === least, `${slow} items instead of ${least}`);
  assert(fast! > 2 * least!, `${fast} items`);
});
