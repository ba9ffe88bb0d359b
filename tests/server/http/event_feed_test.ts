import { EventFeed } from "../../../src/server/http/event_feed.ts";
import { Monitoring } from "../../../src/server/http/monitoring.ts";
import { bootstrappedStates } from "../../../src/sim/world/bootstrap.ts";
import { assert, assertEquals } from "../../assert.ts";
import { until } from "../../support/until.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { fullAccess } from "./access.ts";
import { received, requestTo } from "./messages.ts";
import { pollsOf } from "./service.ts";
import { entryOf } from "../../support/operations.ts";

/** Reads and parses the next `count` events. */
async function take(reader: ReadableStreamDefaultReader<string>, count: number): Promise<Record<string, unknown>[]> {
  const objects: Record<string, unknown>[] = [];
  while (objects.length < count) {
    const { value } = await reader.read();
    assert(value !== undefined, "the stream has ended");
    if (value.startsWith("data: ")) objects.push(JSON.parse(value.slice("data: ".length)));
  }
  return objects;
}

Deno.test("an event stream starts with the state, relays events, and ends when the feed closes", async () => {
  const feed = new EventFeed("A");
  feed.extraFields = () => ({ master: "B" });
  assertEquals(feed.showsMessages, false);
  feed.event({ kind: "trouble", text: "before anybody reads" });
  const reader = feed.open({ instance_number: 3 }).getReader();
  assertEquals(feed.showsMessages, true);
  feed.sent("B", { type: "sync", instanceNumber: 3 });
  feed.event({ kind: "saved", state: bootstrappedStates(["A"]).get("A")!, saveMs: 0.25 });
  feed.event({
    kind: "chosen",
    instanceNumber: 4,
    entry: entryOf({ value: "x", session: [0, "s", 1] }),
    results: [],
  });
  const [first, sent, saved, chosen] = await take(reader, 4);
  assertEquals({ ...first, time: "" }, {
    time: "",
    node: "A",
    event: "state",
    master: "B",
    instance_number: 3,
    save_ms: null,
  });
  assertEquals({ ...sent, time: "" }, {
    time: "",
    node: "A",
    event: "sent",
    to: "B",
    message: { type: "sync", instanceNumber: 3 },
  });
  assertEquals([saved?.event, saved?.node_instance_number, saved?.save_ms, saved?.master], ["state", 1, 0.25, "B"]);
  assertEquals([chosen?.event, chosen?.text], ["chosen", "x"]);
  feed.close();
  assertEquals((await reader.read()).done, true);
  assertEquals(feed.showsMessages, false);
});

Deno.test("a slow event reader gets a count of missed events and does not affect other readers", async () => {
  const feed = new EventFeed("A");
  const slow = feed.open({}).getReader();
  const fast = feed.open({}).getReader();
  await take(fast, 1);
  const events = 5000;
  for (let number = 0; number < events; number++) {
    feed.event({ kind: "trouble", text: String(number) });
    assertEquals((await take(fast, 1))[0]?.text, String(number));
  }
  await take(slow, 10);
  feed.event({ kind: "trouble", text: "last" });
  const received: Record<string, unknown>[] = [];
  while (received.at(-1)?.text !== "last") received.push(...await take(slow, 1));
  const missed = received.at(-2);
  assertEquals(missed?.event, "missed");
  const seen = received.filter(({ event }) => event === "trouble").length - 1 + 9;
  assertEquals(Number(missed?.count) + seen, events);
  feed.close();
});

Deno.test("/events admits 16 readers and frees a slot when one disconnects", async () => {
  const feed = new EventFeed("A");
  const node = new VirtualCluster().node("A");
  const store = pollsOf(node);
  const monitoring = new Monitoring({ name: "A", feed, observed: { node } as never }, store.client, store.shares, null);
  const open = () => received(monitoring.events(fullAccess(store), requestTo("http://localhost/events")));
  const readers = Array.from({ length: 17 }, open);
  assertEquals(readers.map(({ status }) => status), [...Array(16).fill(200), 503]);
  await readers[0]!.body!.cancel();
  await until("another reader is admitted", () => open().ok);
  assertEquals(open().status, 503);
  feed.close();
});
