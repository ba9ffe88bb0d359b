// A request touches only the key that its path names.
import { assert, assertEquals } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { readMetrics } from "./open_metrics.ts";
import { HttpCluster } from "./service.ts";

/** Sends the path unchanged. `fetch` would normalize it. */
async function send(http: HttpCluster, method: string, path: string, body = ""): Promise<[number, string]> {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port: Number(new URL(http.url("")).port) });
  const head = `${method} ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: ${body.length}`;
  await connection.write(new TextEncoder().encode(`${head}\r\n\r\n${body}`));
  const answer = await new Response(connection.readable).text();
  return [Number(answer.split(" ")[1]), answer.slice(answer.indexOf("\r\n\r\n") + 4)];
}

const PATHS = ["a/../b", "a/%2e%2e/b", "a/.%2E/b", "./b", "b/.", "..", ".", "../txn", "a\\b", "a//b", "/b", "b#c", "é"];

for (const route of ["/values/", "/v1/kv/"]) {
  longTest(`${route} and the library agree on keys with dots, slashes and backslashes`, async () => {
    await using http = await HttpCluster.start();
    const client = await http.servers.client();
    const keys = async () => JSON.parse((await http.ask("GET", "/values"))[2]);
    const others = { "b": "kept", "b/": "kept", "a/b": "kept" };
    for (const [key, value] of Object.entries(others)) await client.kv.put(key, value);
    for (const path of PATHS) {
      const key = decodeURIComponent(path);
      assertEquals((await send(http, "PUT", route + path, "new"))[0], 200, path);
      assertEquals(await keys(), { ...others, [key]: "new" }, path);
      await client.kv.put(key, "library");
      for (const spelling of [path, encodeURIComponent(key)]) {
        assertEquals(await send(http, "GET", `${route}${spelling}?raw`), [200, "library"], spelling);
      }
      assertEquals((await send(http, "DELETE", route + path))[0], 200, path);
      assertEquals(await keys(), others, path);
    }
  });
}

systemTest("dot segments lead to no other prefix, lease, session or route", async () => {
  await using http = await HttpCluster.start();
  const { ID } = JSON.parse((await http.ask("PUT", "/v1/session/create"))[2]);
  await http.ask("PUT", "/values/db/password", { body: "kept" });
  const cases: [request: string, status: number][] = [
    ["DELETE /v1/kv/apps/../?recurse", 200],
    ["DELETE /v1/kv/apps/%2e%2e/?recurse", 200],
    ["DELETE /v1/kv/.?recurse", 200],
    ["DELETE /values?prefix=db#2", 200],
    ["GET /v1/kv/apps/../?keys", 301],
    [`DELETE /leases/x/../${ID}`, 400],
    ["DELETE /leases/../values/db/password", 400],
    [`PUT /v1/session/destroy/x/../${ID}`, 400],
    [`PUT /v1/session/renew/../destroy/${ID}`, 400],
    ["GET /metrics/../values/db/password", 404],
    ["GET /values/../status", 404],
    ["GET /./values/db/password", 200],
    ["GET http://localhost/values/db/password", 200],
  ];
  for (const [request, status] of cases) {
    assertEquals((await send(http, ...request.split(" ") as [string, string]))[0], status, request);
  }
  assertEquals((await http.ask("GET", "/values/db/password"))[2], "kept");
  assertEquals((await http.ask("GET", `/leases/${ID}`))[0], 200);
});

systemTest("access checks and metrics see the path that is routed", async () => {
  await using http = await HttpCluster.start({ token: "right" });
  const reads = async () => {
    const samples = readMetrics((await http.ask("GET", "/metrics", { accept: "application/openmetrics-text" }))[2]);
    const count = [...samples].find(([name]) => /^paxos_http.*_count.*read/.test(name));
    assert(count !== undefined);
    return count[1];
  };
  const before = await reads();
  assertEquals((await send(http, "GET", "/values/../livez"))[0], 401);
  assertEquals(await reads(), before + 1);
  assertEquals((await send(http, "GET", "/livez/../values/k"))[0], 404);
  assertEquals(await reads(), before + 1);
});
