import { Search } from "../../../src/sim/storms/search.ts";
import type { Genes } from "../../../src/sim/storms/subject.ts";
import { traceStorm } from "../../../src/sim/report/trace.ts";
import { assert, assertEquals, assertNotEquals } from "../../assert.ts";
import { longTest, scaledTest } from "../../permissions.ts";

interface Line {
  readonly event?: number;
  readonly at_ms?: number;
  readonly kind?: string;
  readonly datagram?: { readonly type: string; readonly text: string; readonly sent_at: number };
  readonly nodes?: Readonly<Record<string, unknown>>;
}

function traceOf(genes: Genes): string[] {
  const lines: string[] = [];
  traceStorm(genes, {}, { seed: genes.seed, bug: null }, (line) => lines.push(line));
  return lines;
}

scaledTest("traces are byte-identical for the same seed and differ between seeds", (scale) => {
  const seen = new Set<string>();
  const seeds = scale([0, 1], [0, 1, 2, 3, 12345, 2 ** 40]);
  for (const seed of seeds) {
    const trace = traceOf({ seed, forks: [] }).join("\n");
    assertEquals(traceOf({ seed, forks: [] }).join("\n"), trace);
    seen.add(trace);
  }
  assertEquals(seen.size, seeds.length);
});

Deno.test("a forked storm's trace matches its parent's up to the fork, then diverges", () => {
  const parent = traceOf({ seed: 5, forks: [] });
  const forks = [{ atEvent: 300, seed: 99 }];
  const child = traceOf({ seed: 5, forks });
  assertEquals(child.slice(1, 301), parent.slice(1, 301));
  assertNotEquals(child.slice(301, 601), parent.slice(301, 601));
  assertEquals(traceOf({ seed: 5, forks }), child);
});

longTest("the storm of a seed does not depend on which seeds were run before it", () => {
  const inOrder = new Search();
  const results = Array.from({ length: 16 }, (_, seed) => inOrder.run(seed));
  assert(results.some(({ genes }) => genes.forks.length > 0), "no storm was forked");
  const outOfOrder = new Search();
  for (const seed of [52, 15, 3, 12]) {
    const result = outOfOrder.run(seed);
    assertEquals(result, results[seed] ?? new Search().run(seed));
  }
});

Deno.test("a trace consists of a header, one line per event and a verdict", () => {
  const trace = traceOf({ seed: 4, forks: [] }).map((line) => JSON.parse(line));
  const head = trace[0];
  const verdict = trace.at(-1);
  const events: Line[] = trace.slice(1, -1);
  assertEquals(Object.keys(head), ["trace", "seed", "bug", "chance", "founded", "nodes"]);
  assertEquals([verdict.verdict, verdict.message, verdict.events], ["ok", null, events.length]);
  let last = 0;
  for (const [index, { event, at_ms: atMs, datagram }] of events.entries()) {
    assertEquals(event, index + 1);
    assert(atMs! >= last, `event ${event} goes back in time`);
    last = atMs!;
    if (datagram !== undefined) assert(datagram.sent_at < event! && datagram.text.startsWith("{"), datagram.text);
  }
  assert(events.some(({ kind, nodes }) => kind === "crash" && Object.values(nodes!).includes(null)));
  assert(events.some(({ kind }) => kind === "call"));
});
