// Sockets on `::`, with the rules of macOS and Windows in place of the platform's.
import { AddressBook } from "../../../src/system/net/address_book.ts";
import { formatAddress, ipv6OnlyWarning } from "../../../src/system/net/addresses.ts";
import { type DatagramSocket, openSocket } from "../../../src/system/net/datagram_socket.ts";
import { Listener } from "../../../src/system/net/listener.ts";
import { type Platform, platform } from "../../../src/system/platform/platform.ts";
import { assertEquals, assertMatch } from "../../assert.ts";

function replacePlatform(changes: Partial<Platform>): Disposable {
  const real = { ...platform };
  Object.assign(platform, changes);
  return { [Symbol.dispose]: () => void Object.assign(platform, real) };
}

Deno.test("an IPv6 socket sends to an IPv4 host by its mapped address, as macOS requires", async () => {
  const sent: string[] = [];
  const send: DatagramSocket["send"] = (_, to) => Promise.resolve(sent.push(formatAddress(to as Deno.NetAddr)));
  using _ = replacePlatform({ listen: () => ({ send }) as DatagramSocket });
  for (const [from, to] of [["::", "127.0.0.1"], ["::", "::ffff:127.0.0.1"], ["::", "::1"], ["0.0.0.0", "127.0.0.1"]]) {
    await openSocket({ hostname: from!, port: 0 }).send(new Uint8Array(1), {
      transport: "udp",
      hostname: to!,
      port: 7,
    });
  }
  assertEquals(sent, ["[::ffff:127.0.0.1]:7", "[::ffff:127.0.0.1]:7", "[::1]:7", "127.0.0.1:7"]);
});

Deno.test("where :: is IPv6 only, a node warns at startup and sends no datagram to IPv4", async () => {
  for (const hasDualStack of [true, false]) {
    using _ = replacePlatform({ hasDualStack });
    const warnings: string[] = [];
    for (const listenOn of ["::", "0.0.0.0", "::1"]) {
      const listener = new Listener({
        ...{ name: "A", address: { host: "127.0.0.1", port: 7 }, listenOn, mayBeExposed: true, isSingleHost: true },
        open: () => ({}) as DatagramSocket,
        warn: (text) => warnings.push(text),
      });
      await listener.open(await listener.find());
    }
    assertMatch(warnings.join("\n"), hasDualStack ? /^$/ : /^.*only IPv6.*--listen the address 0\.0\.0\.0$/);
    assertEquals(ipv6OnlyWarning("--http", "0::0") === null, hasDualStack);
    const book = new AddressBook(() => ["[::1]:7", "127.0.0.1:7"]);
    assertEquals(book.addressesOf("B").map(formatAddress), hasDualStack ? ["[::1]:7", "127.0.0.1:7"] : ["[::1]:7"]);
  }
});
