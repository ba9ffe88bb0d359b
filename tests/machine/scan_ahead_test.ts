import { Random } from "../../src/machine/define/random.ts";
import { Workspace } from "../../src/machine/run/workspace.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assert, assertEquals } from "../assert.ts";

Deno.test("scanAhead returns the start of what scan does, with at most one long item", () => {
  let longest = 0;
  for (let seed = 1; seed <= 100; seed++) {
    const random = new Random(seed);
    const keyOf = (number: number) => `k${100 + number}`;
    const value = () => random.chance(0.05) ? "x".repeat(2000) : String(random.unit());
    const { rows } = new Contents();
    rows.load(Array.from({ length: 60 }, (_, index) => [keyOf(2 * index), value(), 0]));
    const keys = new Workspace(rows, true);
    for (let step = 0; step < 10; step++) {
      keys.set(keyOf(random.below(12 * (step + 1))), random.chance(0.3) ? null : value());
      const start = keyOf(random.below(120));
      const end = keyOf(110);
      const ahead = keys.scanAhead(start, end);
      assertEquals(ahead, keys.scan(start, end, Math.max(ahead.length, 1)), `seed ${seed}`);
      assert(ahead.slice(1).every(([, text]) => text.length <= 1000), `seed ${seed}`);
      longest = Math.max(longest, ahead.length);
    }
  }
  assertEquals(longest, 32);
});
