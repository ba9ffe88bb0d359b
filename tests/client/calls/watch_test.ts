import { type PaxosClient, type WatchEvent, WatchRefusedError } from "../../../src/client/client.ts";
import { assertEquals, assertRejects } from "../../assert.ts";
import { REFUSED, type Script, silent, VirtualNetwork } from "../virtual.ts";

const update = (instanceNumber: number, value: string): WatchEvent => ({ kind: "update", instanceNumber, value });

/** A fake node whose history has these values from instance `first` on. It responds only if there are updates. */
function chain(first: number, ...values: string[]): Script {
  const end = first + values.length;
  return (request) => {
    if (request.operation !== "watch" || (request.from ?? -1) >= end) return null;
    const from = Math.max(request.from ?? end, first);
    const updates = values.slice(from - first).map((value, index): [number, string] => [from + index, value]);
    return { result: "updates", from, next: end, updates };
  };
}

/** Collects the first `count` events of a watch. */
async function take(watched: ReturnType<PaxosClient["watch"]>, count: number): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  for await (const event of watched) if (events.push(event) === count) break;
  return events;
}

Deno.test("watch yields past and new updates once and in order", async () => {
  using network = new VirtualNetwork({ A: chain(3, "a", "b") });
  const watched = (await network.client()).watch({ from: 3 });
  assertEquals((await network.run(watched.next())).value, update(3, "a"));
  assertEquals((await network.run(watched.next())).value, update(4, "b"));
  const next = watched.next();
  network.nodes.A = chain(3, "a", "b", "c");
  assertEquals((await network.run(next)).value, update(5, "c"));
});

Deno.test("watch without from starts at the node's current instance", async () => {
  using network = new VirtualNetwork({ A: chain(0, "old") });
  const next = (await network.client()).watch().next();
  await network.run(Promise.resolve());
  network.nodes.A = chain(0, "old", "new", "newer");
  assertEquals((await network.run(next)).value, update(1, "new"));
});

Deno.test("watch reports a gap only if no contacted node has the missing history", async () => {
  using network = new VirtualNetwork({ A: chain(7, "h"), B: chain(6, "g", "h") });
  const client = await network.client();
  assertEquals(await network.run(take(client.watch({ from: 6 }), 2)), [update(6, "g"), update(7, "h")]);
  assertEquals(await network.run(take(client.watch({ node: "A", from: 2 }), 2)), [
    { kind: "gap", from: 2, to: 6 },
    update(7, "h"),
  ]);
});

Deno.test("watch ends on abort or close, and throws if every node refuses", async () => {
  using network = new VirtualNetwork({ A: silent });
  const client = await network.client();
  const end = new AbortController();
  const aborted = client.watch({ from: 0, signal: end.signal }).next();
  await network.run(Promise.resolve());
  end.abort();
  assertEquals(await network.run(aborted), { done: true, value: undefined });
  network.nodes.A = () => REFUSED;
  const message = "The value cannot be watched: busy.";
  await assertRejects(() => network.run(client.watch().next()), WatchRefusedError, message);
  network.nodes.A = silent;
  const closed = client.watch().next();
  await network.run(Promise.resolve());
  client.close();
  assertEquals(await network.run(closed), { done: true, value: undefined });
});

Deno.test("a watch outlasts one node's refusal while the others wait for a change", async () => {
  const later = chain(3, "a");
  using network: VirtualNetwork = new VirtualNetwork({
    A: () => ({ result: "refused", reason: "too many watchers", cause: "busy" }),
    B: (request) => network.nowMs > 100_000 ? later(request) : null,
  });
  assertEquals(await network.run(take((await network.client()).watch({ from: 3 }), 1)), [update(3, "a")]);
});
