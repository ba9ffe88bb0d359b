// The data of older kinds of machine, and of earlier releases, serves with a port to `machine`.
import { CallError } from "../../../../src/client/client.ts";
import { runNode } from "../../../../src/embed/run_node.ts";
import { action, collection, each, machine, Refusal } from "../../../../src/machine/machine.ts";
import { temporaryDirectory } from "../../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { install, majoritiesOf, sourceOf } from "./recorded.ts";

/** Returns a state directory for `runNode` with the converted recording. */
function converted(recording: string): Disposable & { path: string } {
  const directory = temporaryDirectory("paxos-test-");
  using source = sourceOf(majoritiesOf(recording)[0]!);
  install(source, directory.path, "embedded", "127.0.0.1:1");
  return directory;
}

const WITH_COLLECTIONS = {
  "0.6.0/collections_killed": 1,
  "0.7.0/indexes_killed": 1,
  "0.9.0/every_node": 1,
  "0.9.0/previous_killed": 2,
};

for (const [recording, version] of Object.entries(WITH_COLLECTIONS)) {
  systemTest(`the collections of ${recording} serve commands and an index after a port`, async () => {
    const Tally = machine({
      name: "tally",
      versions: version === 1 ? {} : { 2: { calls: {} } },
      collections: { counts: collection<string, number>().index("byCount", (count) => [count]) },
      commands: { add: ({ counts }, word: string) => counts.set(word, (counts.get(word) ?? 0) + 1) },
      queries: { ranking: ({ counts }) => counts.byCount.scan({ reverse: true }) },
    });
    using directory = converted(recording);
    await using node = await runNode({ machine: Tally, stateDir: directory.path });
    const tally = node.client.connect(Tally);
    await tally.do("add", "tea");
    assertEquals(await tally.ask("ranking"), [["tea", 3], ["milk", 1]]);
  });
}

systemTest("the keys of 0.5 are found under the same encoding", async () => {
  type Key = [number, string];
  const keys: Key[] = [[-12, ""], [0, "a b/!#%"], [9, "ü € 😀"], [10, "x"], [Number.MAX_SAFE_INTEGER, "z"]];
  const Counts = machine({
    name: "counts",
    collections: { counts: collection<Key, { count: number }>() },
    commands: { add: ({ counts }, key: Key) => counts.set(key, { count: (counts.get(key)?.count ?? 0) + 1 }) },
    queries: { all: ({ counts }) => counts.scan() },
  });
  using directory = converted("0.5.0/keyed");
  await using node = await runNode({ machine: Counts, stateDir: directory.path });
  const counts = node.client.connect(Counts);
  for (const key of keys) await counts.do("add", key);
  assertEquals(await counts.ask("all"), keys.map((key) => [key, { count: 2 }]));
});

systemTest("a waiting timer of 0.6 can be cancelled", async () => {
  const Seats = machine({
    name: "seats",
    collections: { holds: collection<string, string>() },
    commands: {
      buy: ({ holds }, seat: string, { timers }) => timers.cancel(holds.get(seat)),
      release: ({ holds }, seat: string) => holds.delete(seat),
    },
  });
  using directory = converted("0.6.0/timers");
  await using node = await runNode({ machine: Seats, stateDir: directory.path });
  const seats = node.client.connect(Seats);
  assertEquals([await seats.do("buy", "7C"), await seats.do("buy", "7C")], [true, false]);
});

systemTest("a machine of 0.7 keeps its index, its kept answer, its recurrence and its failed timer", async () => {
  const YEAR_MS = 365 * 86_400_000;
  type Order = { email: string; cents: number };
  const inCents = ({ email, euros }: { email: string; euros: number }): Order => ({ email, cents: euros * 100 });
  const Shop = machine({
    name: "shop",
    versions: { 2: { data: each("orders", inCents), calls: {} } },
    idempotencyTtlMs: YEAR_MS,
    recurring: { report: { everyMs: YEAR_MS } },
    collections: { orders: collection<number, Order>().index("byEmail", (order) => [order.email]) },
    commands: {
      buy({ orders }, id: number, { now }) {
        if (orders.get(id) !== undefined) throw new Refusal({ taken: id });
        return now;
      },
      mail(_, _id: number) {},
      report() {},
    },
    queries: {
      prices: ({ orders }, email: string) =>
        orders.byEmail.scan({ prefix: [email], reverse: true }).map(([, { cents }]) => cents),
    },
  });
  using directory = converted("0.7.0/migrations");
  await using node = await runNode({ machine: Shop, stateDir: directory.path });
  const shop = node.client.connect(Shop);
  // The cluster time of the files is in 2100.
  assert(await shop.do("buy", 2, { idempotencyKey: "second" }) >= Date.UTC(2100, 0));
  assertEquals(Object(await assertRejects(() => shop.do("buy", 2), CallError)).data, { taken: 2 });
  assertEquals(await shop.ask("prices", "ada@example.com"), [250, 1200]);
  const { value } = Object(await node.client.getOrQuery({ key: '[".timers",{"state":"all"}]' }));
  const timers: { state: string; call: unknown[] }[] = JSON.parse(value).timers;
  assertEquals(timers.map(({ state, call }) => `${call[0]} ${state}`).sort(), ["mail failed", "report pending"]);
});

systemTest("a waiting action and a timer of an earlier version from 0.8 still run", async () => {
  type Order = { cents: number; isMailed: boolean };
  const inCents = ({ euros }: { euros: number }): Order => ({ cents: euros * 100, isMailed: false });
  const Shop = machine({
    name: "shop",
    versions: {
      2: { data: each("orders", inCents), calls: { buy: null, refund: { argument: (euros: number) => euros * 100 } } },
    },
    collections: { orders: collection<number, Order>().index("byState", (order) => [order.isMailed, order.cents]) },
    actions: { mail: action<number>() },
    commands: {
      refund: ({ orders }, cents: number) => orders.set(1, { ...orders.get(1)!, cents: orders.get(1)!.cents - cents }),
      confirm: ({ orders }, id: number) => orders.set(id, { ...orders.get(id)!, isMailed: true }),
    },
    queries: { mailed: ({ orders }, cents: number) => orders.byState.count({ prefix: [true, cents] }) },
  });
  using directory = converted("0.8.0/actions");
  await using node = await runNode({ machine: Shop, stateDir: directory.path });
  const shop = node.client.connect(Shop);
  const stop = new AbortController();
  const deadline = setTimeout(() => stop.abort(), 60_000);
  const worker = shop.work("mail", (id) => ["confirm", id], { signal: stop.signal });
  let mailed = 0;
  // Order 1 cost 12 euros, of which the timer refunds 5.
  for await (mailed of shop.watch("mailed", 700, { signal: stop.signal })) if (mailed > 0) break;
  clearTimeout(deadline);
  stop.abort();
  await worker;
  assertEquals(mailed, 1);
});
