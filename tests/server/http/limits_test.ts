import { admit } from "../../../src/server/http/admission.ts";
import { type HttpResponse, text } from "../../../src/server/http/responses.ts";
import { createShares, MAX_LONG_POLLS } from "../../../src/server/http/shares.ts";
import { assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { pollsOf } from "./service.ts";
import { requestTo } from "./messages.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

Deno.test("long polls are bounded, released on disconnect, and share one read after a change", async () => {
  const cluster = new VirtualCluster();
  cluster.run(3000);
  const from = cluster.node("A").instanceNumber;
  const polls = pollsOf(cluster.node("A")).polls;
  let reads = 0;
  const read = () => Promise.resolve({ read: ++reads });
  const poll = ({ signal } = new AbortController()) =>
    polls.until({ user: "a", key: "k", from, readId: "k", read, isNew: () => true, timeoutMs: 60_000, signal });
  const client = new AbortController();
  const abandoned = poll(client);
  const waiting = Array.from({ length: MAX_LONG_POLLS - 1 }, () => poll());
  assertEquals(await poll(), "busy");
  client.abort();
  assertEquals(await abandoned, "timeout");
  waiting.push(poll());
  for (const key of ["other", "k"]) {
    assertEquals(reads, 0);
    cluster.propose("A", "x", { key });
    cluster.run(10);
    await settle();
  }
  assertEquals([...new Set(await Promise.all(waiting))], [{ read: 1 }]);
});

Deno.test("a caller never shares a read that began before its call", async () => {
  const polls = pollsOf(new VirtualCluster().node("A")).polls;
  const slow = Promise.withResolvers<string>();
  const first = polls.read("k", () => slow.promise);
  await settle();
  const second = polls.read("k", () => Promise.resolve("new"));
  slow.resolve("old");
  assertEquals(await Promise.all([first, second]), ["old", "new"]);
});

Deno.test("large responses wait for earlier ones, and requests beyond the limit get 503", async () => {
  const shares = createShares("A", { add() {} });
  const get = async (response: HttpResponse) => {
    const request = requestTo("http://localhost/value");
    return await admit(shares, request, () => response).finally(() => request.end());
  };
  const small = text(200, "x");
  const large = text(200, "x".repeat(shares.download_bytes.limit));
  const unread = requestTo("http://localhost/value");
  await admit(shares, unread, () => large);
  assertEquals((await get(small)).status, 200);
  const waiting = Array.from({ length: shares.requests.limit }, () => get(large));
  await settle();
  assertEquals((await get(small)).status, 503);
  unread.end();
  assertEquals((await Promise.all(waiting)).every(({ ok }) => ok), true);
});
