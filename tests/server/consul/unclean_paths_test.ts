// Blocking queries for names that Consul would redirect.
import { assert, assertEquals } from "../../assert.ts";
import { HttpCluster } from "../http/service.ts";
import { systemTest } from "../../permissions.ts";
import { ask, until } from "./programs.ts";

type Answer = { readonly status: number; readonly index: number; readonly text: string };

async function setUp() {
  const http = await HttpCluster.start({ size: 2 });
  const { execution: { watchers } } = http.servers.running.get("A")!.node;
  const subscribe = watchers.subscribe.bind(watchers);
  const waiting = new Set<object>();
  let onWait = () => {};
  watchers.subscribe = (target, ...rest) => {
    const cancel = subscribe(target, ...rest);
    waiting.add(target);
    onWait();
    return () => (waiting.delete(target), cancel?.());
  };
  /** Sends the path unchanged, unlike `fetch`. */
  const get = async (path: string, follows = true): Promise<Answer> => {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(new URL(http.url("")).port) });
    const request = `GET /v1/kv/${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`;
    await connection.write(new TextEncoder().encode(request));
    const [head = "", text = ""] = (await new Response(connection.readable).text()).split("\r\n\r\n");
    const location = /location: \/v1\/kv\/(\S*)/.exec(head)?.[1];
    if (follows && location !== undefined) return await get(location);
    return { status: Number(head.split(" ")[1]), index: Number(/x-consul-index: (\d+)/.exec(head)?.[1]), text };
  };
  const write = async (method: string, key: string, query = "") =>
    assertEquals((await ask(http.url(""), method, `kv/${encodeURIComponent(key)}?${query}`, key)).text, "true");
  const block = async (path: string, index: number) => {
    const startMs = performance.now();
    const answer = await get(`${path}&index=${index}&wait=20s`);
    assert(performance.now() - startMs < 19_000, `${path} timed out`);
    return answer;
  };
  /** Returns the answer to a query that waits until the write. */
  const across = async (path: string, ...change: Parameters<typeof write>) => {
    const blocked = block(path, (await get(path)).index || 1);
    assertEquals(await Promise.race([blocked, new Promise<void>((resolve) => onWait = resolve)]), undefined, path);
    await write(...change);
    const answer = await blocked;
    await until("both waits end", () => waiting.size === 0);
    return answer;
  };
  return { http, get, write, block, across, [Symbol.asyncDispose]: () => http[Symbol.asyncDispose]() };
}

systemTest("a blocking query for an unnormalized key sees changes of it and of the normalized key", async () => {
  await using c = await setUp();
  for (const [name, clean] of [["a//b", "a/b"], ["/c", "c"], ["d/./e", "d/e"], ["f/../g", "g"]] as const) {
    for (const query of ["raw", "raw&stale", "recurse", "keys"]) {
      for (const key of [name, clean]) {
        const path = `${name}?${query}`;
        const { status, text } = await c.across(path, "PUT", key);
        assertEquals([status, text], [200, (await c.get(`${encodeURIComponent(key)}?${query}`)).text], path);
        assertEquals((await c.across(path, "DELETE", key)).status, 404, path);
      }
    }
  }
  assertEquals((await c.across("../txn?raw", "PUT", "../txn")).text, "../txn");
});

systemTest("a blocking query follows a lock with an unnormalized key, although the normalized key exists", async () => {
  await using c = await setUp();
  const { json: { ID } } = await ask(c.http.url(""), "PUT", "session/create");
  await c.write("PUT", "a/lock");
  for (const [verb, holder] of [["acquire", ID], ["release", undefined]]) {
    const [{ Key, Session }] = JSON.parse((await c.across("a//lock?", "PUT", "a//lock", `${verb}=${ID}`)).text);
    assertEquals([Key, Session], ["a//lock", holder]);
  }
});

systemTest("the index of an unnormalized or normalized key does not hide an older value of the other", async () => {
  await using c = await setUp();
  await c.write("PUT", "a//b");
  await c.write("PUT", "a/b");
  assertEquals((await c.block("a//b?raw", (await c.get("a/b")).index)).text, "a//b");
  await c.write("PUT", "a//b", "flags=1");
  const { index } = await c.get("a//b");
  await c.write("DELETE", "a//b");
  assertEquals((await c.block("a//b?raw", index)).text, "a/b");
});

systemTest("a blocking query for an unnormalized key waits its full time, whatever the two indexes are", async () => {
  await using c = await setUp();
  const client = await c.http.servers.client();
  const writes = [["PUT", "a/b"], ["PUT", "a//b"], ["DELETE", "a//b"], ["DELETE", "a/b"]] as const;
  for (const [count, [method, key]] of writes.entries()) {
    await c.write(method, key);
    assertEquals((await client.advance(10_000 * (count + 1))).outcome, "chosen");
    const before = await c.get("a//b");
    const startMs = performance.now();
    assertEquals(await c.get(`a//b?index=${before.index}&wait=100ms`), before);
    assert(performance.now() - startMs > 90, `after ${method} ${key}`);
  }
});

systemTest("a client that follows no redirects gets 404 and an index if neither name exists", async () => {
  await using c = await setUp();
  assertEquals(await c.get("a//b", false), { status: 404, index: 1, text: "" });
  await c.write("PUT", "a/b");
  assertEquals((await c.get("a//b", false)).status, 301);
});

systemTest("a blocking query returns the normalized key when the unnormalized one is deleted", async () => {
  await using c = await setUp();
  await c.write("PUT", "a/b");
  for (const query of ["raw", "raw&stale", "recurse", "keys"]) {
    await c.write("PUT", "a//b");
    assertEquals(await c.across(`a//b?${query}`, "DELETE", "a//b"), await c.get(`a/b?${query}`));
  }
});
