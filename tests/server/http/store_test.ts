// Revisions, prefixes, transactions, leases and binary values over HTTP.
import { parseDuration, RequestError } from "../../../src/server/http/requests.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { readMetrics } from "./open_metrics.ts";
import { HttpCluster } from "./service.ts";

async function call(http: HttpCluster, ...request: Parameters<HttpCluster["ask"]>) {
  const [status, etag, body] = await http.ask(...request);
  return { status, etag: etag!, json: /^[[{]/.test(body) ? JSON.parse(body) : body };
}

for (const query of ["", "?binary"]) {
  systemTest(
    `only the last of concurrent writers passes If-Match with its own ETag: PUT /values/k${query}`,
    async () => {
      await using http = await HttpCluster.start({ master: true });
      const path = `/values/k${query}`;
      let hasSharedInstance = false;
      for (let round = 0; !hasSharedInstance; round++) {
        assert(round < 100, "no two writes shared an instance");
        const writes = await Promise.all([..."abcdefgh"].map((body) => call(http, "PUT", path, { body })));
        hasSharedInstance = new Set(writes.map(({ json }) => json.instance_number)).size < writes.length;
        assertEquals(new Set(writes.map(({ json }) => json.revision)).size, writes.length);
        const [last, ...replaced] = writes.sort((a, b) => b.json.revision - a.json.revision);
        const current = await http.ask("GET", path);
        assertEquals(current[1], last!.etag);
        for (const { etag, json } of replaced) {
          assertEquals((await http.ask("PUT", path, { body: "x", "if-match": etag }))[0], 412);
          assertEquals((await http.ask("DELETE", `/values/k?cas=${json.revision}`))[0], 412);
          assertEquals(await http.ask("GET", `/values/k?after=${etag}`), current);
        }
        assertEquals((await http.ask("PUT", path, { body: "x", "if-match": last!.etag }))[0], 200);
      }
    },
  );
}

systemTest("a prefix is listed in order, watched through writes and deletions, and deleted", async () => {
  await using http = await HttpCluster.start();
  const list = (after = "") => call(http, "GET", `/values?prefix=app/${after && `&after=${after}`}`, { name: "B" });
  const keysOf = ({ json }: { json: { key: string }[] }) => json.map(({ key }) => key);
  const empty = await list();
  assertEquals([empty.status, empty.json], [200, []]);

  const waiting = list(empty.etag);
  await http.ask("PUT", "/values/apple", { body: "outside the prefix" });
  const { json: { revision } } = await call(http, "PUT", "/values/app/b", { body: "2" });
  assertEquals((await waiting).json, [{ key: "app/b", value: "2", revision, lease: null, flags: null }]);
  await http.ask("PUT", "/values/app/a", { body: "1" });
  const both = await list();
  assertEquals(keysOf(both), ["app/a", "app/b"]);
  assertEquals((await call(http, "GET", "/values?prefix=app/&keys")).json, ["app/a", "app/b"]);
  assertEquals((await http.ask("GET", "/values?prefix=app/", { "if-none-match": both.etag }))[0], 304);
  assertEquals(await list("999999999999"), both, "a revision from another cluster ends the wait");

  const [, all] = await http.ask("GET", "/values");
  assertEquals((await http.ask("DELETE", "/values?prefix=app/"))[0], 200);
  assertEquals(keysOf(await list(both.etag)), []);
  assertEquals((await call(http, "GET", `/values?after=${all}`)).json, { apple: "outside the prefix" });
});

systemTest("?cas and /txn write all or nothing", async () => {
  await using http = await HttpCluster.start();
  const put = (cas: number) => call(http, "PUT", `/values/a?cas=${cas}`, { body: "1" });
  const { json: { revision } } = await put(0);
  assertEquals([(await put(0)).status, (await put(revision + 1)).status], [412, 412]);
  assertEquals((await call(http, "GET", "/values/a?json")).json, {
    key: "a",
    value: "1",
    revision,
    lease: null,
    flags: null,
  });
  const move = (ifRevision: number) => {
    const steps = [{ op: "set", key: "b", value: "1", flags: null }, { op: "delete", key: "a", ifRevision }];
    return call(http, "POST", "/txn", { body: JSON.stringify(steps) });
  };
  const { status, json } = await move(revision + 1);
  assertEquals([status, json.failed_step, json.failure], [412, 1, "mismatch"]);
  assert(json.reason.startsWith("steps[1] failed"), json.reason);
  assertEquals((await put(0)).json.reason, 'the key "a" exists');
  assertEquals((await call(http, "GET", "/values")).json, { a: "1" });
  assertEquals((await move(revision)).status, 200);
  assertEquals((await call(http, "GET", "/values")).json, { b: "1" });
});

systemTest("keys expire with their lease, which can be renewed and revoked", async () => {
  await using http = await HttpCluster.start();
  const { json: { lease } } = await call(http, "POST", "/leases?ttl=3600");
  await http.ask("PUT", `/values/shared?lease=${lease}`, { body: "x" });
  assertEquals((await call(http, "GET", "/leases")).json, [{ lease, ttl_ms: 3_600_000 }]);
  assertEquals((await call(http, "GET", `/leases/${lease}?details`)).json.keys, ["shared"]);
  const metrics = readMetrics((await http.ask("GET", "/metrics", { accept: "application/openmetrics-text" }))[2]);
  assertEquals(["keys", "leases", "limit_bytes"].map((name) => metrics.get(`paxos_store_${name}`)), [1, 1, 256e6]);
  const statuses = [];
  for (const method of ["PUT", "GET", "DELETE", "PUT", "GET", "DELETE"]) {
    statuses.push((await http.ask(method, `/leases/${lease}`))[0]);
  }
  assertEquals(statuses, [200, 200, 200, 404, 404, 404]);
  assertEquals((await http.ask("GET", "/values/shared"))[0], 404);
  assertEquals((await http.ask("PUT", `/values/shared?lease=${lease}`, { "if-none-match": "*" }))[0], 412);

  const sentMs = performance.now();
  const { etag, json } = await call(http, "PUT", "/values/own?ttl=200ms", { body: "x", "if-none-match": "*" });
  assertEquals((await http.ask("GET", `/values/own?after=${etag}`, { name: "C" }))[0], 404);
  assert(performance.now() - sentMs >= 200);
  assertEquals((await http.ask("PUT", `/leases/${json.lease}`))[0], 404);
});

systemTest("binary values are opt-in and arrive unchanged", async () => {
  await using http = await HttpCluster.start();
  const bytes = Uint8Array.from({ length: 5000 }, (_, index) => index);
  await (await fetch(http.url("/values/b?binary"), { method: "PUT", body: bytes })).text();
  assertEquals(await (await fetch(http.url("/values/b?binary", "B"))).bytes(), bytes);
  const { json: [{ value, base64 }] } = await call(http, "GET", "/values?prefix=");
  assertEquals([value, base64], [null, bytes.toBase64()]);
  assertEquals((await http.ask("GET", "/values/b"))[0], 406);
  assertEquals((await call(http, "GET", "/values")).json, {});
  assertEquals((await http.ask("PUT", "/values/b", { body: "text", "if-match": "*" }))[0], 200);
});

systemTest("misplaced parameters and malformed transactions are refused, never ignored", async () => {
  await using http = await HttpCluster.start();
  await http.ask("PUT", "/values/k", { body: "kept" });
  const cases: [request: string, status: number, more?: Record<string, string>][] = [
    ...["ttl=0", "ttl=0s", "ttl=", "ttl=1s&ttl=2s", "ttl=1s&lease=x", "cas=x", "cas=", "prefix=k", "lease=a b"]
      .map((query): [string, number] => [`PUT /values/k?${query}`, 400]),
    ...["ifRevision=1", "revision=1", "expect=zz", "if-match=1", "CAS=1", "TTL=30s", "tll=30s", "expires=30", "laese=x"]
      .map((query): [string, number] => [`PUT /values/k?${query}`, 400]),
    ...["prefx=k", "perfix=k", "keys", "prefix=k&offset=1", "afer=1"]
      .map((query): [string, number] => [`GET /values?${query}`, 400]),
    ["DELETE /values/k?prevValue=x", 400],
    ["DELETE /values?prefix=k&dry", 400],
    ["GET /leases?_=1", 400],
    ["GET /values/k?_=1&_=2&t=1&v=2&rev=3&cache=no&nocache&expires=4", 200],
    ["PUT /values/k?_=1&t=1&ts=1&cb=2&cache=no&local", 200, { body: "kept" }],
    ["PUT /kv/k", 404],
    ["PUT /status", 405],
    ["PUT /values/k?cas=0", 400, { "if-match": "*" }],
    ["DELETE /values/k?ttl=1s", 400],
    ["DELETE /values/k?recurse", 400],
    ["DELETE /values/k?prefix", 400],
    ["DELETE /values?prefix=", 400],
    ["DELETE /values?prefix=k&cas=1", 400],
    ["DELETE /values?prefix=k", 400, { "if-match": '"1"' }],
    ["PUT /values?prefix=k", 405],
    ["GET /values/k?prefix", 400],
    ["GET /values?prefix=k&after=soon", 400],
    ["GET /txn", 405],
    ["POST /txn", 400, { body: "[" }],
    ["POST /txn", 400, { body: '[{"op":"delete","key":"k","ifRevison":1}]' }],
    ["POST /txn?ttl=1s", 400, { body: '[{"op":"delete","key":"k"}]' }],
    ["POST /txn", 413, { body: " ".repeat(2_000_001) }],
    ["POST /leases", 400],
    ["PUT /leases/x?ttl=1s", 400],
    ["DELETE /leases", 405],
  ];
  for (const [request, status, more] of cases) {
    const [method, ...path] = request.split(" ");
    assertEquals((await http.ask(method!, path.join(" "), more))[0], status, request);
  }
  assertEquals((await call(http, "GET", "/values")).json, { k: "kept" });
  const advised = /use (\S+)PREFIX/.exec((await http.ask("GET", "/values?keys"))[2]!)?.[1];
  assertEquals((await call(http, "GET", `${advised}`)).json, ["k"]);
});

systemTest("parameters that ask for no condition, expiry or filter are ignored", async () => {
  await using http = await HttpCluster.start();
  for (const query of ["json", "JSON", "case=17", "car=1", "asc", "tty=1", "least=1", "wait=30", "recursive=false"]) {
    assertEquals((await http.ask("PUT", `/values/k?${query}`, { body: query }))[0], 200, query);
    assertEquals((await http.ask("GET", "/values/k"))[2], query);
  }
  await http.ask("PUT", "/values/k", { body: "on" });
  for (const query of ["after=0&wait=30", "watch", "ttl=60", "cas=1", "lease=x", "alter=1", "json&binary"]) {
    const { status, json } = await call(http, "GET", `/values/k?${query}`);
    assertEquals([status, json], [200, "on"], query);
  }
  for (const query of ["json", "json&json", "binary", "recurse", "recursive=true", "limit=0"]) {
    assertEquals((await call(http, "GET", `/values?${query}`)).json, { k: "on" }, query);
  }
  assertEquals((await call(http, "GET", "/values?prefix=k&keys&json")).json, ["k"]);
  for (const query of ["json", "binary"]) {
    await http.ask("PUT", "/values/k", { body: "on" });
    assertEquals((await http.ask("DELETE", `/values/k?${query}`))[0], 200, query);
    assertEquals((await http.ask("GET", "/values/k"))[0], 404, query);
  }
});

systemTest("a watch on the revision that the next write will get is answered at once", async () => {
  await using http = await HttpCluster.start();
  const { json } = await call(http, "PUT", "/values/k", { body: "old" });
  // A client of an earlier cluster may hold it. Waiting would hide the write that gets this revision.
  const next = revisionAt(json.instance_number + 1);
  for (const path of [`/values?prefix=k&after=${next}`, `/v1/kv/k?index=${next}`]) {
    const response = await fetch(http.url(path), { signal: AbortSignal.timeout(20_000) });
    assertEquals([response.status, (await response.json()).length], [200, 1], path);
  }
});

Deno.test("durations need units, and may combine them", () => {
  const texts = ["0", "10.0s", "15000ms", "1h30m", ".5s", "1µs", "2d"];
  assertEquals(texts.map((text) => parseDuration("it", text)), [0, 10_000, 15_000, 5_400_000, 500, 1, 172_800_000]);
  for (const text of ["", "5", "-1s", "s", "1s ", "x1s", "1e3s", "400d"]) {
    assertThrows(() => parseDuration("it", text), RequestError, "must be a duration");
  }
});

systemTest("?after= waits for the current revision of a key, but not for the ETag of another cluster", async () => {
  await using http = await HttpCluster.start();
  const { json: { revision } } = await call(http, "PUT", "/values/k", { body: "old" });
  const waiting = ["", "&json"].map((format) => call(http, "GET", `/values/k?after=${revision}${format}`));
  for (let i = 1; i <= 3; i++) assertEquals((await call(http, "GET", `/values/k?after=${revision + i}`)).json, "old");
  await http.ask("PUT", "/values/k", { body: "new" });
  assertEquals((await Promise.all(waiting)).map(({ json }) => json.value ?? json), ["new", "new"]);
});

systemTest("a full store's refusal does not repeat the whole value", async () => {
  await using http = await HttpCluster.start();
  await (await http.servers.client()).setQuota(3000);
  const body = "x".repeat(1600);
  await http.ask("PUT", "/values/a", { body });
  const { status, json } = await call(http, "PUT", "/values/b", { body });
  assertEquals([status, json.value], [507, `${"x".repeat(100)}...`]);
});

systemTest("/changes waits for whole transactions, resumes on another node, and reports a gap", async () => {
  await using http = await HttpCluster.start();
  const changes = (query: string, name = "A") => call(http, "GET", `/changes?${query}`, { name });
  const start = (await changes("prefix=p/")).json.revision;
  const waiting = changes(`prefix=p/&after=${start}`, "B");
  const body = JSON.stringify(["p/b", "p/a", "q"].map((key) => ({ op: "set", key, value: "v" })));
  const { revision } = (await call(http, "POST", "/txn", { body })).json;
  const { json: first } = await waiting;
  const written = ["p/a", "p/b"].map((key) => ({ key, value: "v", revision, lease: null, flags: null }));
  assertEquals(first.changes, [{ revision, written, deleted: [] }]);
  await call(http, "DELETE", "/values/p/a");
  assertEquals((await changes(`key=p/a&after=${first.revision}`, "C")).json.changes[0].deleted, ["p/a"]);
  assertEquals((await changes("key=p/a&after=0")).json.changes.length, 2, "the history begins with the cluster");
  await http.trimHistory();
  const bad = [
    "key=p/a&after=0",
    `key=k&after=${2 ** 50}`,
    "after=1",
    "key=k&prefix=k",
    "key=k&after=x",
    "key=k&from=1",
  ];
  assertEquals(await Promise.all(bad.map(async (query) => (await changes(query)).status)), [
    410,
    410,
    400,
    400,
    400,
    400,
  ]);
});
