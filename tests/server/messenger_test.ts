// What a node takes from the network, and what it leaves: on a network in memory.
import type { PeerMessage } from "../../src/node/messages.ts";
import type { Input } from "../../src/node/ports.ts";
import { AddressBook } from "../../src/net/address_book.ts";
import { type DatagramSocket, maxDatagramBytes } from "../../src/net/datagram_socket.ts";
import { Drops } from "../../src/server/drops.ts";
import { CROWD_DATAGRAMS, Messenger } from "../../src/server/messenger.ts";
import { platform } from "../../src/platform/platform.ts";
import type { MessageSecurity } from "../../src/security/message_security.ts";
import { encodePeerMessage } from "../../src/wire/datagram.ts";
import { assertEquals, assertRejects } from "../assert.ts";

type Datagram = readonly [text: string, port: number];
type Arrival = Datagram | Error;

const address = (port: number): Deno.NetAddr => ({ transport: "udp", hostname: "127.0.0.1", port });
const named = (name: string): Error => Object.assign(new Error(name), { name });

/** A socket to which these things come, in this order, and then its end. */
class FakeSocket implements DatagramSocket {
  readonly addr = address(1);
  readonly sent: [text: string, port: number][] = [];
  sendError: Error | null = null;

  constructor(readonly arrivals: Arrival[]) {}

  send(bytes: Uint8Array, to: Deno.Addr): Promise<number> {
    if (this.sendError !== null) return Promise.reject(this.sendError);
    this.sent.push([new TextDecoder().decode(bytes), (to as Deno.NetAddr).port]);
    return Promise.resolve(bytes.length);
  }

  receive(buffer: Uint8Array): Promise<[Uint8Array, Deno.Addr]> {
    const arrival = this.arrivals.shift() ?? named("Interrupted");
    if (arrival instanceof Error) return Promise.reject(arrival);
    const { written } = new TextEncoder().encodeInto(arrival[0], buffer);
    return Promise.resolve([buffer.subarray(0, written), address(arrival[1])]);
  }

  close(): void {}
}

/** Node A of cluster `shop`; B is configured to be at port 2, and C at port 3. */
class Scene {
  readonly socket: FakeSocket;
  readonly messenger: Messenger;
  readonly bursts: (readonly Input[])[] = [];
  readonly differences: string[] = [];
  readonly dropped: Record<string, number> = {};
  readonly #drops: Drops;

  constructor(arrivals: Arrival[] = [], seal: MessageSecurity | null = null) {
    this.socket = new FakeSocket(arrivals);
    this.#drops = new Drops((counts) => Object.assign(this.dropped, Object.fromEntries(counts)), {
      set: () => {},
      cancel: () => {},
    });
    this.messenger = new Messenger({
      socket: this.socket,
      sender: { cluster: "shop", from: "A", leaseWindowMs: 0 },
      book: new AddressBook((name) => [`127.0.0.1:${"ABC".indexOf(name) + 1}`], () => 0),
      drops: this.#drops,
      watchman: {
        unproved: () => {},
        agrees: () => {},
        differs: (peer, how) => this.differences.push(`${peer} ${how}`),
      },
      log: { showsMessages: false, sent: () => {}, received: () => {}, event: () => {} },
      seal,
    });
  }

  /** Takes all that comes; gives the inputs. */
  async run(): Promise<Input[]> {
    await this.messenger.run((inputs) => this.bursts.push(inputs));
    await new Promise((resolve) => setImmediate(resolve));
    this.#drops.flush();
    return this.bursts.flat();
  }
}

const sync: PeerMessage = { type: "sync", instanceNumber: 4 };
const join: PeerMessage = { type: "join", memory: "m", address: "127.0.0.1:2", instead: "open" };
const from = (name: string, message: PeerMessage, cluster = "shop", leaseWindowMs = 0): string =>
  encodePeerMessage(message, { cluster, from: name, leaseWindowMs });
const get = '{"operation":"get","requestId":"r","local":true,"timeoutMs":9}';

Deno.test("a peer is known by the name in its datagram, a client by its address, and all that is at hand comes in one go", async () => {
  const scene = new Scene([[from("B", sync), 77], [`{"cluster":"shop","requests":[${get}]}`, 99]]);
  assertEquals(await scene.run(), [
    { kind: "message", from: "B", message: sync },
    {
      kind: "request",
      from: "127.0.0.1:99",
      request: { operation: "get", requestId: "r", local: true, timeoutMs: 9 },
    },
  ]);
  assertEquals(scene.bursts.length, 1);
  scene.messenger.send("B", sync);
  scene.messenger.send("C", sync);
  assertEquals(scene.socket.sent.map(([, port]) => port), [77, 3], "B is answered where it was heard");
});

Deno.test("a datagram of another cluster, mode or lease window counts for nothing, and both sides can say so", async () => {
  const scene = new Scene([
    [from("B", sync, "bank"), 2],
    [from("B", join, "bank"), 2],
    [from("C", join, "shop", 2000), 3],
    [from("C", sync, "shop", 150), 3],
  ]);
  assertEquals(await scene.run(), []);
  assertEquals(scene.differences, [
    'B belongs to cluster "bank"',
    'B belongs to cluster "bank"',
    "C has leases of 2000 ms",
    "C has leases of 150 ms",
  ]);
  // Whoever wants to join would otherwise wait without a word.
  const answer = from("A", { type: "sync", instanceNumber: 0 });
  assertEquals(scene.socket.sent, [[answer, 2], [answer, 3]]);
  const other = new Scene([[from("B", join, "shop", 2000), 2], [answer.replace("shop", "bank"), 3]]);
  assertEquals(await other.run(), []);
  assertEquals(other.socket.sent.length, 1, "an answer is not answered");
});

Deno.test("requests and snapshots that were recorded before a new founding change nothing: they name the old cluster", async () => {
  const propose = '{"operation":"propose","requestId":"r","update":{"value":"x","session":[0,"s",1]},"timeoutMs":9}';
  const snapshot: PeerMessage = {
    ...{ type: "snapshot", instanceNumber: 1000, lease: "none", answers: null },
    snapshot: { members: { members: [], removed: [] }, sessions: [], watermark: -1, machine: [["", "old", 9]] },
  };
  const recorded: Datagram[] = [[`{"cluster":"shop-1","requests":[${propose}]}`, 99], [
    from("B", snapshot, "shop-1"),
    2,
  ]];
  assertEquals(
    (await new Scene(recorded.map(([text, port]) => [text.replace("shop-1", "shop"), port])).run()).length,
    2,
  );
  const scene = new Scene(recorded);
  assertEquals(await scene.run(), []);
  const [[text, port]] = scene.socket.sent as [[string, number]];
  assertEquals([port, JSON.parse(text)], [99, {
    cluster: "shop-1",
    responses: [{
      result: "refused",
      reason: 'node A belongs to cluster "shop", and the request is for "shop-1": check the configuration',
      requestId: "r",
      node: "A",
    }],
  }]);
});

Deno.test("what makes no sense is counted, a client is told why, and nothing in the node's own name is taken", async () => {
  const scene = new Scene([
    ["nonsense", 99],
    [`{"cluster":"shop","requests":[${get.replace("true", "7")}]}`, 99],
    ['{"cluster":"shop","responses":[]}', 99],
    [from("A", sync), 2],
  ]);
  assertEquals(await scene.run(), []);
  assertEquals(scene.dropped, {
    "a malformed datagram": 2,
    "responses: not for this node": 1,
    "peer: not for this node": 1,
  });
  assertEquals(scene.socket.sent.map(([text]) => JSON.parse(text).responses[0].reason), [
    "the datagram.requests[0].local must be a boolean",
  ]);
});

Deno.test("answers to one client share datagrams, and leave before the socket is closed", () => {
  const scene = new Scene();
  const opened = { result: "opened", session: [0, "s"], node: "A" } as const;
  for (const requestId of ["1", "2"]) scene.messenger.respond("127.0.0.1:99", { ...opened, requestId });
  scene.messenger.respond("[::1]:98", { ...opened, requestId: "3" });
  scene.messenger.close();
  assertEquals(scene.socket.sent.map(([text, port]) => [port, JSON.parse(text).responses.length]), [[99, 2], [98, 1]]);
});

Deno.test("a datagram that cannot be sent counts as lost, and a dead peer on Windows ends nothing", async () => {
  const scene = new Scene([named("ConnectionReset"), [from("B", sync), 2]]);
  scene.socket.sendError = Object.assign(new Error("Message too long"), { code: "EMSGSIZE" });
  const { connect } = platform;
  platform.connect = () => Promise.reject(new Error("ECONNREFUSED"));
  scene.messenger.send("B", sync);
  assertEquals((await scene.run()).length, 1);
  assertEquals(scene.dropped, { "too large for a datagram, and node B accepts no connection: open its TCP port": 1 });
  const lines: string[] = [];
  platform.connect = (address) =>
    Promise.resolve({
      address: { transport: "tcp", ...address },
      input: new ReadableStream(),
      write: (bytes) => Promise.resolve(lines.push(`${address.port} ${new TextDecoder().decode(bytes)}`)),
      close: () => {},
    });
  scene.messenger.send("C", sync);
  await new Promise((resolve) => setTimeout(resolve));
  assertEquals(
    lines,
    [`3 \n${from("A", sync)}\n`],
    "what the system does not send as a datagram goes over a connection",
  );
  platform.connect = connect;
  assertEquals(["darwin", "windows"].map((os) => maxDatagramBytes({ hostname: "127.0.0.1" }, os)), [9216, 65_507]);
  await assertRejects(() => new Scene([new Error("the card is on fire")]).run(), Error, "the card is on fire");
});

Deno.test("many answers leave before a save, and a few wait for it", () => {
  for (const [count, datagrams] of [[64, 0], [65, 1]] as const) {
    const { messenger, socket } = new Scene();
    for (let i = 0; i < count; i++) {
      messenger.respond("127.0.0.1:99", { result: "refused", reason: "", requestId: `${i}`, node: "A" });
    }
    messenger.beforeSave();
    assertEquals(socket.sent.length, datagrams);
  }
});

Deno.test("a node in a crowd of datagrams asks its peers to use the connection, and a peer that is asked does so", async () => {
  const { connect } = platform;
  using undo = new DisposableStack();
  undo.defer(() => void (platform.connect = connect));
  const lines: string[] = [];
  const turn = () => new Promise((resolve) => setImmediate(resolve));
  const input = new ReadableStream<Uint8Array>({
    start: (stream) => stream.enqueue(new TextEncoder().encode(`\n${from("B", sync)}\n`)),
  });
  const write = (bytes: Uint8Array) => Promise.resolve(lines.push(new TextDecoder().decode(bytes)));
  platform.connect = () => Promise.resolve({ address: address(2), input, write, close: () => {} });
  for (const [clients, count] of [[CROWD_DATAGRAMS - 1, 0], [CROWD_DATAGRAMS, 2]] as const) {
    const requests = Array.from(
      { length: clients },
      (_, i): Datagram => [`{"cluster":"shop","requests":[${get}]}`, 99 + i],
    );
    const scene = new Scene([[from("B", sync), 2], ...requests]);
    await scene.run();
    for (let i = 0; i < 2; i++) {
      scene.messenger.send("B", sync);
      await turn();
    }
    assertEquals(lines.length, count);
  }
  assertEquals(lines[0], `\n${from("A", sync)}\n`);
});
