import { formatAddress } from "../../../src/system/net/addresses.ts";
import type { DatagramSocket } from "../../../src/system/net/datagram_socket.ts";
import { ConfigurationError, NetworkError, UsageError } from "../../../src/system/platform/errors.ts";
import { Listener, type ListenerOptions } from "../../../src/system/net/listener.ts";
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";

/** A host with configurable interfaces and DNS records. */
class FakeHost {
  names: Record<string, readonly string[]> = {};
  addresses = ["127.0.0.1", "127.0.1.1"];
  readonly warnings: string[] = [];
  /** Called between DNS retries. */
  onPause = () => {};

  listener(options: Partial<ListenerOptions> = {}): Listener {
    return new Listener({
      ...{ name: "A", address: { host: "db1", port: 7 }, mayBeExposed: true, isSingleHost: false },
      open: (address) => {
        if (!this.addresses.includes(address.hostname)) {
          const cause = Object.assign(new Error("no such address"), { name: "AddrNotAvailable" });
          throw new NetworkError(`Cannot listen on ${formatAddress(address)}`, { cause });
        }
        return { addr: address } as unknown as DatagramSocket;
      },
      warn: (text) => this.warnings.push(text),
      lookup: (host) =>
        host in this.names ? Promise.resolve(this.names[host]!) : Promise.reject(new Error("EAI_AGAIN")),
      pause: () => Promise.resolve(this.onPause()),
      ...options,
    });
  }
}

const at = (socket: DatagramSocket | null) => socket && formatAddress(socket.addr as Deno.NetAddr);

Deno.test("the listener retries DNS with one warning, and rebinds when its address changes", async () => {
  const host = new FakeHost();
  host.addresses.push("10.0.0.1");
  let pauses = 0;
  host.onPause = () => {
    if (++pauses === 3) host.names = { db1: ["10.0.0.1"] };
  };
  const listener = host.listener();
  assertEquals(at(await listener.open(await listener.find())), "10.0.0.1:7");
  assertEquals([pauses, host.warnings.length], [3, 1]);
  assertStringIncludes(host.warnings[0]!, "Node A starts as soon as the name is known");

  assertEquals(await listener.rebindIfMoved(), null);
  host.names = { db1: ["10.0.0.2"] };
  assertEquals(await listener.rebindIfMoved(), null, "the machine does not have the address yet");
  assertStringIncludes(host.warnings[1]!, "node A stays on 10.0.0.1: Cannot listen on 10.0.0.2:7");
  host.addresses.push("10.0.0.2");
  assertEquals(at(await listener.rebindIfMoved()), "10.0.0.2:7");
  host.names = {};
  assertEquals(await listener.rebindIfMoved(), null, "a DNS outage keeps the current socket");
});

Deno.test("the listener binds the first available address, and warns if its host name resolves to 127.0.1.1", async () => {
  const host = new FakeHost();
  host.addresses.push("2001:db8::1");
  host.names = { db1: ["127.0.1.1", "10.0.0.9", "2001:db8::1"] };
  const open = async (options?: Partial<ListenerOptions>) => {
    const listener = host.listener(options);
    return at(await listener.open(await listener.find()));
  };
  assertEquals(await open(), "[2001:db8::1]:7");
  assertEquals(host.warnings, []);
  host.names = { db1: ["127.0.1.1"] };
  assertEquals(await open({ isSingleHost: true }), "127.0.1.1:7");
  assertEquals(host.warnings, []);
  assertEquals(await open(), "127.0.1.1:7");
  assertStringIncludes(host.warnings[0]!, 'host "db1" is 127.0.1.1, so node A cannot be reached from other hosts');
});

Deno.test("--listen overrides the bind address, and a non-loopback one still requires a secret", async () => {
  const host = new FakeHost();
  const resolve = async (listenOn: string, mayBeExposed = true) =>
    (await host.listener({ listenOn, mayBeExposed }).find()).map(formatAddress);
  assertEquals(await resolve("0.0.0.0"), ["0.0.0.0:7"]);
  assertEquals(await resolve("0.0.0.0:9"), ["0.0.0.0:9"]);
  assertEquals(await resolve("::"), ["[::]:7"]);
  assertEquals(await resolve("[::1]:9", false), ["[::1]:9"]);
  await assertRejects(
    () => resolve("0.0.0.0", false),
    ConfigurationError,
    "Node A is at 0.0.0.0:7, which other hosts",
  );
  for (const bad of ["", ":9", "host:0", "host:70000", "a b"]) {
    assertThrows(() => host.listener({ listenOn: bad }), UsageError, "use HOST or HOST:PORT");
  }
});
