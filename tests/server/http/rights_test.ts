import { auditLog } from "../../../src/server/logs/audit_log.ts";
import { BURST_LINES } from "../../../src/server/logs/log_budget.ts";
import type { AuditRecord } from "../../../src/server/http/access/audit.ts";
import { makeLinksRelative } from "../../../src/server/http/http_router.ts";
import { HttpResponse } from "../../../src/server/http/responses.ts";
import { LiveCluster } from "../../../src/learn/lab/model/live.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HANG_MS, until } from "../../support/until.ts";
import { TestTokens } from "./access.ts";
import { HttpCluster } from "./service.ts";

const TOKENS = { a: { write: ["a/"] }, b: { write: ["b/"] }, root: { name: null, write: [""] } };
const as = (token: string, more = {}) => ({ authorization: `Bearer ${token}`, ...more });

systemTest("a removed or narrowed token loses its open watches, and other watches go on", async () => {
  const tokens = new TestTokens({ ...TOKENS, kept: { read: ["a/"] }, narrowed: { read: [""] } });
  await using http = await HttpCluster.start({ tokens });
  const { revision, instance_number } = JSON.parse((await http.ask("PUT", "/values/a/k", as("a")))[2]);
  const paths = [
    `/values/a/k?after=${instance_number}`,
    `/values?prefix=a/&after=${revision}`,
    `/changes?prefix=a/&after=${revisionAt(instance_number + 1) - 1}`,
    `/v1/kv/a/k?index=${revision}`,
  ];
  const watch = (token: string) => Promise.all(paths.map(async (path) => (await http.ask("GET", path, as(token)))[0]));
  const lookups = tokens.lookups;
  const removed = watch("a");
  const narrowed = watch("narrowed");
  const kept = watch("kept");
  // A request looks its token up twice: for its share of the node, and for its rights.
  await until("all watches are open", () => tokens.lookups === lookups + 2 * 3 * paths.length);
  const streams = await Promise.all(
    ["a", "narrowed"].map((token) =>
      fetch(http.url("/events"), { headers: as(token), signal: AbortSignal.timeout(HANG_MS) })
    ),
  );
  tokens.replace({ kept: { write: ["a/"] }, narrowed: { read: ["b/"] } });
  assertEquals([await removed, await narrowed], [[401, 401, 401, 403], paths.map(() => 403)]);
  await Promise.all(streams.map((stream) => stream.text()));
  await http.ask("PUT", "/values/a/k", as("kept"));
  assertEquals(await kept, paths.map(() => 200));
});

systemTest("events and the audit log hold no values, and the log names each token, key and revision", async () => {
  const records: AuditRecord[] = [];
  await using http = await HttpCluster.start({
    tokens: new TestTokens(TOKENS),
    audit: (record) => records.push(record),
    hasEvents: true,
  });
  const streams = await Promise.all(["b", "root"].map((token) => fetch(http.url("/events"), { headers: as(token) })));
  const body = "swordfish";
  const { revision } = JSON.parse((await http.ask("PUT", "/values/a/classified", as("a", { body, name: "B" })))[2]);
  await http.ask("PUT", "/values/a/classified", as("a", { body, "if-none-match": "*" }));
  await http.ask("GET", "/values?prefix=a/", as("a"));
  await http.ask("PUT", "/v1/kv/a/classified?token=b", { body });
  await http.ask("GET", "/v1/kv/a/classified?token=swordfish");
  const lines: string[] = [];
  const log = auditLog("A", false, (line) => lines.push(line), { set: () => 1, clear: () => {} } as never);
  records.forEach(log.add);
  assertEquals(lines, [
    `audit: token a at 127.0.0.1: set "a/classified": chosen, revision ${revision}`,
    'audit: token a at 127.0.0.1: set "a/classified": not chosen',
    'audit: token b at 127.0.0.1: write "a/classified": forbidden',
    'audit: unnamed client at 127.0.0.1: "/v1/kv/a/classified": unauthorized',
  ]);
  assert(!JSON.stringify(records).includes(body));
  for (let i = 0; i < 2 * BURST_LINES; i++) [records[0]!, records[3]!].forEach(log.add);
  assertEquals(lines.length, 3 + 3 * BURST_LINES, "only anonymous refusals are left out");

  await http.closeServices();
  const [redacted, whole] = await Promise.all(streams.map((stream) => stream.text()));
  assertEquals([redacted, whole].map((text) => /swordfish|classified/.test(text!)), [false, true]);
  const lab = new LiveCluster();
  for (const [, event] of redacted!.matchAll(/^data: (.*)/gm)) lab.take(event!);
  assertMatch(lab.lines.join(), /chose \(hidden/);
});

systemTest("a lease belongs to the name of its token, on every node and in every page", async () => {
  const tokens = new TestTokens({ ...TOKENS, rotated: { name: "a", write: ["a/"] } });
  await using http = await HttpCluster.start({ tokens });
  const txn = async (token: string, ...steps: object[]) =>
    (await http.ask("POST", "/txn", as(token, { body: JSON.stringify(steps), name: "B" })))[0];
  const grants = (...ids: string[]) => ids.map((lease) => ({ op: "grant", lease, note: "token a\n" }));
  assertEquals([await txn("a", ...grants("3", "6", "7")), await txn("b", ...grants("1", "2", "4", "5", "8"))], [
    200,
    200,
  ]);
  const seen = [];
  for (let path: string | undefined = "/leases?limit=1"; path !== undefined;) {
    const response: Response = await fetch(http.url(path), { headers: as("a") });
    seen.push(...await response.json());
    path = /<(.*)>/.exec(response.headers.get("link") ?? "")?.[1];
  }
  assertEquals(seen, ["3", "6", "7"].map((lease) => ({ lease, ttl_ms: null, token: "a" })));
  const ask = async (token: string, method: string, id: string) =>
    (await http.ask(method, `/leases/${id}`, as(token, { name: "C" })))[0];
  assertEquals([await ask("b", "DELETE", "3"), await ask("rotated", "DELETE", "3"), await ask("a", "PUT", "3")], [
    403,
    200,
    404,
  ]);
  assertEquals(await txn("a", { op: "grant", lease: "9", note: "x".repeat(200) }), 400);

  await txn("root", { op: "grant", lease: "old" });
  assertEquals(await ask("a", "PUT", "old"), 403);
  await txn("root", { op: "set", key: "a/leader", value: "", lease: "old" });
  await until(
    "C has the key",
    async () => (await http.ask("GET", "/values/a/leader?local", as("a", { name: "C" })))[0] === 200,
  );
  assertEquals([await ask("a", "PUT", "old"), await ask("a", "DELETE", "old"), await ask("b", "PUT", "old")], [
    200,
    403,
    403,
  ]);
});

systemTest("links and redirects stay under a proxy's path", async () => {
  await using http = await HttpCluster.start();
  for (const key of ["a/1", "a/2"]) await http.ask("PUT", `/values/${key}?ttl=1h`);
  for (
    const [path, target] of [["/values?prefix=a/&limit=1", "/values"], ["/leases?limit=1", "/leases"], [
      "/v1/kv/a//1",
      "/v1/kv/a/1",
    ], ["/v1//status/peers", "/v1/status/peers"]]
  ) {
    const { headers, body } = await fetch(http.url(path!), {
      headers: { "x-forwarded-prefix": "/p" },
      redirect: "manual",
    });
    await body?.cancel();
    const link = headers.get("location") ?? /<(.*)>/.exec(headers.get("link")!)![1]!;
    assertEquals(new URL(link, `https://proxy.test/p${path}`).pathname, `/p${target}`);
  }
  assertEquals((await http.ask("GET", "/v1/kv?keys"))[2], '["a/1","a/2"]');
  assertEquals((await http.ask("DELETE", "/v1/kv?recurse"))[0], 400);
});

Deno.test("a relative link allows for the dot segments that a client resolves", () => {
  for (const path of ["/v1/kv/a/../b", "/v1/kv/./b", "/v1/kv//a/./b/"]) {
    const response = new HttpResponse(301, null, { location: "/v1/kv/b" });
    makeLinksRelative(response, path);
    assertEquals(new URL(response.headers.get("location")!, `https://proxy.test/p${path}`).pathname, "/p/v1/kv/b");
  }
});
