// The Consul API, without third-party programs.
import { CONSUL_API } from "../../../src/server/consul/api.ts";
import { responseTo } from "../../../src/server/http/requests.ts";
import { text } from "../../../src/server/http/responses.ts";
import { MAX_LONG_POLLS } from "../../../src/server/http/shares.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../assert.ts";
import { HttpCluster, pollsOf } from "../http/service.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { ask } from "./programs.ts";
import { fullAccess } from "../http/access.ts";
import { received, requestTo } from "../http/messages.ts";

const txn = (...operations: object[]) => operations.map((KV) => ({ KV }));

systemTest("Consul keys are native keys, with 64-bit flags and an index on every read", async () => {
  await using http = await HttpCluster.start();
  const [a, b] = http.urls;
  const absent = await ask(a, "GET", "kv/app/k");
  assertEquals([absent.status, absent.text, absent.index > 0], [404, "", true]);
  const created = ask(b, "GET", `kv/app/k?index=${absent.index}`);
  await http.ask("PUT", "/values/app/k", { body: "native" });
  const { index, json: [pair] } = await created;
  assertEquals(pair, {
    LockIndex: 0,
    Key: "app/k",
    Flags: 0,
    Value: btoa("native"),
    CreateIndex: index,
    ModifyIndex: index,
  });

  const flags = 2n ** 64n - 1n;
  assertEquals((await ask(a, "PUT", `kv/app/k?cas=${index}&flags=${flags}`, "consul")).text, "true");
  assertEquals((await http.ask("GET", "/values/app/k"))[2], "consul");
  await ask(a, "PUT", "txn", `[{"kv":{"verb":"set","KEY":"app/t","Flags":${flags - 1n},"Value":null}}]`);
  const both = await ask(b, "GET", "kv/app/?recurse");
  assertMatch(both.text, new RegExp(`"Flags":${flags},.*"Flags":${flags - 1n},"Value":null`));

  const deleted = ask(b, "GET", `kv/app/?keys&index=${both.index}&wait=1m`);
  const gone = ask(b, "GET", `kv/app/t?index=${both.json[1].ModifyIndex}`);
  await ask(a, "DELETE", "kv/app/t");
  assertEquals((await gone).status, 404);
  assertEquals((await deleted).json, ["app/k"]);
  assertEquals((await ask(b, "GET", "kv/app/k?raw&index=18446744073709551615")).text, "consul", "from another cluster");
});

systemTest("concurrent transactions get distinct indexes, and a failed one names its operation", async () => {
  await using http = await HttpCluster.start({ master: true });
  const [a] = http.urls;
  const writes = await Promise.all(
    Array.from({ length: 32 }, (_, Flags) => ask(a, "PUT", "txn", txn({ Verb: "set", Key: "k", Flags }))),
  );
  assertEquals(new Set(writes.map(({ json }) => json.Results[0].KV.ModifyIndex)).size, 32);
  const passing = [{ Verb: "set", Key: "new" }, { Verb: "delete-cas", Key: "absent", Index: 5 }];
  const { status, json } = await ask(a, "PUT", "txn", txn(...passing, { Verb: "cas", Key: "k", Index: 1 }));
  assertEquals([status, json.Errors[0].OpIndex], [409, 2]);
  assertEquals((await ask(a, "GET", "kv/?keys")).json, ["k"]);
});

systemTest("sessions can be listed and watched, and lock keys even in a full store", async () => {
  await using http = await HttpCluster.start();
  const [a, b] = http.urls;
  await (await http.servers.client()).setQuota(3000);
  for (let size = 2000, key = 0; size >= 1;) {
    const { status } = await ask(a, "PUT", `kv/${key++}`, "x".repeat(size));
    if (status === 200) continue;
    assertEquals(status, 507);
    size = Math.floor(size / 3);
  }
  const { index } = await ask(b, "GET", "session/list");
  const watch = ask(b, "GET", `session/node/A?index=${index}&wait=1m`);
  const { json: { ID } } = await ask(a, "PUT", "session/create", { name: "job", ttl: "1h", lockdelay: 5, checks: [] });
  const [{ Name, Node, TTL, LockDelay, Behavior }] = (await watch).json;
  assertEquals([Name, Node, TTL, LockDelay, Behavior], ["job", "A", "1h", 5e9, "release"]);
  assertEquals((await ask(a, "GET", "session/node/B")).json, []);
  assertEquals((await ask(b, "PUT", `kv/leader?acquire=${ID}`, "db1")).text, "true");
  assertEquals((await ask(b, "PUT", `kv/leader?release=${ID}`, "db1")).text, "true");
});

systemTest("malformed, oversized and unsupported Consul requests change nothing", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  await ask(a, "PUT", "kv/k", "kept");
  const before = await ask(a, "GET", "kv/?recurse");
  const set = { Verb: "set", Key: "k" };
  const badQueries = [
    "cas=x",
    "cas=",
    "flags=-1",
    `flags=${2n ** 64n}`,
    "acquire=",
    "cas=1&acquire=x",
    "recurse",
    "ttl=1s",
    "ns=x",
  ];
  const badSessions = ["{", [], { TTL: 10 }, { TTL: "10" }, { TTL: "25h" }, { Behavior: "x" }, { Checks: ["web"] }];
  await (await http.servers.client()).setQuota(3000);
  const badOperations = [{ Verb: "x" }, { Key: "" }, { Key: "*" }, { Value: "!" }, { Flags: 1.5 }];
  const cases: [status: number, method: string, path: string, body?: unknown][] = [
    ...badQueries.map((query): [number, string, string] => [400, "PUT", `kv/k?${query}`]),
    ...badSessions.map((body): [number, string, string, unknown] => [400, "PUT", "session/create", body]),
    ...badOperations.map((bad): [number, string, string, unknown] => [400, "PUT", "txn", txn(set, { ...set, ...bad })]),
    [400, "PUT", "kv/"],
    [400, "PUT", "kv/%ff"],
    [400, "PUT", `kv/${"k".repeat(1025)}`],
    [400, "DELETE", "kv/"],
    [400, "DELETE", "kv/k?recurse&cas=1"],
    [400, "GET", "kv/k?index=x"],
    [400, "GET", "kv/k?index=1&wait=5"],
    [400, "PUT", "session/destroy/"],
    [400, "PUT", "txn", "[".repeat(100_000) + "]".repeat(100_000)],
    [404, "PUT", "session/other"],
    [405, "POST", "kv/k"],
    [405, "GET", "session/create"],
    [413, "PUT", "kv/k", "x".repeat(2_000_001)],
    [507, "PUT", "kv/k", new Uint8Array(2900).fill(255)],
    [413, "PUT", "txn", txn(...Array(129).fill(set))],
    [413, "PUT", "session/create", `[${"0,".repeat(900_000)}0]`],
    [400, "GET", `kv/${"k".repeat(1100)}?recurse`],
    [500, "PUT", "kv/k?dc=other"],
    [501, "PUT", "txn", [{ Service: {} }]],
    [501, "PUT", "agent/service/register"],
    [501, "GET", "health/service/web"],
  ];
  for (const [status, ...request] of cases) {
    const answer = await ask(a, ...request);
    assertEquals(answer.status, status, `${JSON.stringify(request).slice(0, 150)}: ${answer.text.slice(0, 200)}`);
  }
  assertEquals(await ask(a, "GET", "kv/?recurse"), before);
  assertEquals((await ask(a, "GET", "session/list")).json, []);
});

longTest("bodies with random fields never cause a server error", async () => {
  await using http = await HttpCluster.start();
  const random = new Random(1);
  const values = [null, true, -1, 0, 1e30, "", "a", "10s", "\ud800", "x".repeat(300), [], [null], {}];
  const mutated = (valid: object) => ({ ...valid, [random.pick(Object.keys(valid))]: random.pick(values) });
  for (let round = 0; round < 100; round++) {
    const Verb = random.pick(["get", "get-tree", "cas", "lock", "delete-tree", "check-session"]);
    const bodies = {
      "txn": txn(mutated({ Verb, Key: "k", Value: "", Flags: 1, Index: 0, Session: "s" })),
      "session/create": mutated({ Name: "", Node: "A", TTL: "1h", LockDelay: "1s", Behavior: "", Checks: [] }),
    };
    for (const [path, body] of Object.entries(bodies)) {
      const { status, text } = await ask(http.urls[0], "PUT", path, body);
      assert(status < 500, `${JSON.stringify(body)}: ${text}`);
    }
  }
});

systemTest("the access rules cover every store route, and Consul routes take Consul's tokens", async () => {
  await using guarded = await HttpCluster.start({ token: "right" });
  await using closed = await HttpCluster.start({ secret: true });
  const writes = [
    ["PUT", "/v1/kv/k"],
    ["DELETE", "/v1/kv/?recurse"],
    ["PUT", "/v1/txn", JSON.stringify(txn({ Verb: "set", Key: "k" }))],
    ...["create", "renew/x", "destroy/x"].map((action) => ["PUT", `/v1/session/${action}`]),
    ["POST", "/txn", "[]"],
    ["POST", "/leases?ttl=1s"],
    ["DELETE", "/leases/x"],
    ["DELETE", "/values?prefix=k"],
  ];
  const reads = [
    ...["/v1/kv/?keys", "/v1/session/list", "/v1/agent/self", "/leases", "/values?prefix="].map((
      path,
    ) => ["GET", path]),
    ["PUT", "/v1/txn", JSON.stringify(txn({ Verb: "get-tree", Key: "k" }))],
  ];
  for (const request of [...writes, ...reads]) {
    const [method, path, body] = request as [string, string, string?];
    const status = async (http: HttpCluster, more = {}) =>
      (await http.ask(method, path, { ...(body && { body }), ...more }))[0];
    const statuses = [
      await status(guarded),
      await status(closed),
      await status(guarded, { origin: "http://a.test", authorization: "Bearer right" }),
    ];
    assertEquals(
      statuses,
      [path.startsWith("/v1/") ? 403 : 401, 403, 403],
      `${method} ${path}`,
    );
  }
  for (const [token, status] of [["right", 200], ["wrong", 403]] as const) {
    assertEquals((await guarded.ask("PUT", `/v1/kv/k?token=${token}`))[0], status);
    assertEquals((await guarded.ask("PUT", "/v1/kv/k", { "x-consul-token": token }))[0], status);
    assertEquals((await guarded.ask("PUT", "/v1/kv/k", { authorization: `Bearer ${token}` }))[0], status);
  }
  assertEquals((await guarded.ask("GET", "/values?token=right"))[0], 401);
});

longTest("without a quorum, reads, writes and the end of a blocking query fail with 500", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  await ask(a, "PUT", "kv/k", "old");
  const { index } = await ask(a, "GET", "kv/k");
  const blocked = ask(a, "GET", `kv/k?index=${index}&wait=2s`);
  await Promise.all(["B", "C"].map((name) => http.servers.stop(name)));
  const others = [ask(a, "PUT", "kv/k?cas=0"), ask(a, "GET", "kv/k"), ask(a, "GET", "kv/k?stale&consistent")];
  assertEquals((await Promise.all([blocked, ...others])).map(({ status }) => status), [500, 500, 500, 500]);
});

longTest("blocking queries count towards the limit on long polls", async () => {
  const stopping = new AbortController();
  const found = { outcome: "value", entries: [], leases: [], revision: 1, nodeInstanceNumber: 1 };
  const client = { kv: { get: () => Promise.resolve(found), leases: () => found } };
  const options = pollsOf(new VirtualCluster().node("A"), client, stopping.signal);
  const block = (path: string) => {
    const url = new URL(`http://localhost/v1/${path}?index=1`);
    return Promise.try(CONSUL_API.route, fullAccess(options), requestTo(url), url).catch(responseTo).then(received);
  };
  const waiting = Array.from({ length: MAX_LONG_POLLS }, () => block("kv/k"));
  for (const path of ["kv/k", "session/list"]) assertStringIncludes(await (await block(path)).text(), "the limit");
  stopping.abort();
  assertEquals(new Set((await Promise.all(waiting)).map(({ status }) => status)), new Set([404]));
});

Deno.test("an unknown outcome or a busy node is a 500, never false", async () => {
  const outcomes = [{ outcome: "unknown" }, { outcome: "not_chosen", cause: "busy" }];
  const requests = [["PUT", "kv/k?cas=1"], ["PUT", "kv/k?acquire=s"], ["DELETE", "kv/k?cas=1"], [
    "PUT",
    "session/renew/s",
  ]];
  for (const outcome of outcomes) {
    const options = pollsOf(new VirtualCluster().node("A"), {
      kv: { txn: () => ({ ...outcome, reason: "no quorum" }) },
    });
    for (const [method = "", path] of requests) {
      const url = new URL(`http://localhost/v1/${path}`);
      const response = await Promise.try(CONSUL_API.route, fullAccess(options), requestTo(url, { method }), url).catch(
        responseTo,
      ).then(received);
      assertEquals(response.status, 500);
      assertStringIncludes(await response.text(), "no quorum");
    }
  }
  assertEquals(CONSUL_API.translate(text(503, "busy")).status, 500);
});
