// Messages over TCP: what a program in any language can do, and what strangers cannot.
import { PaxosClient } from "../../src/client/client.ts";
import { MAX_LINE_BYTES } from "../../src/net/connection.ts";
import { ConnectionListener, MAX_STRANGERS } from "../../src/net/connection_listener.ts";
import { platform } from "../../src/platform/platform.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";

const get = '{"cluster":"test","requests":[{"operation":"get","requestId":"r","local":true,"timeoutMs":9}]}\n';

/** Sends this to a node in pieces, and returns what comes back until the connection ends or so many lines have come. */
async function say(port: number, pieces: readonly string[], lines = Infinity): Promise<string[]> {
  using connection = await Deno.connect({ hostname: "127.0.0.1", port });
  let heard = "";
  const decoder = new TextDecoder();
  const listen = async () => {
    const buffer = new Uint8Array(65_536);
    while (heard.split("\n").length <= lines) {
      const length = await connection.read(buffer).catch(() => null);
      if (length === null) return;
      heard += decoder.decode(buffer.subarray(0, length));
    }
  };
  const end = listen();
  for (const piece of pieces) await connection.write(new TextEncoder().encode(piece)).catch(() => {});
  await end;
  return heard.split("\n").slice(0, -1);
}

systemTest("a node answers requests over TCP, line by line, and ends a connection that makes no sense", async () => {
  await using servers = new Servers();
  const { node } = await servers.start("A");
  await servers.start("B");
  await servers.until("A has a vote", () => node.seat.hasVote);
  const { port } = servers.nodes.A!;
  const answers = await say(port, [get.slice(0, 30), get.slice(30) + get], 2);
  assertEquals(answers.map((answer) => JSON.parse(answer).responses[0].result), ["value", "value"]);

  const session = (await say(port, [get.replace(/"get".*9/, '"open","requestId":"o"')], 1))[0]!;
  const propose = {
    ...{ operation: "propose", requestId: "p", timeoutMs: 5000 },
    update: { value: "from a web page", session: [...JSON.parse(session).responses[0].session, 1] },
  };
  const page = `POST / HTTP/1.1\r\n\r\n${JSON.stringify({ cluster: "test", requests: [propose] })}\n`;
  const [refusal, ...others] = await say(port, [page]);
  assertStringIncludes(refusal!, '"refused","reason":"it is not JSON"');
  assertEquals([others, node.state.sessions.machine.read("")], [[], null]);

  const long = await say(port, ["x".repeat(MAX_LINE_BYTES + 1)]);
  assertStringIncludes(long[0]!, `a line has at most ${MAX_LINE_BYTES} bytes`);
});

systemTest("a client whose datagrams are lost is answered over TCP, also with a large value", async () => {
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

systemTest("a node goes on without TCP if another program has the port, and takes it later", async () => {
  await using servers = new Servers();
  const { port } = servers.nodes.A!;
  using other = Deno.listen({ hostname: "127.0.0.1", port });
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  const said = servers.events.flatMap(([name, event]) => event.kind === "trouble" ? [`${name} ${event.text}`] : []);
  assertEquals(said.length, 1);
  assertStringIncludes(said[0]!, `A no TCP connections on 127.0.0.1:${port}: EADDRINUSE`);
  assertEquals((await (await servers.client()).propose("x")).outcome, "chosen");
  other.close();
  const untilMs = performance.now() + 20_000;
  while (await say(port, [get], 1).then(([answer]) => !answer?.includes('"responses"'), () => true)) {
    assert(performance.now() < untilMs, "the port stays closed");
  }
});

systemTest("only a few strangers are listened to, and the oldest has to go", async () => {
  const closed = Promise.withResolvers<string>();
  const listener = ConnectionListener.open({ transport: "tcp", hostname: "127.0.0.1", port: 0 }, {
    line: () => {},
    tooLong: () => {},
    closed: ({ from }) => closed.resolve(from),
    trustsMachine: () => false,
  });
  assert(typeof listener !== "string");
  const { port } = listener.listener.addr as Deno.NetAddr;
  const connections: Deno.TcpConn[] = [];
  for (let count = 0; count <= MAX_STRANGERS; count++) {
    connections.push(await Deno.connect({ hostname: "127.0.0.1", port }));
  }
  assertEquals(await closed.promise, `127.0.0.1:${(connections[0]!.localAddr as Deno.NetAddr).port}`);
  listener.close();
  for (const connection of connections) connection.close();
});

systemTest("more than a thousand clients are connected at once, and each gets its answer", async () => {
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
