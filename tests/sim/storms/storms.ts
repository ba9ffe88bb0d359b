import { Search } from "../../../src/sim/storms/search.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { assertEquals } from "../../assert.ts";

/** Asserts that `seeds` consecutive storms have no violation. Returns their total number of events. */
export function assertStormsPass(subject: Subject, seeds: number, first = 0): number {
  const search = new Search(subject);
  let events = 0;
  for (let seed = first; seed < first + seeds; seed++) {
    const result = search.run(seed);
    assertEquals(result.violation, null, `seed ${seed}`);
    events += result.events;
  }
  return events;
}
