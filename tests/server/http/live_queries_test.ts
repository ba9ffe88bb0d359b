// Live queries on real nodes: in the client, over HTTP and in `paxos watch`.
import { CallError, PaxosClient } from "../../../src/client/client.ts";
import { queryAdvice } from "../../../src/cli/watch/watch.ts";
import { LiveNode, namesQuery } from "../../../src/client/calls/live_query.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { collection, machine, Refusal } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { FakeTerminal, paxos } from "../../cli/fake_terminal.ts";
import { systemTest } from "../../permissions.ts";
import { HANG_MS, until } from "../../support/until.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

const Seats = machine({
  name: "seats",
  collections: { seats: collection<string, string>() },
  commands: { book: ({ seats }, guest: string) => seats.set("7C", guest) },
  queries: {
    guest({ seats }, seat: string) {
      if (seats.get(seat) === "closed") throw new Refusal({ seat });
      return seats.get(seat);
    },
    all: ({ seats }) => seats.scan(),
  },
});
const createMachine = () => new Seats();
const KEY = '["guest","7C"]';

systemTest("HTTP serves the live queries of a state machine", async (t) => {
  const tokens = new TestTokens({ viewer: { read: ["_machine/queries/guest/"] } });
  await using cluster = await HttpCluster.start({ createMachine, tokens });
  const { servers } = cluster;
  const nodes = [...servers.running.values()].map(({ node }) => node);
  const client = await servers.client();
  const seats = client.connect(Seats);
  const book = (guest: string) => seats.do("book", guest);
  const parked = (name: string) =>
    until(`node ${name} has a poll`, () => servers.running.get(name)!.node.execution.watchers.size > 0);

  await t.step("the watchers of one client share a poll, which outlasts any of them", async () => {
    const end = new AbortController();
    const all = Array.from({ length: 20 }, (_, i) => seats.watch("guest", "7C", i === 0 ? { signal: end.signal } : {}));
    for (const answers of all) assertEquals((await answers.next()).value, null);
    const [aborted, ...others] = all.map((answers) => answers.next());
    await parked(client.preferredNode);
    assert(nodes.every(({ execution: { watchers } }) => watchers.size < 10));
    end.abort();
    assert((await aborted!).done);
    await book("Ann");
    for (const next of others) assertEquals((await next).value, "Ann");
  });

  await t.step("a long poll continues at any node, and needs only the right to its query", async () => {
    const poll = (after: string, name: string, query = "guest") =>
      cluster.ask("GET", `/queries/${query}?argument="7C"&after=${after}`, { name, authorization: "Bearer viewer" });
    const [, etag, first] = await poll("", "A");
    assertEquals(JSON.parse(first), "Ann");
    const next = poll(etag!, "B");
    await parked("B");
    await book("Bob");
    assertEquals(JSON.parse((await next)[2]), "Bob");
    assertEquals(JSON.parse((await poll(`W/${etag}`, "C"))[2]), "Bob");
    assertEquals(JSON.parse((await poll("999999-0-0-other", "C"))[2]), "Bob");
    assertEquals([(await poll("7", "A"))[0], (await poll("", "A", "all"))[0]], [400, 403]);
  });

  await t.step("a client with a token gets large answers, and the data of a refusal", async () => {
    using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "viewer" });
    const both = [seats, relayed.connect(Seats)].map((connection) => connection.watch("guest", "7C"));
    for (const guest of ["Cy", "x".repeat(100_000)]) {
      await book(guest);
      for (const answers of both) assertEquals((await answers.next()).value, guest);
    }
    await book("closed");
    for (const answers of both) {
      const { kind, data } = await assertRejects(() => answers.next(), CallError);
      assertEquals([kind, data], ["refusal", { seat: "7C" }]);
    }
    await assertRejects(() => relayed.connect(Seats).watch("all").next(), CallError);
    await assertRejects(() => seats.watch("guest", { signal: AbortSignal.abort() } as never).next(), TypeError);
  });

  await t.step("a live query's health check needs no rights, and moves off a node that cannot read", async () => {
    using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "viewer" });
    const chosen = new LiveNode(routerOf(relayed));
    const [first] = chosen.candidates;
    const { execution: { reads } } = servers.running.get(first!)!.node;
    reads.wait = () => {};
    await chosen.check().finally(() => Reflect.deleteProperty(reads, "wait"));
    assert(chosen.candidates[0] !== first);
  });

  await t.step("paxos watch prints the answers of a query", async () => {
    const config = `${servers.directory}/paxos.json`;
    Deno.writeTextFileSync(config, JSON.stringify({ cluster: "test", nodes: servers.nodes }));
    await book("Di");
    const terminal = new FakeTerminal();
    const ended = paxos(["watch", "--key", KEY, "--config", config], terminal);
    await until("the first answer is printed", () => terminal.printed.length === 1);
    await book("Ed");
    await until("the second answer is printed", () => terminal.printed.length === 2);
    await book("closed");
    assertEquals((await ended).code, 1);
    assertEquals(terminal.printed.map((line) => line.replace(/^\d+ /, "")), ['"Di"', '"Ed"']);
  });

  await t.step("a key that looks like a query is treated as an ordinary key unless that query exists", async () => {
    using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "viewer" });
    for (const key of ['["user",1]', '["user",1,2]', '["user']) {
      for (const requester of [client, relayed]) {
        assertEquals(await namesQuery(routerOf(requester), key, {}), false, key);
      }
    }
  });

  await t.step("paxos watch points out a query's bare name, and says why a query has no answer", async () => {
    using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "viewer" });
    assertMatch(`${await queryAdvice(client, "all", {})}`, /--key '\["all"\]'/);
    assertEquals(await queryAdvice(client, "other", {}), null);
    assertMatch(`${await queryAdvice(client, '["other"]', {})}`, /names: guest, all/);
    assertMatch(`${await queryAdvice(relayed, '["all"]', {})}`, /_machine\/queries\/all/);
  });

  await t.step("client.watch warns if its key is a query", async () => {
    const { warn } = console;
    const end = new AbortController();
    const warnings: string[] = [];
    console.warn = (text) => warnings.push(text);
    const watching = client.watch({ key: KEY, signal: end.signal }).next();
    await until("it has warned", () => warnings.length > 0).finally(() => console.warn = warn);
    end.abort();
    await watching;
    assertMatch(warnings[0]!, /client\.connect\(\w*\)\.watch/);
  });

  await t.step(
    "a watch goes on when its node stops and the others are full, and ends when the client closes",
    async () => {
      await book("Flo");
      const answers = seats.watch("guest", "7C", { signal: AbortSignal.timeout(HANG_MS) });
      await answers.next();
      const next = answers.next();
      await cluster.closeServices();
      await servers.stop(client.preferredNode);
      await book("Gus");
      assertEquals((await next).value, "Gus");
      for (const node of nodes) {
        node.execution.runtime!.queries.live.subscribe = (_, { wake }) => (wake("over_limit"), null);
      }
      await book("Hal");
      assertEquals((await answers.next()).value, "Hal");
      const last = answers.next();
      client.close();
      assert((await last).done);
    },
  );
});
