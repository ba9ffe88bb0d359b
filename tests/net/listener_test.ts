import { formatAddress } from "../../src/net/addresses.ts";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { ConfigurationError, NetworkError, UsageError } from "../../src/platform/errors.ts";
import { Listener, type ListenerOptions } from "../../src/net/listener.ts";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";

/** A machine whose addresses and host names the test sets. */
class FakeMachine {
  names: Record<string, readonly string[]> = {};
  addresses = ["127.0.0.1", "127.0.1.1"];
  readonly told: string[] = [];
  /** Happens while the node waits for its name. */
  onPause = () => {};

  listener(options: Partial<ListenerOptions> = {}): Listener {
    return new Listener({
      ...{ name: "A", address: { host: "db1", port: 7 }, mayBeExposed: true, isAlone: false },
      open: (address) => {
        if (!this.addresses.includes(address.hostname)) {
          const cause = Object.assign(new Error("no such address"), { name: "AddrNotAvailable" });
          throw new NetworkError(`Cannot listen on ${formatAddress(address)}`, { cause });
        }
        return { addr: address } as unknown as DatagramSocket;
      },
      tell: (text) => this.told.push(text),
      lookup: (host) =>
        host in this.names ? Promise.resolve(this.names[host]!) : Promise.reject(new Error("EAI_AGAIN")),
      pause: () => Promise.resolve(this.onPause()),
      ...options,
    });
  }
}

const at = (socket: DatagramSocket | null) => socket && formatAddress(socket.addr as Deno.NetAddr);

Deno.test("a node waits for the name of its own host, says so once, and follows it to another address", async () => {
  const machine = new FakeMachine();
  machine.addresses.push("10.0.0.1");
  let pauses = 0;
  machine.onPause = () => {
    if (++pauses === 3) machine.names = { db1: ["10.0.0.1"] };
  };
  const listener = machine.listener();
  assertEquals(at(listener.open(await listener.find())), "10.0.0.1:7");
  assertEquals([pauses, machine.told.length], [3, 1]);
  assertStringIncludes(machine.told[0]!, "Node A starts as soon as the name is known");

  assertEquals(await listener.moved(), null);
  machine.names = { db1: ["10.0.0.2"] };
  assertEquals(await listener.moved(), null, "the machine does not have the address yet");
  assertStringIncludes(machine.told[1]!, "node A stays on 10.0.0.1: Cannot listen on 10.0.0.2:7");
  machine.addresses.push("10.0.0.2");
  assertEquals(at(await listener.moved()), "10.0.0.2:7");
  machine.names = {};
  assertEquals(await listener.moved(), null, "a name that is not known for a while changes nothing");
});

Deno.test("the first address that the machine has is used, and 127.0.1.1 for its own name is reported", async () => {
  const machine = new FakeMachine();
  machine.addresses.push("2001:db8::1");
  machine.names = { db1: ["127.0.1.1", "10.0.0.9", "2001:db8::1"] };
  const open = async (options?: Partial<ListenerOptions>) => {
    const listener = machine.listener(options);
    return at(listener.open(await listener.find()));
  };
  assertEquals(await open(), "[2001:db8::1]:7");
  assertEquals(machine.told, []);
  machine.names = { db1: ["127.0.1.1"] };
  assertEquals(await open({ isAlone: true }), "127.0.1.1:7");
  assertEquals(machine.told, []);
  assertEquals(await open(), "127.0.1.1:7");
  assertStringIncludes(machine.told[0]!, 'host "db1" is 127.0.1.1, so node A cannot be reached from other machines');
});

Deno.test("a node listens where it is told, and the guard against other machines holds there", async () => {
  const machine = new FakeMachine();
  const place = async (listenOn: string, mayBeExposed = true) =>
    (await machine.listener({ listenOn, mayBeExposed }).find()).map(formatAddress);
  assertEquals(await place("0.0.0.0"), ["0.0.0.0:7"]);
  assertEquals(await place("0.0.0.0:9"), ["0.0.0.0:9"]);
  assertEquals(await place("::"), ["[::]:7"]);
  assertEquals(await place("[::1]:9", false), ["[::1]:9"]);
  await assertRejects(
    () => place("0.0.0.0", false),
    ConfigurationError,
    "Node A is at 0.0.0.0:7, which other machines",
  );
  for (const bad of ["", ":9", "host:0", "host:70000", "a b"]) {
    assertThrows(() => machine.listener({ listenOn: bad }), UsageError, "use HOST or HOST:PORT");
  }
});
