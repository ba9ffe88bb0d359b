// Inbound filtering, response batching and TCP fallback, over a fake socket.
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { PROTOCOL_VERSION } from "../../../src/store/protocol_version.ts";
import type { Input } from "../../../src/node/ports.ts";
import { AddressBook } from "../../../src/system/net/address_book.ts";
import { type DatagramSocket, maxDatagramBytes } from "../../../src/system/net/datagram_socket.ts";
import { Drops } from "../../../src/server/host/drops.ts";
import type { InboundOptions } from "../../../src/server/host/inbound_filter.ts";
import { Messenger, OVERLOAD_DATAGRAMS } from "../../../src/server/host/messenger.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import type { MessageSecurity } from "../../../src/system/security/message_security.ts";
import { encodePeerMessage } from "../../../src/protocol/wire/datagram.ts";
import { assertEquals, assertRejects } from "../../assert.ts";
import { until } from "../../support/until.ts";

type Datagram = readonly [text: string, port: number];
type Arrival = Datagram | Error;

const address = (port: number): Deno.NetAddr => ({ transport: "udp", hostname: "127.0.0.1", port });
const named = (name: string): Error => Object.assign(new Error(name), { name });

/** A socket that delivers scripted datagrams and errors, then closes. */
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
class Fixture {
  readonly socket: FakeSocket;
  readonly messenger: Messenger;
  readonly bursts: (readonly Input[])[] = [];
  readonly mismatches: string[] = [];
  readonly protocols: [peer: string, protocol: number | null | "same"][] = [];
  readonly dropped: Record<string, number> = {};
  readonly #drops: Drops;

  constructor(
    arrivals: Arrival[] = [],
    security: MessageSecurity | null = null,
    options: Pick<InboundOptions, "allowsMixedMode"> = {},
  ) {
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
      monitor: {
        onOtherProtocol: (peer, protocol) => this.protocols.push([peer, protocol]),
        onSameProtocol: (peer) => this.protocols.push([peer, "same"]),
        onAuthFailure: () => {},
        onMatch: () => {},
        onMismatch: (peer, how) => this.mismatches.push(`${peer} ${how}`),
      },
      log: { showsMessages: false, sent: () => {}, received: () => {}, event: () => {} },
      security,
      isMember: (peer) => "ABC".includes(peer),
      ...options,
    });
  }

  /** Receives all scripted datagrams and returns the resulting inputs. */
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

Deno.test("the messenger identifies peers by name and clients by address, and batches queued datagrams", async () => {
  const fixture = new Fixture([[from("B", sync), 77], [`{"cluster":"shop","requests":[${get}]}`, 99]]);
  assertEquals(await fixture.run(), [
    { kind: "message", from: "B", message: sync },
    {
      kind: "request",
      from: "127.0.0.1:99",
      request: { operation: "get", requestId: "r", local: true, timeoutMs: 9 },
    },
  ]);
  assertEquals(fixture.bursts.length, 1);
  fixture.messenger.send("B", sync);
  fixture.messenger.send("C", sync);
  assertEquals(fixture.socket.sent.map(([, port]) => port), [77, 3], "replies go to B's source address");
});

Deno.test("messages from another cluster, mode or lease window are dropped, and both sides can report the mismatch (M9)", async () => {
  const fixture = new Fixture([
    [from("B", sync, "bank"), 2],
    [from("B", join, "bank"), 2],
    [from("C", join, "shop", 2000), 3],
    [from("C", sync, "shop", 150), 3],
  ]);
  assertEquals(await fixture.run(), []);
  assertEquals(fixture.mismatches, [
    'B belongs to cluster "bank"',
    'B belongs to cluster "bank"',
    "C has leases of 2000 ms",
    "C has leases of 150 ms",
  ]);
  assertEquals(fixture.dropped, { "a datagram of another cluster": 2, "a node in another mode": 2 });
  // Without a reply, a joining node would wait with no diagnostic.
  const answer = from("A", { type: "conflict" });
  assertEquals(fixture.socket.sent, [[answer, 2], [answer, 3]]);
  const other = new Fixture([[from("B", join, "shop", 2000), 2], [answer.replace("shop", "bank"), 3]]);
  assertEquals(await other.run(), []);
  assertEquals(other.socket.sent.length, 1, "an answer is not answered");
});

Deno.test("messages with another protocol are dropped without a reply, and reported if they are from a member", async () => {
  const later = PROTOCOL_VERSION + 1;
  const datagram = (fields: object) => JSON.stringify({ cluster: "shop", ...fields });
  const fixture = new Fixture([
    [datagram({ from: "B", leaseWindowMs: 0, message: join }), 77],
    [datagram({ from: "C", protocol: later, leaseMs: 0, message: sync }), 78],
    [datagram({ from: "C", protocol: later, message: { type: "unheard of" } }), 78],
    [datagram({ from: "Z", protocol: later, leaseMs: 0, message: sync }), 79],
    [datagram({ cluster: "bank", from: "B", protocol: later, leaseMs: 0, message: sync }), 79],
    [from("B", sync), 2],
  ]);
  assertEquals(await fixture.run(), [{ kind: "message", from: "B", message: sync }]);
  assertEquals(fixture.protocols, [["B", null], ["C", later], ["C", later], ["B", "same"]]);
  assertEquals(fixture.dropped, { "a node with another protocol": 4, "a datagram of another cluster": 1 });
  assertEquals(fixture.socket.sent, []);
  fixture.messenger.send("C", sync);
  assertEquals(fixture.socket.sent.map(([, port]) => port), [3], "a dropped message does not change the route");
});

Deno.test("a message from a peer in the other master mode is dropped quietly until its first heartbeat", async () => {
  const fixture = new Fixture([[from("B", sync, "shop", 2000), 2]], null, { allowsMixedMode: () => false });
  assertEquals(await fixture.run(), []);
  assertEquals(fixture.dropped, { "a node in another mode that has not introduced itself yet": 1 });
});

Deno.test("requests and snapshots replayed from a cluster with a different name are rejected", async () => {
  const propose = '{"operation":"propose","requestId":"r","update":{"value":"x","session":[0,"s",1]},"timeoutMs":9}';
  const snapshot: PeerMessage = {
    ...{ type: "snapshot", instanceNumber: 1000, lease: "none", answers: null },
    snapshot: {
      ...{ version: PROTOCOL_VERSION, quota: 10_000, members: { members: [], removed: [] } },
      ...{ sessions: [], watermark: -1, machine: [["", "old", 9]] },
    },
  };
  const recorded: Datagram[] = [[`{"cluster":"shop-1","requests":[${propose}]}`, 99], [
    from("B", snapshot, "shop-1"),
    2,
  ]];
  assertEquals(
    (await new Fixture(recorded.map(([text, port]) => [text.replace("shop-1", "shop"), port])).run()).length,
    2,
  );
  const fixture = new Fixture(recorded);
  assertEquals(await fixture.run(), []);
  const [[text, port]] = fixture.socket.sent as [[string, number]];
  assertEquals([port, JSON.parse(text)], [99, {
    cluster: "shop-1",
    responses: [{
      result: "refused",
      reason: 'node A belongs to cluster "shop", and the request is for "shop-1": check the configuration',
      code: "other_cluster_name",
      cause: "invalid",
      requestId: "r",
      node: "A",
    }],
  }]);
});

Deno.test("malformed and self-addressed datagrams are counted and dropped, and a client gets the reason", async () => {
  const fixture = new Fixture([
    ["nonsense", 99],
    [`{"cluster":"shop","requests":[${get.replace("true", "7")}]}`, 99],
    ['{"cluster":"shop","responses":[]}', 99],
    [from("A", sync), 2],
  ]);
  assertEquals(await fixture.run(), []);
  assertEquals(fixture.dropped, {
    "a malformed datagram": 2,
    "responses: not for this node": 1,
    "peer: not for this node": 1,
  });
  assertEquals(fixture.socket.sent.map(([text]) => JSON.parse(text).responses[0].reason), [
    "the datagram.requests[0].local must be a boolean",
  ]);
});

Deno.test("responses to one client share a datagram and are flushed on close", () => {
  const fixture = new Fixture();
  const opened = { result: "opened", session: [0, "s"], node: "A" } as const;
  for (const requestId of ["1", "2"]) fixture.messenger.clients.respond("127.0.0.1:99", { ...opened, requestId });
  fixture.messenger.clients.respond("[::1]:98", { ...opened, requestId: "3" });
  fixture.messenger.close();
  assertEquals(fixture.socket.sent.map(([text, port]) => [port, JSON.parse(text).responses.length]), [[99, 2], [
    98,
    1,
  ]]);
});

Deno.test("an oversized datagram falls back to TCP or counts as dropped, and ConnectionReset does not stop receiving", async () => {
  const fixture = new Fixture([named("ConnectionReset"), [from("B", sync), 2]]);
  fixture.socket.sendError = Object.assign(new Error("Message too long"), { code: "EMSGSIZE" });
  const { connect } = platform;
  platform.connect = () => Promise.reject(new Error("ECONNREFUSED"));
  fixture.messenger.send("B", sync);
  assertEquals((await fixture.run()).length, 1);
  assertEquals(fixture.dropped, {
    "too large for a datagram, and node B is down or its TCP port is blocked: run paxos doctor": 1,
  });
  const lines: string[] = [];
  platform.connect = (address) =>
    Promise.resolve({
      address: { transport: "tcp", ...address },
      input: new ReadableStream(),
      write: (bytes) => Promise.resolve(lines.push(`${address.port} ${new TextDecoder().decode(bytes)}`)),
      close: () => {},
    });
  fixture.messenger.send("C", sync);
  await until("the message is written", () => lines.length);
  assertEquals(
    lines,
    [`3 \n${from("A", sync)}\n`],
    "a datagram that the OS rejects is sent over TCP",
  );
  platform.connect = connect;
  assertEquals(["darwin", "windows"].map((os) => maxDatagramBytes({ hostname: "127.0.0.1" }, os)), [9216, 65_507]);
  await assertRejects(() => new Fixture([new Error("the card is on fire")]).run(), Error, "the card is on fire");
});

Deno.test("65 or more queued responses are flushed before a save, and fewer wait", () => {
  for (const [count, datagrams] of [[64, 0], [65, 1]] as const) {
    const { messenger, socket } = new Fixture();
    for (let i = 0; i < count; i++) {
      messenger.clients.respond("127.0.0.1:99", { result: "refused", reason: "", requestId: `${i}`, node: "A" });
    }
    messenger.clients.beforeSave();
    assertEquals(socket.sent.length, datagrams);
  }
});

Deno.test("a node flooded with datagrams asks its peers to use TCP, and honours the same request from them", async () => {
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
  for (const [clients, count] of [[OVERLOAD_DATAGRAMS - 1, 0], [OVERLOAD_DATAGRAMS, 2]] as const) {
    const requests = Array.from(
      { length: clients },
      (_, i): Datagram => [`{"cluster":"shop","requests":[${get}]}`, 99 + i],
    );
    const fixture = new Fixture([[from("B", sync), 2], ...requests]);
    await fixture.run();
    for (let i = 0; i < 2; i++) {
      fixture.messenger.send("B", sync);
      await turn();
    }
    assertEquals(lines.length, count);
  }
  assertEquals(lines[0], `\n${from("A", sync)}\n`);
});
