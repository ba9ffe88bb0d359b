// The line-based TCP protocol and its connection limits.
import { PaxosClient } from "../../../src/client/client.ts";
import { MAX_LINE_BYTES } from "../../../src/system/net/connection.ts";
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { ConnectionListener, MAX_UNVERIFIED } from "../../../src/system/net/connection_listener.ts";
import { Connections } from "../../../src/system/net/connections.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Scheduler } from "../../support/scheduler.ts";
import { Servers } from "../../support/servers.ts";
import { until } from "../../support/until.ts";

const get = '{"cluster":"test","requests":[{"operation":"get","requestId":"r","local":true,"timeoutMs":9}]}\n';

/** Writes the chunks to a node, and returns its response once `lines` lines have arrived or the connection closes. */
async function exchange(port: number, chunks: readonly string[], lines = Infinity): Promise<string[]> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port });
  let received = "";
  const decoder = new TextDecoder();
  const listen = async () => {
    const buffer = new Uint8Array(65_536);
    while (received.split("\n").length <= lines) {
      const length = await connection.read(buffer).catch(() => null);
      if (length === null) return;
      received += decoder.decode(buffer.subarray(0, length));
    }
  };
  const end = listen();
  for (const chunk of chunks) {
    // One write may take only a part.
    let bytes = new TextEncoder().encode(chunk);
    while (bytes.length > 0) bytes = bytes.subarray(await connection.write(bytes).catch(() => bytes.length));
  }
  await end;
  return received.split("\n").slice(0, -1);
}

systemTest(
  "a node answers TCP requests line by line, and closes the connection on a malformed or oversized line",
  async () => {
    await using servers = new Servers();
    const { node } = await servers.start("A");
    await servers.start("B");
    await servers.until("A has a vote", () => node.membership.voter.hasVote);
    const { port } = servers.nodes.A!;
    const answers = await exchange(port, [get.slice(0, 30), get.slice(30) + get], 2);
    assertEquals(answers.map((answer) => JSON.parse(answer).responses[0].result), ["value", "value"]);

    const session = (await exchange(port, [get.replace(/"get".*9/, '"open","requestId":"o"')], 1))[0]!;
    const propose = {
      ...{ operation: "propose", requestId: "p", timeoutMs: 5000 },
      update: { value: "from a web page", session: [...JSON.parse(session).responses[0].session, 1] },
    };
    const page = `POST / HTTP/1.1\r\n\r\n${JSON.stringify({ cluster: "test", requests: [propose] })}\n`;
    const [refusal, ...others] = await exchange(port, [page]);
    assertStringIncludes(refusal!, '"refused","reason":"it is not JSON"');
    assertEquals([others, node.state.store.read("")], [[], null]);

    const long = await exchange(port, ["x".repeat(MAX_LINE_BYTES + 1)]);
    assertStringIncludes(long[0]!, `a line has at most ${MAX_LINE_BYTES} bytes`);
  },
);

systemTest("a client falls back to TCP when its datagrams are lost, even for a large value", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  const { listen } = platform;
  platform.listen = (address) => {
    const socket = listen(address);
    socket.send = () => Promise.resolve(0);
    return socket;
  };
  const client = await PaxosClient.open({ cluster: "test", nodes: servers.nodes });
  platform.listen = listen;
  const value = "x".repeat(25_000);
  assertEquals((await client.propose(value)).outcome, "chosen");
  const read = await client.get();
  assert(read.outcome === "value");
  assertEquals(read.value, value);
  client.close();
});

systemTest("a node runs on UDP alone while its TCP port is taken, and binds the port once it is free", async () => {
  await using servers = new Servers();
  const { port } = servers.nodes.A!;
  using other = Deno.listen({ hostname: "127.0.0.1", port });
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  const warnings = servers.events.flatMap(([name, event]) => event.kind === "trouble" ? [`${name} ${event.text}`] : []);
  assertEquals(warnings.length, 1);
  assertStringIncludes(warnings[0]!, `A no TCP connections on 127.0.0.1:${port}: EADDRINUSE`);
  assertEquals((await (await servers.client()).propose("x")).outcome, "chosen");
  other.close();
  await until("A answers on its TCP port", () => exchange(port, [get], 1), {
    holds: ([answer = ""]) => answer.includes('"responses"'),
    retryErrors: true,
  });
});

systemTest("the oldest unverified connection is evicted at the limit", async () => {
  const closed = Promise.withResolvers<string>();
  const port = freePorts(1)[0]!;
  const listener = await ConnectionListener.open({ transport: "tcp", hostname: "127.0.0.1", port }, {
    line: () => {},
    tooLong: () => {},
    closed: ({ from }) => closed.resolve(from),
    trustsLoopback: () => false,
  });
  assert(typeof listener !== "string");
  const connections: Deno.TcpConn[] = [];
  for (let count = 0; count <= MAX_UNVERIFIED; count++) {
    connections.push(await Deno.connect({ hostname: "127.0.0.1", port }));
  }
  assertEquals(await closed.promise, `127.0.0.1:${(connections[0]!.localAddr as Deno.NetAddr).port}`);
  listener.close();
  for (const connection of connections) connection.close();
});

longTest("a node serves 1,100 concurrent TCP clients", async () => {
  await using servers = new Servers();
  await servers.start("A");
  using open = new DisposableStack();
  const buffer = new Uint8Array(1000);
  for (let count = 0; count < 1100; count++) {
    const connection = open.use(await Deno.connect({ hostname: "127.0.0.1", port: servers.nodes.A!.port }));
    await connection.write(new TextEncoder().encode(get));
    assert(await connection.read(buffer) !== null, `connection ${count} was closed`);
  }
});

Deno.test("beyond its buffer, a stuck connection keeps the lines that are still wanted, in order", async () => {
  using scheduler = new Scheduler(1);
  const written: number[] = [];
  const write = ([id]: Uint8Array) => (written.push(id!), scheduler.sleep(100));
  const input = { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) };
  scheduler.replace(platform, { connect: () => Promise.resolve({ input, write }) });
  const connections = new Connections(() => {});
  const wanted = new Set(Array(100).keys());
  for (const id of wanted) {
    const line = new Uint8Array(id === 0 ? MAX_LINE_BYTES : 1).fill(id);
    connections.send("A", () => [{} as Deno.NetAddr], line, () => {}, () => {}, () => wanted.has(id));
  }
  await scheduler.run(scheduler.sleep(50));
  assertEquals(written, [0]);
  wanted.delete(7);
  await scheduler.run(scheduler.sleep(500));
  assertEquals(written, [...wanted]);
});
