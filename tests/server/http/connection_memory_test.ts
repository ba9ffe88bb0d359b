// The memory that HTTP connections may take.
import { shortages } from "../../../src/client/diagnosis/usage.ts";
import { capacityOf, connectionMemoryOf, refusalForSpace } from "../../../src/node/status/capacity.ts";
import { type Admitted, ConnectionLimit } from "../../../src/server/http/connections/connection_limit.ts";
import { certificateFor, HttpListener } from "../../../src/server/http/connections/listener.ts";
import { Pool, STALL_MS } from "../../../src/server/http/pool.ts";
import { text } from "../../../src/server/http/responses.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Authority } from "../../support/certificates.ts";
import { hostname, RawClient } from "./port.ts";

const MB = 1_000_000;
const hostOf = (memoryBytes: number) => ({ memoryBytes, heapBytes: null, diskBytes: null });
const usageOf = (bytes: number, quota = 256 * MB) => ({
  bytes,
  quota,
  maxBytes: quota,
  keys: bytes / 310,
  leases: 0,
  leaseBytes: 0,
  maxLeaseBytes: MB,
});

Deno.test("connections may use memory beyond the store's estimate, and get a limited share on a small host", () => {
  for (const added of [5000 * 68_000, 100_000 * 46_000]) {
    for (
      const [quota, keys, estimate] of [[16 * MB, 50_000, 240], [256 * MB, 825_000, 1115], [
        256 * MB,
        256,
        867,
      ]] as const
    ) {
      for (const share of [0, 0.5, 1]) {
        const usage = { ...usageOf(share * quota, quota), keys: share * keys };
        assert(connectionMemoryOf(usage, estimate * MB + added).bytes >= added);
      }
    }
  }
  assertEquals([0, 50 * MB].map((bytes) => connectionMemoryOf(usageOf(bytes), 200 * MB).bytes), [25 * MB, 10 * MB]);
});

Deno.test("a write that is refused for lack of memory does not blame only the keys", () => {
  const { next } = refusalForSpace(MB, [{ name: "A", resource: "memory" }], ["C"]);
  assertEquals(next, "add memory, or free what uses it: keys, connections or your own code, or start C");
});

Deno.test("a token that leaks connections is named, and only its own are closed for lack of memory", () => {
  let report = "";
  const { connections } = createShares("A", { add: ({ text }) => report = text }, () => limit.isBoundByMemory);
  const limit: ConnectionLimit = new ConnectionLimit(connections, (atMost) => atMost);
  limit.limitMemory(100 * MB);
  for (const user of ["b", ...Array(300).fill("a"), "b"]) {
    assert(limit.reserveSlot());
    const link: Admitted = limit.admit({ transport: "tcp", hostname, port: 1 }, () => {});
    link.idleSinceMs -= 2 * STALL_MS;
    link.charge(MB);
    assert(link.assign(user));
  }
  assertEquals(report, "node A has run out of memory for connections, and 99 of 100 are held by token a");
  limit.limitMemory(50 * MB);
  assertEquals([connections.usedBy("a"), connections.usedBy("b")], [48, 2]);
});

Deno.test("doctor advises deleting keys only if the store is what uses the memory", () => {
  for (const [bytes, isAdvised] of [[5 * MB, false], [30 * MB, true]] as const) {
    const usage = usageOf(bytes);
    const capacity = capacityOf(usage, undefined, { ...hostOf(200 * MB), spare: { memory: 0 } });
    const findings = shortages([{ name: "A", usage, capacity, noRoom: [{ name: "A", resource: "memory" }] } as never]);
    assertEquals(findings.map(({ code, next }) => [code, next.includes("delete keys")]), [["low_memory", isAdvised], [
      "no_room",
      isAdvised,
    ]]);
  }
});

Deno.test("a fixed certificate uses the listener with Nagle's algorithm only if the host is short of memory", () => {
  const fixed = { cert: "", key: "", isFixed: true };
  const staysFixed = (surplus: number, files: number) => certificateFor(fixed, surplus, () => files) === fixed;
  for (const count of [1000, 40_000]) assert(staysFixed(count * 48_000, count + 100));
  assertEquals([staysFixed(125 * MB, 1024), staysFixed(900 * MB, Infinity)], [false, true]);
});

systemTest(
  "each kind of port counts the memory of its connections, and one without keepalive closes abandoned ones",
  async () => {
    const authority = new Authority();
    for (const [isFixed, bytes] of [[null, 18_000], [false, 46_000], [true, 25_000]] as const) {
      const pool = new Pool({ limit: Infinity });
      const limit = new ConnectionLimit(pool, (atMost) => atMost);
      const certificate = isFixed === null ? undefined : { ...authority.issue(), isFixed };
      const listener = new HttpListener({ hostname, port: 0 }, certificate, limit, () => text(200, "done"));
      await using _ = { [Symbol.asyncDispose]: () => listener.close() };
      const options = { ...listener.addr, transport: "tcp" as const, caCerts: [authority.cert] };
      using client = new RawClient(await (certificate ? Deno.connectTls(options) : Deno.connect(options)));
      await client.send("GET / HTTP/1.1\r\n\r\n");
      await client.receive(/done/);
      for (const hours of [1, 3]) {
        listener.closeAbandoned(performance.now() + hours * 3_600_000);
        limit.limitMemory(100 * bytes);
        assertEquals(pool.limit, isFixed && hours === 3 ? Infinity : 100);
      }
    }
  },
);
