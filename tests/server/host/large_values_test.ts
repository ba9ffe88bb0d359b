// Values too large for a datagram, and the socket quirks of macOS and Windows.
import { type DatagramSocket, openSocket } from "../../../src/system/net/datagram_socket.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { ASK_OVER_TCP } from "../../../src/protocol/wire/large_answers.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

const LONG_TIMEOUT = { timeoutMs: 20_000 };

/** Emulates another OS. `change` patches each new socket. */
function emulateOs(os: string, change: (socket: DatagramSocket) => void): Disposable {
  const real = { ...platform };
  Object.assign(platform, { os });
  platform.listen = (address) => {
    const socket = real.listen(address);
    change(socket);
    return socket;
  };
  return { [Symbol.dispose]: () => void Object.assign(platform, real) };
}

/** Writes the value while C is down, then reads it from C after a restart without its state file. */
async function writeAndRecover(servers: Servers, value: string): Promise<void> {
  const [a] = await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  await servers.stop("C");
  Deno.removeSync(servers.stateFile("C"));
  const client = await servers.client();
  const watched = client.watch({
    node: "A",
    from: a!.node.instanceNumber,
    signal: AbortSignal.timeout(LONG_TIMEOUT.timeoutMs),
  }).next();
  assertEquals((await client.propose(value, { node: "A", ...LONG_TIMEOUT })).outcome, "chosen");
  const { value: event } = await watched;
  assert(event?.kind === "update" && event.value === value);
  const { node } = await servers.start("C");
  await servers.until("C votes again", () => node.membership.voter.hasVote);
  const found = await client.get({ node: "C", ...LONG_TIMEOUT });
  assert(found.outcome === "value" && found.value === value, found.outcome);
  assert(
    (await client.status("C", LONG_TIMEOUT))?.value === (value.length > 60_000 ? `${value.slice(0, 100)}...` : value),
  );
}

systemTest(
  "a 300 kB value replicates, and a UDP-only client gets a truncated status and advice to use TCP",
  async () => {
    await using servers = new Servers();
    await writeAndRecover(servers, "x".repeat(299_900));
    const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
    const timeout = setTimeout(() => socket.close(), LONG_TIMEOUT.timeoutMs);
    const ask = async (request: object) => {
      const text = JSON.stringify({ cluster: "test", requests: [{ ...request, requestId: "r" }] });
      await socket.send(new TextEncoder().encode(text), {
        transport: "udp",
        hostname: "127.0.0.1",
        port: servers.nodes.A!.port,
      });
      return JSON.parse(new TextDecoder().decode((await socket.receive(new Uint8Array(9000)))[0])).responses[0];
    };
    assertEquals((await ask({ operation: "status", reach: false })).value, `${"x".repeat(100)}...`);
    assertEquals((await ask({ operation: "get", local: true, ...LONG_TIMEOUT })).reason, ASK_OVER_TCP);
    await (await servers.client()).propose("€".repeat(30_000), { node: "A", ...LONG_TIMEOUT });
    // This value has too few characters to be cut, and too many bytes for a datagram.
    assertEquals((await ask({ operation: "status", reach: false })).cause, "use_tcp");
    clearTimeout(timeout);
    socket.close();
  },
);

for (const [maxBytes, length] of [[9216, 20_000], [4096, 6000]] as const) {
  systemTest(`a cluster works when macOS rejects datagrams over ${maxBytes} bytes`, async () => {
    let refusals = 0;
    using _ = emulateOs("darwin", (socket) => {
      const send = socket.send.bind(socket);
      socket.send = (bytes, to) => {
        if (bytes.length <= maxBytes) return send(bytes, to);
        refusals++;
        return Promise.reject(new Error("Message too long (os error 40)"));
      };
    });
    await using servers = new Servers();
    await writeAndRecover(servers, "x".repeat(length));
    assert(refusals > 0);
  });
}

systemTest("a cluster works when Windows reports lost datagrams as receive errors", async () => {
  const errors = [
    new Deno.errors.ConnectionReset("WSAECONNRESET (os error 10054)"),
    new Error("WSAENETRESET (os error 10052)"),
    new Error("too long for the buffer (os error 10040)"),
  ];
  using _ = emulateOs("windows", (socket) => {
    const receive = socket.receive.bind(socket);
    let calls = 0;
    socket.receive = (buffer) => {
      const error = errors[calls++ % (errors.length + 1)];
      return error === undefined ? receive(buffer) : Promise.reject(error);
    };
  });
  await using servers = new Servers();
  await writeAndRecover(servers, "x");
});
