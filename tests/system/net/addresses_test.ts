import {
  formatAddress,
  isLoopback,
  type Lookup,
  parseAddress,
  resolveAddress,
  resolveAddresses,
} from "../../../src/system/net/addresses.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assertEquals, assertRejects } from "../../assert.ts";

const hosts: Record<string, readonly string[]> = { both: ["2001:db8::b", "192.0.2.2"], six: ["2001:db8::6"] };

const lookup: Lookup = (host) => {
  const found = hosts[host];
  return found ? Promise.resolve(found) : Promise.reject(new Error("getaddrinfo ENOTFOUND"));
};

Deno.test("IP literals are normalized, and host names resolve to IPv4 first", async () => {
  const resolve = async (host: string) => formatAddress(await resolveAddress({ host, port: 1 }, lookup));
  assertEquals(await resolve("192.0.2.255"), "192.0.2.255:1");
  assertEquals(await resolve("2001:DB8:0::1"), "[2001:db8::1]:1");
  assertEquals(await resolve("both"), "192.0.2.2:1");
  assertEquals(await resolve("six"), "[2001:db8::6]:1");
  assertEquals((await resolveAddresses({ host: "both", port: 1 }, lookup)).map(formatAddress), [
    "192.0.2.2:1",
    "[2001:db8::b]:1",
  ]);
  const expected = 'Cannot find the address of host "nowhere": getaddrinfo ENOTFOUND. Correct the name';
  await assertRejects(() => resolve("nowhere"), ConfigurationError, expected);
});

Deno.test("parseAddress accepts HOST:PORT and bracketed IPv6, and rejects malformed addresses", () => {
  assertEquals(parseAddress("[::1]:80"), { host: "::1", port: 80 });
  assertEquals(parseAddress("host.example:80"), { host: "host.example", port: 80 });
  assertEquals(["", "host", "::1:80", "host:99999", "host:"].map(parseAddress), [null, null, null, null, null]);
});

Deno.test("loopback is 127.0.0.0/8 and ::1", () => {
  assertEquals(["127.0.0.1", "127.8.8.8", "::1", "::ffff:127.0.0.1"].map(isLoopback), [true, true, true, true]);
  assertEquals(isLoopback("::"), false);
  assertEquals(["12.7.0.1", "192.0.2.1", "::ffff:192.0.2.1", "fe80::1"].map(isLoopback), [false, false, false, false]);
});

Deno.test("a temporary failure of DNS is blamed on the name server", async () => {
  const failing = () => Promise.reject(Object.assign(new Error("getaddrinfo EAI_AGAIN a"), { code: "EAI_AGAIN" }));
  await assertRejects(
    () => resolveAddress({ host: "a", port: 1 }, failing),
    ConfigurationError,
    "check the name server",
  );
});
