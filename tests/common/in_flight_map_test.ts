import { InFlightMap } from "../../src/common/in_flight_map.ts";
import { assertEquals } from "../assert.ts";

Deno.test("an in-flight map keeps its order, and skips deleted entries, while it moves to new tables", () => {
  const map = new InFlightMap<number, number>();
  for (let key = 0; key < 1000; key++) map.set(key, key);
  const seen = [];
  for (const key of map.values()) {
    seen.push(key);
    if (key % 100 !== 0) map.delete(key);
    map.delete(key + 1);
  }
  assertEquals(seen, Array.from({ length: 500 }, (_, index) => 2 * index));
  assertEquals([...map.values()], seen.filter((key) => key % 100 === 0));
  assertEquals([map.size, map.get(100), map.delete(1)], [10, 100, false]);
});
