import { Random } from "../../src/machine/define/random.ts";
import { Overlay } from "../../src/machine/run/commands/overlay.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { assertEquals } from "../assert.ts";

Deno.test("an overlay reads like the table with its writes applied", () => {
  const random = new Random(2);
  const key = () => String(random.below(30));
  for (let round = 0; round < 300; round++) {
    const base = new Contents().rows;
    const expected = new Contents().rows;
    for (let count = random.below(20); count > 0; count--) {
      const row = [key(), "old", 1] as const;
      for (const table of [base, expected]) table.put(row[0], row);
    }
    const overlay = new Overlay(base);
    for (let count = random.below(20); count > 0; count--) {
      const name = key();
      const value = random.chance(0.5) ? null : "new";
      overlay.add([[name, value]]);
      expected.put(name, value === null ? undefined : [name, value, 1]);
    }
    const start = key();
    const pairs = (rows: Iterable<readonly unknown[]>) => Array.from(rows, (row) => row.slice(0, 2));
    assertEquals(pairs(overlay.from(start)), pairs(expected.from(start)));
    assertEquals(overlay.get(start)?.[1], expected.get(start)?.[1]);
  }
});
