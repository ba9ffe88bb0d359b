import { withoutIndexRows } from "../../src/backup/machine_header.ts";
import { assertEquals } from "../assert.ts";

const LAYOUT = "_machine/.layout";

function loaded(values: Record<string, string>): Record<string, string> {
  const items = Object.entries(values).map(([key, value]) => ({ key, value }));
  const kept = withoutIndexRows({ count: items.length, items: () => items });
  assertEquals(kept.count, [...kept.items()].length);
  return Object.fromEntries(Array.from(kept.items(), ({ key, value }) => [key, value]));
}

Deno.test("withoutIndexRows drops index rows and the steps that fill them, and keeps other steps", () => {
  const conversion = { id: "2 1/1 each orders", version: 2, kind: "each", target: "orders" };
  const filling = { id: "index orders", version: 2, kind: "index", target: "orders" };
  const { [LAYOUT]: layout, ...others } = loaded({
    "_machine/.index/orders/byEmail/zoe!#a1!": "#a1",
    "_machine/.indexed/orders/#a1": "byEmail/zoe!#a1!",
    [LAYOUT]: JSON.stringify({ indexes: { "orders.byEmail": 0 }, unfilled: [], steps: [conversion, filling] }),
    "_machine/orders/#a1": "{}",
  });
  assertEquals(others, { "_machine/orders/#a1": "{}" });
  assertEquals(JSON.parse(layout!).steps, [conversion]);
});

Deno.test("withoutIndexRows leaves a layout unchanged if it has no indexes or is damaged", () => {
  for (const text of ['{"indexes":{},"unfilled":[],"steps":[],"deploy":{}}', "{", "null", '{"indexes":{"a":0}}']) {
    assertEquals(loaded({ [LAYOUT]: text }), { [LAYOUT]: text });
  }
});
