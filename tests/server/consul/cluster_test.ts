// The routes that describe the cluster, stale reads, unclean paths and tenants.
import { CONSUL_API } from "../../../src/server/consul/api.ts";
import { redirectToCleanPath } from "../../../src/server/consul/paths.ts";
import { readAs } from "../../../src/server/consul/stale.ts";
import { targetOf } from "../../../src/server/http/request_target.ts";
import { responseTo } from "../../../src/server/http/requests.ts";
import { withBody } from "../../../src/server/http/responses.ts";
import { assertEquals } from "../../assert.ts";
import { HttpCluster, pollsOf } from "../http/service.ts";
import { longTest, repeatedTest, systemTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { ask, until } from "./programs.ts";
import { fullAccess } from "../http/access.ts";
import { requestTo } from "../http/messages.ts";

systemTest("the Consul cluster routes list the members, and report the master as the leader", async () => {
  await using http = await HttpCluster.start({ master: true });
  const get = async (path: string) => (await ask(http.urls[1], "GET", path)).json;
  const addresses = Object.values(http.servers.nodes).map(({ host, port }) => `${host}:${port}`);
  assertEquals(await get("status/peers"), addresses);
  assertEquals(await get("catalog/datacenters"), ["dc1"]);
  await until("B names the master", async () => {
    const master = ["A", "B", "C"].findIndex((name) => http.servers.running.get(name)!.node.isMaster);
    return await get("status/leader") === addresses[master];
  });
  const members: Record<string, unknown>[] = await get("agent/members");
  assertEquals(members.map(({ Addr, Port, Status }) => [`${Addr}:${Port}`, Status]), addresses.map((at) => [at, 1]));
  const { Config, Member, Stats } = await get("agent/self");
  assertEquals([Config.NodeName, Member, Stats.paxos.mode], ["B", members[1], "master"]);
});

for (const master of [false, true]) {
  const test = master ? repeatedTest : longTest;
  test(`without a quorum, stale reads answer from the local copy and say so (master: ${master})`, async () => {
    await using http = await HttpCluster.start({ master });
    const [a] = http.urls;
    const stale = async (path: string, init?: RequestInit) => {
      const response = await fetch(`${a}/v1/${path}${path.includes("?") ? "&" : "?"}stale`, init);
      const [leader, contactMs] = ["knownleader", "lastcontact"].map((at) => response.headers.get(`x-consul-${at}`));
      assertEquals(Number(contactMs) > 0, leader === "false");
      return [response.status, leader, await response.text()] as const;
    };
    const { json: { ID } } = await ask(a, "PUT", "session/create");
    for (const key of ["big/1", "big/2", "big/3"]) await ask(a, "PUT", `kv/${key}`, "x".repeat(800_000));
    await ask(a, "PUT", "kv/k", "old");
    const { index } = await ask(a, "GET", "kv/k");
    assertEquals(await stale("kv/k?raw"), [200, "true", "old"]);
    const blocked = stale(`kv/k?raw&index=${index}&wait=1m`);

    await Promise.all(["B", "C"].map((name) => http.servers.stop(name)));
    await until("A has no leader", async () => (await ask(a, "GET", "status/leader")).json === "");
    assertEquals(await stale("kv/k?raw"), [200, "false", "old"]);
    assertEquals(await stale("kv/absent"), [404, "false", ""]);
    assertEquals(await stale(`kv/k?raw&index=${index}&wait=0.2s`), [200, "false", "old"]);
    assertEquals(JSON.parse((await stale("kv/big/?recurse"))[2]).length, 3);
    assertEquals(JSON.parse((await stale("session/list?index=1"))[2])[0].ID, ID);
    const body = JSON.stringify([{ KV: { Verb: "get", Key: "k" } }]);
    assertEquals((await stale("txn", { method: "PUT", body })).slice(0, 2), [200, "false"]);
    await until("B and C have failed", async () => {
      return `${(await ask(a, "GET", "agent/members")).json.map(({ Status = 0 }) => Status)}` === "1,4,4";
    });
    assertEquals((await ask(a, "GET", "kv/k")).status, 500);

    await http.servers.start("B", { master });
    await until("a write succeeds", async () => (await ask(a, "PUT", "kv/k", "new")).status === 200);
    assertEquals((await blocked)[2], "new");
    await until("stale reads are current again", async () => (await stale("kv/k"))[1] === "true");
  });
}

Deno.test("a node without data never answers a stale read from its own copy", async () => {
  const cluster = new VirtualCluster({ founded: false });
  cluster.start("A");
  const node = cluster.node("A");
  assertEquals(node.state.clusterId, undefined);
  const get = (_: string, { local = false }) =>
    Promise.resolve(
      local
        ? { outcome: "value", entries: [], revision: 1, nodeInstanceNumber: 0 }
        : { outcome: "unknown", reason: "no quorum" },
    );
  const url = new URL("http://localhost/v1/kv/k?stale");
  const reading = Promise.try(CONSUL_API.route, fullAccess(pollsOf(node, { kv: { get } })), requestTo(url), url);
  assertEquals((await reading.catch(responseTo)).status, 500);
});

Deno.test("a node that is outvoted while a stale query waits does not answer from its own copy", async () => {
  for (const isInTouch of [true, false]) {
    const health = { isInTouch, status: () => ({ peers: [], uptimeMs: 1 }) };
    const stateChecksums: { outvotedAt?: number } = {};
    const node = {
      execution: { health },
      replication: { stateChecksums },
      state: { store: {}, clusterId: "first", members: { quorumSize: 2 } },
    };
    const silence = () => Promise.resolve(null);
    const options = pollsOf(node as never, { status: silence, kv: { get: silence } });
    const wait = { user: "a", after: 1, timeoutMs: 60_000, signal: new AbortController().signal };
    const response = await readAs(options, new URLSearchParams("stale"), wait, async (_, local) => {
      if (stateChecksums.outvotedAt === undefined) {
        [health.isInTouch, stateChecksums.outvotedAt] = [false, 1];
        options.quorum.check();
        // The first wait for a quorum never ends.
        if (!local) await new Promise(() => {});
      }
      return withBody(200, local ? "own copy" : "other nodes", {});
    });
    assertEquals(response.body, "other nodes");
  }
});

Deno.test("a path with redundant slashes or dots redirects to its normalized form, but never out of the API", () => {
  const cases = {
    "kv/a//b?raw&x=%2F": "/v1/kv/a/b?raw&x=%2F",
    "kv//a/./": "/v1/kv/a/",
    "kv/a/.": "/v1/kv/a",
    "kv/a/..?keys": "/v1/kv/?keys",
    "/kv/a": "/v1/kv/a",
    "kv/😀//a\\b#c": "/v1/kv/%F0%9F%98%80/a%5Cb%23c",
    "kv/a%2F%2Fb": null,
    "kv/.hidden/..a": null,
    "kv/../../values/a": null,
  };
  for (const [path, expected] of Object.entries(cases)) {
    const request = requestTo(`http://localhost/v1/${path}`);
    assertEquals(redirectToCleanPath(request, targetOf(request).pathname)?.headers.get("location") ?? null, expected);
  }
});

systemTest("a read of a//b finds a/b unless that very key exists, and a write is never redirected", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  const read = async (path: string) => (await ask(a, "GET", path)).text;
  await ask(a, "PUT", "kv/a/b", "clean");
  assertEquals([await read("kv/a//b?raw&index=1"), await read("/kv/a/b?raw")], ["clean", "clean"]);
  assertEquals((await ask(a, "GET", "kv/a%2F%2Fb")).status, 404);
  await ask(a, "PUT", "kv/a//b", "literal");
  assertEquals([await read("kv/a//b?raw&index=1"), await read("kv/a%2F%2Fb?raw")], ["literal", "literal"]);
  await ask(a, "DELETE", "kv/a//b");
  assertEquals(await read("kv/?keys"), '["a/b"]');
});

systemTest("a header or body that names another namespace or partition is refused", async () => {
  await using http = await HttpCluster.start();
  for (const header of ["x-consul-namespace", "x-consul-partition"]) {
    assertEquals((await http.ask("PUT", "/v1/kv/k", { [header]: "team" }))[0], 400);
    assertEquals((await http.ask("GET", "/v1/kv/k", { [header]: "default" }))[0], 404);
  }
  for (
    const [tenant, status] of [[{ Namespace: "team" }, 400], [{ partition: "p" }, 400], [
      { Namespace: "" },
      200,
    ]] as const
  ) {
    const body = JSON.stringify([{ KV: { Verb: "set", Key: "k", ...tenant } }]);
    assertEquals((await http.ask("PUT", "/v1/txn", { body }))[0], status);
    assertEquals((await http.ask("PUT", "/v1/session/create", { body: JSON.stringify(tenant) }))[0], status);
  }
});
