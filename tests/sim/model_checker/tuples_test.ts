import { Rows, Tuples } from "../../../src/sim/model_checker/tuples.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

longTest("Tuples deduplicates rows and keeps their indexes as it grows", () => {
  const random = new Random(7);
  const indexes = new Map<string, number>();
  const tuples = new Tuples(3);
  for (let i = 0; i < 200_000; i++) {
    // A small range produces many duplicates and many tuples that differ in only one column.
    const tuple = Uint32Array.from({ length: 3 }, () => random.below(60));
    const known = indexes.get(tuple.join());
    assertEquals(tuples.intern(tuple), known ?? indexes.size);
    assertEquals(tuples.added, known === undefined);
    indexes.set(tuple.join(), known ?? indexes.size);
  }
  assertEquals(tuples.size, indexes.size);
  assert(tuples.size > 100_000);
  const read = new Uint32Array(3);
  for (const [text, index] of indexes) {
    tuples.read(index, read);
    assertEquals(read.join(), text);
  }
});

Deno.test("Rows stores values up to 2^32 - 1 across a chunk boundary", () => {
  const rows = new Rows(2);
  for (let i = 0; i < 70_000; i++) assertEquals(rows.append([i, 2 ** 32 - 1 - i]), i);
  assertEquals([rows.size, rows.at(65_536, 0), rows.at(65_535, 1)], [70_000, 65_536, 2 ** 32 - 1 - 65_535]);
  assert(rows.bytes >= 70_000 * 8);
});
