// The path from the HTTP service to the node in the same process, and its ways out when that node cannot answer.
import { CallTimers } from "../../../src/client/transport/call_timers.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import type { LocalNode } from "../../../src/client/api/local_node.ts";
import { targetOf } from "../../../src/server/http/request_target.ts";
import type { ClientRequest, ClientResult } from "../../../src/protocol/requests.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { MAX_READS } from "../../../src/node/execution/read_barrier.ts";
import { assert, assertEquals } from "../../assert.ts";
import { type Script, VirtualNetwork } from "../../client/virtual.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

const inCluster = (result: ClientResult) => ({ ...result, clusterId: "c1" });

/** A node whose value is its own name. */
const healthy = (name: string): Script => ({ operation }) => {
  if (operation === "open") return inCluster({ result: "opened", session: [1, "s"] });
  if (operation === "propose") {
    return inCluster({ result: "proposed", outcome: "chosen", instanceNumber: 1, text: null });
  }
  if (operation !== "get") return null;
  return inCluster({ result: "value", value: name, instanceNumber: 1, nodeInstanceNumber: 2, read: "linearizable" });
};

/** Node A is in this process, and node B on the network. */
async function setUp(network: VirtualNetwork) {
  const local = { script: healthy("A"), delayMs: 0, isInTouch: true, asked: [] as ClientRequest[] };
  const localNode: LocalNode = {
    name: "A",
    isInTouch: () => local.isInTouch,
    connect: (receive) => (request) => {
      local.asked.push(request);
      const result = local.script(request);
      if (result) {
        platform.startTimer(local.delayMs, () => receive({ ...result, requestId: request.requestId, node: "A" }));
      }
    },
  };
  const nodes = { A: { host: "127.0.0.1", port: 1 }, B: { host: "127.0.0.1", port: 2 } };
  const client = await PaxosClient.open({ cluster: "test", nodes, localNode });
  const read = async () => {
    const startMs = network.nowMs;
    const found = await network.run(client.get({ key: "k" }));
    return [found.outcome === "value" ? found.value : found.outcome, network.nowMs - startMs];
  };
  const wait = (ms: number) => network.run(new Promise<void>((resolve) => platform.startTimer(ms, resolve)));
  // The first read tells the client its cluster.
  await read();
  local.asked.length = 0;
  return { local, client, read, wait, [Symbol.dispose]: () => client.close() };
}

const twoNodes = () => new VirtualNetwork({ A: () => null, B: healthy("B") });

Deno.test("reads and writes reach the local node without a datagram", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  assertEquals(await own.read(), ["A", 0]);
  assertEquals((await network.run(own.client.propose("x"))).node, "A");
  assertEquals([own.local.asked.map(({ operation }) => operation), network.asked], [["get", "open", "propose"], []]);
});

Deno.test("a redirect or a refusal of the local node leads to another node at once", async () => {
  const redirected = inCluster({ result: "redirected", master: "B", address: "127.0.0.1:2" });
  for (const result of [redirected, { result: "refused", reason: "it is empty", cause: "busy" } as const]) {
    using network = twoNodes();
    using own = await setUp(network);
    own.local.script = () => result;
    assertEquals(await own.read(), ["B", 0]);
  }
});

Deno.test("a write that the local node leaves unanswered goes to another node with the same session", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  own.local.script = (request) => request.operation === "open" ? healthy("A")(request) : null;
  assertEquals((await network.run(own.client.propose("x"))).node, "B");
  const copies = own.local.asked.filter((request) => request.operation === "propose");
  assertEquals(new Set(copies.map(({ requestId }) => requestId)).size, 1);
  assertEquals(network.tags("B"), [copies[0]!.update.session.slice(1).join(" ")]);
});

Deno.test("a silent local node delays one read, and is used again once it reaches a quorum", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  Object.assign(own.local, { script: () => null, isInTouch: false });
  assertEquals([await own.read(), await own.read()], [["B", 100], ["B", 0]]);
  await own.wait(3000);
  assertEquals([await own.read(), await own.read()], [["B", 0], ["B", 0]]);

  Object.assign(own.local, { script: healthy("A"), isInTouch: true });
  // The update goes to the node of its session, and must not renew the preference for it.
  const write = async () => (await network.run(own.client.propose("x"))).node;
  assertEquals([await write(), await write(), await own.read()], ["B", "A", ["A", 0]]);
});

Deno.test("after a write was redirected, reads go to the master too", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  const redirected = inCluster({ result: "redirected", master: "B", address: "127.0.0.1:2" });
  own.local.script = (request) => request.operation === "propose" ? redirected : healthy("A")(request);
  await network.run(own.client.propose("x"));
  assertEquals(await own.read(), ["B", 0]);
});

Deno.test("every read names the client's cluster, so a local node of another one does not answer it", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  const refused = { result: "refused", reason: "it is for another cluster", cause: "other_cluster" } as const;
  own.local.script = (request) => request.clusterId === "c1" ? refused : healthy("A")(request);
  assertEquals((await own.read())[0], "B");
});

Deno.test("an answer that cannot be converted fails only its own read", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  const rows = [["k", "not base64!", 1, 0, 1, { binary: true }]] as const;
  own.local.script = () =>
    inCluster({ result: "listed", rows, revision: 1, nodeInstanceNumber: 2, read: "linearizable" });
  assert(await network.run(own.client.kv.get("k").catch((error) => error)) instanceof SyntaxError);
});

longTest("unanswered HTTP reads leave a third of the node's read slots to other clients", async () => {
  using network = new VirtualNetwork({ A: () => null, B: () => null });
  using own = await setUp(network);
  own.local.script = () => null;
  await network.run(Promise.all(Array.from({ length: 512 }, (_, index) => own.client.get({ key: `${index}` }))));
  const reads = own.local.asked.filter(({ operation }) => operation === "get");
  assert(new Set(reads.map(({ requestId }) => requestId)).size < MAX_READS * 2 / 3);
});

Deno.test("on a slow network, the local node's late answer still counts", async () => {
  using network = twoNodes();
  using own = await setUp(network);
  own.local.delayMs = network.answerMs = 150;
  assertEquals(await own.read(), ["A", 150]);
});

Deno.test("a read ends as unknown when no node answers, and is refused when the service closes", async () => {
  using network = new VirtualNetwork({ A: () => null, B: () => null });
  using own = await setUp(network);
  own.local.script = () => null;
  assertEquals(await own.read(), ["unknown", 5000]);
  const waiting = own.read();
  own[Symbol.dispose]();
  assertEquals((await waiting)[0], "refused");
});

Deno.test("call timers fire on time unless they are stopped, also across a close", async () => {
  using network = twoNodes();
  const timers = new CallTimers();
  const fired: number[] = [];
  const delays = [0, 24, 25, 26, 50, 99, 100, 101, 130, 5000];
  for (const ms of delays) timers.start(ms, () => fired.push(network.nowMs));
  for (const ms of delays.slice(1)) timers.start(ms - 1, timers.start(ms, () => fired.push(-ms)));
  timers.start(4990, () => {
    timers.start(60, () => fired.push(network.nowMs));
    timers.close();
  });
  await network.run(new Promise<void>((resolve) => platform.startTimer(6000, resolve)));
  assertEquals(fired, [...delays, 5050]);
});

Deno.test("the parameters of a request read like those of URLSearchParams", () => {
  for (const text of ["", "?a", "?a=1&a=2&b=%20+x", "?a=1&a=2&b=%20+x", "??a=&=b&%zz", "?b"]) {
    const query = targetOf({ url: `http://h/p${text}` }).searchParams;
    const expected = new URLSearchParams(text);
    const viewOf = (of: URLSearchParams) =>
      ["a", "b", "", "?a"].map((name) => [of.get(name), of.has(name), of.has(name, "2"), of.getAll(name), [...of]]);
    assertEquals(viewOf(query), viewOf(expected), text);
  }
});

systemTest("a node serves HTTP without a datagram to itself, and through its peers once it has stopped", async () => {
  await using http = await HttpCluster.start();
  const { traffic } = http.servers.running.get("A")!;
  const [status] = await http.ask("PUT", "/values/k", { body: "old" });
  assertEquals([status, traffic.outcomes.chosen], [200, 1]);
  const before = traffic.received;
  for (let i = 0; i < 200; i++) assertEquals((await http.ask("GET", "/values/k?local"))[2], "old");
  assert(traffic.received - before < 200, `${traffic.received - before} messages for 200 local reads`);

  await http.servers.stop("A");
  assertEquals((await http.ask("PUT", "/values/k", { body: "new" }))[0], 200);
  assertEquals([(await http.ask("GET", "/values/k"))[2], (await http.ask("GET", "/v1/kv/k?raw"))[2]], ["new", "new"]);
});

systemTest("a write whose client disconnects before the body is complete has no effect", async () => {
  await using http = await HttpCluster.start();
  const { hostname, port } = new URL(http.url(""));
  const connection = await Deno.connect({ hostname, port: Number(port) });
  await connection.write(
    new TextEncoder().encode("PUT /values/k HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\nhalf"),
  );
  assertEquals((await http.ask("GET", "/values/k"))[0], 404);
  connection.close();
  assertEquals((await http.ask("PUT", "/values/other", { body: "x" }))[0], 200);
  assertEquals((await http.ask("GET", "/values/k"))[0], 404);
});
