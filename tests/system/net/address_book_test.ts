import { AddressBook } from "../../../src/system/net/address_book.ts";
import { formatAddress, type Lookup } from "../../../src/system/net/addresses.ts";
import { assertEquals, assertRejects } from "../../assert.ts";

const hosts: Record<string, readonly string[]> = {};

const lookup: Lookup = (host) => {
  const found = hosts[host];
  return found ? Promise.resolve(found) : Promise.reject(new Error("getaddrinfo ENOTFOUND"));
};

Deno.test("a silent peer's host name is resolved again, and its observed source address takes precedence", async () => {
  let nowMs = 0;
  const book = new AddressBook(() => ["moving:1", "192.0.2.9:1"], () => nowMs, lookup);
  const known = () => book.addressesOf("A").map(formatAddress);
  hosts.moving = ["192.0.2.1"];
  assertEquals(known(), ["192.0.2.9:1"], "the name is being looked up");
  await book.settled();
  assertEquals(known(), ["192.0.2.1:1", "192.0.2.9:1"]);
  hosts.moving = ["192.0.2.7"];
  nowMs = 5000;
  assertEquals(known(), ["192.0.2.1:1", "192.0.2.9:1"], "the old address counts until there is a new one");
  await book.settled();
  assertEquals(known(), ["192.0.2.7:1", "192.0.2.9:1"]);
  book.heard("A", { transport: "udp", hostname: "192.0.2.7", port: 1 });
  assertEquals(known(), ["192.0.2.7:1"]);
  delete hosts.moving;
  nowMs = 12_000;
  known();
  await book.settled();
  assertEquals(known(), ["192.0.2.7:1", "192.0.2.9:1"], "a failed lookup keeps the cached address");
});

Deno.test("a failed DNS lookup is reported and retried, and all resolved addresses are used", async () => {
  let nowMs = 0;
  const failures: string[] = [];
  const book = new AddressBook(() => ["late:1"], () => nowMs, lookup, (name) => failures.push(name));
  const known = () => book.addressesOf("A").map(formatAddress);
  known();
  await book.settled();
  assertEquals([known(), failures], [[], ["A"]]);
  hosts.late = ["2001:db8::1", "192.0.2.1", "192.0.2.2"];
  nowMs = 5000;
  known();
  await book.settled();
  assertEquals(known(), ["192.0.2.1:1", "192.0.2.2:1", "[2001:db8::1]:1"]);
  book.from = "0.0.0.0";
  assertEquals(known(), ["192.0.2.1:1", "192.0.2.2:1"], "an IPv4 socket reaches no IPv6 address");
});

Deno.test("messages go to both hosts while two of them send under one node name", () => {
  let nowMs = 0;
  const book = new AddressBook(() => [], () => nowMs);
  const hear = (hostname: string) => book.heard("A", { transport: "udp", hostname, port: 1 });
  const known = () => book.addressesOf("A").map(formatAddress);
  for (const hostname of ["192.0.2.1", "192.0.2.2", "192.0.2.1"]) hear(hostname);
  assertEquals(known(), ["192.0.2.1:1", "192.0.2.2:1"]);
  nowMs = 2000;
  hear("192.0.2.2");
  nowMs = 3000;
  assertEquals(known(), ["192.0.2.2:1"]);
});

Deno.test("a peer that is heard over IPv4 and IPv6 gets each datagram only once", () => {
  const book = new AddressBook(() => [], () => 0);
  for (const hostname of ["::ffff:192.0.2.1", "2001:db8::1"]) book.heard("B", { transport: "udp", hostname, port: 1 });
  assertEquals(book.addressesOf("B").map(({ hostname }) => hostname), ["2001:db8::1"]);
});

Deno.test("a name that hangs delays no majority, is looked up once at a time, and is used once it resolves", async () => {
  const slow = Promise.withResolvers<string[]>();
  const asked: string[] = [];
  let nowMs = 0;
  const book = new AddressBook((name) => [`${name}:1`], () => nowMs, (host) => {
    asked.push(host);
    return host === "a" ? slow.promise : Promise.resolve(["192.0.2.2"]);
  });
  await book.findMajority(["a", "b", "c"]);
  await book.findMajority(["d"]);
  nowMs = 60_000;
  assertEquals(book.addressesOf("a"), []);
  assertEquals(asked, ["a", "b", "c", "d"]);
  slow.resolve(["192.0.2.1"]);
  await book.settled();
  assertEquals(book.addressesOf("a").map(formatAddress), ["192.0.2.1:1"]);
});

Deno.test("findMajority fails only if no name resolves", async () => {
  const book = () => new AddressBook((name) => [`${name}:1`], undefined, lookup);
  await book().findMajority(["gone", "lost", "192.0.2.1"]);
  await assertRejects(() => book().findMajority(["gone", "lost"]), Error, '"gone"');
});
