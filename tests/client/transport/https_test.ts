import { Candidacy } from "../../../src/cli/elect/candidacy.ts";
import { run } from "../../../src/cli/run.ts";
import { pause } from "../../../src/client/transport/call_timers.ts";
import { ConfigurationError, LeaseError, PaxosClient, WatchRefusedError } from "../../../src/client/client.ts";
import { checkedUrl } from "../../../src/client/transport/https/credentials.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import { Service } from "../../../src/client/jobs/service.ts";
import { BRIEF_STATUS } from "../../../src/protocol/requests.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../assert.ts";
import { FakeTerminal } from "../../cli/fake_terminal.ts";
import { TestTokens } from "../../server/http/access.ts";
import { CASES } from "../../server/http/route_cases.ts";
import { HttpCluster } from "../../server/http/service.ts";
import { longTest } from "../../permissions.ts";

const APP = { name: "app", write: ["app/"] };
const token = "app";
const summary = (found: { outcome: string }) => found.outcome + ("denied" in found ? ", denied" : "");

async function start(options: Parameters<typeof HttpCluster.start>[0] = {}) {
  const tokens = new TestTokens({ app: APP });
  const http = await HttpCluster.start({ tokens, ...options });
  const tokenFile = `${http.servers.directory}/token`;
  Deno.writeTextFileSync(tokenFile, "app\n");
  return Object.assign(http, { tokens, tokenFile });
}

/** A proxy under the path /paxos. */
function proxy(
  target: string,
  handle: (operation: string, pass: () => Promise<Response>, timeoutMs: number) => Response | Promise<Response>,
) {
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const { headers, url } = request;
    const body = await request.text();
    return handle(JSON.parse(body).operation, async () => {
      const response = await fetch(target + url.split("/paxos")[1], { method: "POST", headers, body });
      return new Response(await response.text(), { status: response.status });
    }, JSON.parse(body).timeoutMs);
  });
  return Object.assign(server, { urls: [`http://127.0.0.1:${server.addr.port}/paxos/`] });
}

Deno.test("a token goes over plain HTTP only to loopback, and errors show no password", () => {
  for (const url of ["http://localhost:1", "http://[::1]:1", "https://a.test/path"]) {
    assertEquals(checkedUrl(`${url}/`), url);
  }
  for (
    const url of ["http://a.test", "http://127.a.test", "a.test:80", "", "https://u:hush@a.test", "https://a.test?hush"]
  ) {
    assert(!assertThrows(() => checkedUrl(url), ConfigurationError).message.includes("hush"));
  }
});

longTest("one URL reaches every node and the master, and a large value is uploaded once", async () => {
  await using http = await start({ master: true });
  let uploads = 0;
  await using slow = proxy(
    http.urls[1],
    (operation, pass) => operation === "propose" ? (uploads++, pause(300).then(pass)) : pass(),
  );
  using client = await PaxosClient.open({ urls: slow.urls, token });
  assertEquals(client.nodes, ["A", "B", "C"]);
  for (const node of client.nodes) assertEquals(summary(await client.get({ key: "app/k", node })), "value");
  assertEquals([summary(await client.kv.put("app/k", "x".repeat(1e6))), uploads], ["chosen", 1]);
  for (const url of http.urls) {
    using fresh = await PaxosClient.open({ urls: [url], token });
    assertEquals(fresh.preferredNode, (await client.status("A"))!.master);
  }
});

longTest("a brief status has the node's clock over HTTP too, which an archive's follower needs", async () => {
  await using http = await start();
  using client = await PaxosClient.open({ urls: http.urls, token });
  const beganMs = Date.now();
  assert((await client.status("A", BRIEF_STATUS))!.clockMs! >= beganMs - 1000);
});

longTest("a refusal is final despite a dead URL, but unknown if an earlier attempt's answer was lost", async () => {
  await using http = await start();
  await using lossy = proxy(http.urls[0], async (operation, pass) => {
    const response = await pass();
    if (operation !== "propose" || !response.ok) return response;
    http.tokens.replace({ app: { read: ["app/"] } });
    return new Response("", { status: 502 });
  });
  const down = proxy(http.urls[0], (_, pass) => pass());
  await down.shutdown();
  using client = await PaxosClient.open({ urls: [...down.urls, ...lossy.urls], token });
  assertEquals(summary(await client.kv.put("other", "v")), "not_chosen, denied");
  assertEquals(summary(await client.update(() => "v")), "not_chosen, denied");
  assertEquals(summary(await client.kv.put("app/k", "v")), "unknown");
  const found = await client.get({ key: "app/k" });
  assertEquals(found.outcome === "value" && found.value, "v");
});

longTest(
  "a write that a proxy repeats while its token loses the right is unknown, and the next is denied",
  async () => {
    await using http = await start();
    for (const after of [{}, { app: { read: ["app/"] } }]) {
      http.tokens.replace({ app: APP });
      await using repeating = proxy(http.urls[0], async (operation, pass) => {
        if (operation === "propose") await pass().then(() => http.tokens.replace(after));
        return pass();
      });
      using client = await PaxosClient.open({ urls: repeating.urls, token });
      assertEquals(summary(await client.kv.put("app/k", "v", { node: "A" })), "unknown");
      assertEquals(summary(await client.kv.put("app/k", "v", { node: "A" })), "not_chosen, denied");
    }
  },
);

longTest("an address that rejects every request fails no call", async () => {
  await using http = await start();
  let losses = 0;
  await using wrong = proxy("", () => new Response("", { status: 400 }));
  await using lossy = proxy(http.urls[0], (_, pass) => losses-- > 0 ? new Response("", { status: 502 }) : pass());
  using client = await PaxosClient.open({ urls: [...wrong.urls, ...lossy.urls], token });
  losses = 2;
  assertEquals(summary(await client.get({ key: "app/k", node: "A" })), "value");
});

longTest("a retried long poll gets only the remaining time of its call", async () => {
  await using http = await start();
  const { promise: repeated, resolve } = Promise.withResolvers<void>();
  const timeouts: number[] = [];
  await using front = proxy(http.urls[0], (operation, pass, timeoutMs) => {
    if (operation !== "changes") return pass();
    if (timeouts.push(timeoutMs) === 2) resolve();
    return new Response("", { status: 502 });
  });
  using client = await PaxosClient.open({ urls: front.urls, token });
  client.changes({ key: "app/k", prefix: false, after: 0, waits: true, timeoutMs: 60_000 });
  await repeated;
  assert(timeouts[0] !== timeouts[1], "each repetition has only the remaining time");
});

longTest("a rotated token fails no call, and a removed one ends watches, leases and elect", async () => {
  await using http = await start();
  using client = await PaxosClient.open({ urls: http.urls, tokenFile: http.tokenFile });
  const keys = client.kv.watch("app/k", { from: 0 });
  await keys.next();
  const change = keys.next();
  const lease = await client.acquire("app/lock", { ttlMs: 3000 });
  Deno.writeTextFileSync(http.tokenFile, "next");
  http.tokens.replace({ next: APP });
  assertEquals(summary(await client.kv.put("app/k", "v")), "chosen");
  assertEquals((await change).value?.written[0]?.text, "v");

  const { promise: ended, resolve } = Promise.withResolvers<null>();
  const log = () => {};
  const elect = (key = "app/service") =>
    new Candidacy({
      ...{ client: new HolderWrites(client), key, log },
      contender: new Service({ ttlMs: 4000, value: "a", waitMs: Infinity, deleteCommand: "", configHint: "", log }),
      start: () => (http.tokens.replace({}), { ended, extend() {}, signal() {}, stop: () => resolve(null) }),
    }).run();
  const [code] = await Promise.all([
    elect(),
    assertRejects(() => keys.next(), WatchRefusedError, "401"),
    assertRejects(() => Array.fromAsync(client.kv.watch("app/k")), WatchRefusedError, "401"),
    assertRejects(() => client.watch({ key: "app/k" }).next(), WatchRefusedError, "401"),
    assertRejects(() => client.acquire("app/lock"), LeaseError, "401"),
    new Promise((resolve) => lease.signal.addEventListener("abort", resolve)),
  ]);
  assertEquals([code, await elect()], [143, 124]);
  // This time, the command has lost its lease before the first refusal.
  http.tokens.replace({ next: APP });
  assertEquals(await elect("app/expired"), 143);
});

longTest("open explains a wrong address or token, and outlasts an outage", async () => {
  await using http = await start();
  let status = 0;
  const headers = { location: http.url("/rpc") };
  await using front = proxy(http.urls[0], (_, pass) => status ? new Response("", { status, headers }) : pass());
  const open = () => PaxosClient.open({ urls: front.urls, token });
  for (const [code, text] of [[307, "redirects"], [404, "no /rpc"], [401, "token"], [200, "not a node"]] as const) {
    status = code;
    await assertRejects(open, ConfigurationError, text);
  }
  status = 503;
  using client = await open();
  const written = client.kv.put("app/k", "v");
  status = 0;
  assertEquals([summary(await written), client.nodes], ["chosen", ["A", "B", "C"]]);
});

longTest("CLI commands request no key outside the token's prefix", async () => {
  const refusals: unknown[] = [];
  await using http = await start({ audit: (record) => void (record.outcome === "forbidden" && refusals.push(record)) });
  const config = `${http.servers.directory}/app.json`;
  const file = `${http.servers.directory}/keys.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ urls: http.urls, tokenFile: "token" }));
  const codes = {
    "kv put app/a 1": 0,
    "propose --key app/b 2": 0,
    "kv put app/c 3 --ttl 1h": 0,
    "get --key app/b": 0,
    "kv list app/": 0,
    [`kv export app/ --output ${file}`]: 0,
    "kv del app/ --prefix": 0,
    [`kv import ${file}`]: 0,
    "kv history app/a": 0,
    "lease grant 1h": 0,
    "lease list": 0,
    "jobs app/": 1,
    "quota": 0,
    "status --json": 0,
    "remove C": 2,
  };
  for (const [line, code] of Object.entries(codes)) {
    const terminal = new FakeTerminal();
    const found = await run([...line.split(" "), "--config", config], terminal);
    assertEquals([found, refusals], [code, []], `${line}: ${JSON.stringify(terminal)}`);
  }
  for (const verb of ["list", "export"]) {
    assertEquals(await run(["kv", verb, "--config", config], new FakeTerminal()), 1);
  }
  assertEquals(
    await run(["kv", "get", "app/a", "--url", http.urls.join(), "--token-file", http.tokenFile], new FakeTerminal()),
    0,
  );
});

longTest("/rpc answers damaged requests without an internal error, and refuses another cluster's", async () => {
  await using http = await start();
  const post = (body: string, query = "") => http.ask("POST", `/rpc${query}`, { body, authorization: "Bearer app" });
  const junk = ["null", "-1", "1e99", "[]", "{}", '"__proto__"', '"\\ud800"', ""];
  let turn = 0;
  for (const [need, , json] of CASES["/rpc"]!) {
    const text = need.endsWith("all") ? "" : JSON.stringify(json);
    for (const { 0: word, index } of text.matchAll(/"[^"]*"|\w+/g)) {
      const body = text.slice(0, index) + junk[turn++ % junk.length] + text.slice(index + word.length);
      assert([200, 400, 403].includes((await post(body))[0]), body);
    }
  }
  for (const body of junk) assertEquals((await post(body))[0], 400, body);
  for (const query of ["", "?node=B"]) {
    const [, , reply] = await post('{"operation":"open","requestId":"1","clusterId":"earlier"}', query);
    assertEquals(JSON.parse(reply).response.cause, "other_cluster");
  }
});
