// A client's live queries run at one node, and leave it if it fails. Real servers, in virtual time.
import { LiveNode } from "../../../src/client/calls/live_query.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import { Exchange } from "../../../src/client/transport/exchange.ts";
import { openLocalClient } from "../../../src/embed/own_node.ts";
import { ReadBarrier, type WaitingRead } from "../../../src/node/execution/read_barrier.ts";
import { parseConfiguration } from "../../../src/system/config/configuration.ts";
import { Connection } from "../../../src/system/net/connection.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { CLUSTER } from "../../operator/site.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { type Cost, QuerySite, Tally } from "../query_site.ts";

/** The manual's bound for leaving a node. */
const MOVE_MS = 3500;

type Scenario = (site: QuerySite, add: () => Promise<void>) => Promise<void>;

async function run(scenario: Scenario, seed = 1): Promise<void> {
  using site = new QuerySite(seed, seed % 2 === 0);
  await site.run(async () => {
    await site.bootstrap();
    using writer = await site.client();
    const tally = writer.connect(Tally, { timeoutMs: 30_000 });
    await scenario(site, async () => void await tally.do("add"));
  });
}

/** Returns the answers so far. The count begins at 1. */
function watch(site: QuerySite, client: PaxosClient, cost: Cost = {}): number[] {
  const counts: number[] = [];
  const collect = async () => {
    for await (const count of client.connect(Tally).watch("count", cost)) {
      assert(count > (counts.at(-1) ?? 0), `seed ${site.options.seed}: went back in time, to ${count} after ${counts}`);
      counts.push(count);
    }
  };
  collect().catch(site.fail);
  return counts;
}

const FAULTS: Readonly<Record<string, (site: QuerySite, name: string) => unknown>> = {
  "is killed": (site, name) => site.stop(site.node(name), "kill"),
  "loses power": (site, name) => site.stop(site.node(name), "power"),
  "is frozen": (site, name) => site.freeze(name, 8000),
  "is cut off from its peers": (site, name) => site.partition([site.node(name)]),
  "lags, because only its own packets arrive": (site, name) =>
    site.network.isCut = (from, to) => to === site.node(name).address.host && from !== site.scheduler.main.host,
};

for (const [fault, inject] of Object.entries(FAULTS)) {
  systemTest(`a live query runs at one node, and moves when that ${fault}`, () =>
    run(async (site, add) => {
      using client = await site.client();
      const counts = watch(site, client);
      await site.sleep(2100);
      assertEquals([...new Set(site.runs)], ["A"]);
      assert(site.node("A").server.node.execution.watchers.isWatched, "the node must not become a spare follower");
      await inject(site, "A");
      // If A leads, the write itself may take longer than the move.
      const written = add().then(() => site.sleep(50));
      await Promise.all([written, site.sleep(fault === "is killed" ? 500 : MOVE_MS)]);
      assertEquals(counts, [1, 2]);
      site.runs = [];
      await add();
      await site.sleep(200);
      assertEquals(counts, [1, 2, 3]);
      assertEquals(site.runs, ["B"]);
    }));
}

systemTest("a live query at a slow node does not make the client prefer that node", () =>
  run(async (site) => {
    using client = await site.client();
    watch(site, client);
    await site.sleep(500);
    site.network.latencyMs = () => site.scheduler.current === site.node("A").process ? 300 : 1;
    await client.get({ key: "absent" });
    await site.sleep(5000);
    assertEquals(client.preferredNode, "B");
  }));

systemTest("a live query moves to another node if its node has too many watches", () =>
  run(async (site, add) => {
    site.node("A").server.node.execution.runtime!.queries.live.subscribe = (_, { wake }) => (wake("over_limit"), null);
    using client = await site.client();
    const counts = watch(site, client);
    for (let count = 2; count < 5; count++) {
      await site.sleep(200);
      await add();
      await site.sleep(200);
      assertEquals(counts.at(-1), count);
    }
  }));

systemTest("a live query leaves a node whose TCP is silent, although UDP works", () =>
  run(async (site, add) => {
    using client = await site.client();
    const counts = watch(site, client);
    await site.sleep(2500);
    const { send } = Connection.prototype;
    site.scheduler.replace(Connection.prototype, {
      send(this: Connection, ...args: Parameters<typeof send>) {
        if (site.scheduler.current !== site.node("A").process) send.apply(this, args);
      },
    });
    await Promise.all([add(), site.sleep(MOVE_MS)]);
    assertEquals(counts, [1, 2]);
  }));

systemTest("a live query that blocks its node beyond a health check is answered", () =>
  run(async (site, add) => {
    using client = await site.client();
    const counts = watch(site, client, { ms: 3500 });
    await site.sleep(5000);
    await add();
    await site.until("the change arrives", () => counts.at(-1) === 2, 10_000);
  }));

systemTest("an embedded node runs its own live queries, except while it is cut off", () =>
  run(async (site, add) => {
    const configuration = parseConfiguration(JSON.stringify({ ...site.config, cluster: CLUSTER }), "paxos.json");
    using client = await openLocalClient(site.node("C").server, configuration);
    const counts = watch(site, client);
    await site.sleep(500);
    assertEquals([...new Set(site.runs)], ["C"]);
    site.partition([site.node("C")]);
    await Promise.all([add(), site.sleep(MOVE_MS)]);
    assertEquals(counts, [1, 2]);
    site.partition();
    await site.sleep(5000);
    for (let change = 0; change < 2; change++) {
      site.runs = [];
      await add();
      await site.sleep(200);
    }
    assertEquals(site.runs, ["C"]);
  }));

/** One node at a time fails, on a lossy network. Watches also begin while their client's node is behind. */
const storm: Scenario = async (site, add) => {
  using client = await site.client();
  const watches = [watch(site, client)];
  let count = 1;
  site.network.loss = 0.02;
  for (let round = 0; round < 6; round++) {
    await site.sleep(500, 2500);
    const name = site.random.chance(0.7) ? site.runs.at(-1)! : site.random.pick(site.names);
    await site.random.pick(Object.values(FAULTS))(site, name);
    for (const last = count + 1 + site.random.below(3); count < last; count++) await add();
    watches.push(watch(site, client, { id: site.random.below(3) }));
    await site.sleep(MOVE_MS);
    for (const counts of watches) assertEquals(counts.at(-1), count, `seed ${site.options.seed}: a watch is stale`);
    site.partition();
    if (!site.node(name).process.isAlive) await site.start(name);
    await site.healthy();
  }
};

async function storms(plant: (site: QuerySite) => void = () => {}): Promise<void> {
  for (let seed = 1; seed <= 8; seed++) await run((site, add) => (plant(site), storm(site, add)), seed);
}

longTest("in storms, live queries never return older answers, and stay current while a node is faulty", () => storms());

longTest("storms detect a client that never checks the health of its live query's node", async () => {
  const plant = ({ scheduler }: QuerySite) => scheduler.replace(LiveNode.prototype, { check() {} });
  await assertRejects(() => storms(plant), Error, "is stale");
});

longTest("storms detect a health check of a live query's node that skips the quorum", async () => {
  const { wait } = ReadBarrier.prototype;
  function skipQuorum(this: ReadBarrier, read: WaitingRead) {
    if (read.isRoutine) read.proceed();
    else wait.call(this, read);
  }
  const plant = ({ scheduler }: QuerySite) => scheduler.replace(ReadBarrier.prototype, { wait: skipQuorum });
  await assertRejects(() => storms(plant), Error, "is stale");
});

longTest("storms detect a live query's poll that omits the position of its last answer", async () => {
  const { start } = Exchange.prototype;
  function forgetPosition(this: Exchange, ...[node, question, caller]: Parameters<typeof start>) {
    if (question.operation === "get" && question.after) {
      question = { ...question, after: { ...question.after, ranAt: [0, 0] } };
    }
    start.call(this, node, question, caller);
  }
  const plant = ({ scheduler }: QuerySite) => scheduler.replace(Exchange.prototype, { start: forgetPosition });
  await assertRejects(() => storms(plant), Error, "went back in time");
});
