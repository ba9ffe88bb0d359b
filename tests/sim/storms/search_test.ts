import { blockOf, Search } from "../../../src/sim/storms/search.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import { assert, assertEquals, assertNotEquals } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";

repeatedTest("Search gives the same result for a seed alone, in order or in reverse order", () => {
  const inOrder = new Search();
  const results = Array.from({ length: 25 }, (_, seed) => inOrder.run(seed));
  assertEquals(new Search().run(24), results[24]!);
  const backwards = new Search();
  assertEquals([24, 12, 3].map((seed) => backwards.run(seed)), [results[24]!, results[12]!, results[3]!]);
});

longTest("Search forks earlier storms of a block, which diverge only after the fork", () => {
  const search = new Search();
  const results = Array.from({ length: blockOf({}) }, (_, seed) => search.run(seed));
  const forked = results.find(({ genes }) => genes.forks.length > 0);
  assert(forked !== undefined, "no storm of the block was a fork");
  const { seed, forks } = forked.genes;
  const atEvent = forks.at(-1)!.atEvent;
  const child = eventsOf(seed, forks);
  const parent = eventsOf(seed, forks.slice(0, -1));
  assertEquals(child.slice(0, atEvent), parent.slice(0, atEvent));
  assertNotEquals(child.slice(atEvent), parent.slice(atEvent));
});

function eventsOf(seed: number, forks: Storm["genes"]["forks"]): string[] {
  const events: string[] = [];
  new Storm({ seed, forks }, {}, (event, atMs) => events.push(`${atMs} ${JSON.stringify(event)}`)).run();
  return events;
}
