// The list of shortages, and the views that show it.
import type { FindingCode } from "../../../src/protocol/diagnostic.ts";
import type { NodeFinding } from "../../../src/server/http/findings.ts";
import { CapacityMonitor } from "../../../src/server/host/capacity_monitor.ts";
import { RecentRefusals } from "../../../src/node/status/recent_refusals.ts";
import { type Levels, statusFindings, WRITE_REFUSED } from "../../../src/node/status/findings.ts";
import { MAX_KEYS } from "../../../src/store/limits.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { startWithTokens, TOKEN_A, TOKEN_B } from "./token_cluster.ts";

const USAGE = { bytes: 0, maxBytes: 1000, quota: 1000, keys: 0, leases: 0, leaseBytes: 0, maxLeaseBytes: 1000 };
const refusal = (code: string, token?: string) => ({
  code: code as FindingCode,
  ...(token && { token }),
  text: code,
  next: "act",
});

Deno.test("the store's usage produces a finding at each threshold", () => {
  const codesAt = (usage: object, more: Levels = {}) =>
    statusFindings("A", { usage: { ...USAGE, ...usage }, ...more }).map(({ code }) => code);
  assertEquals(codesAt({ bytes: 899, leaseBytes: 799, keys: 0.9 * MAX_KEYS - 1 }), []);
  assertEquals(codesAt({ bytes: 900, leaseBytes: 800, keys: 0.9 * MAX_KEYS }), [
    "full_store",
    "full_leases",
    "full_keys",
  ]);
  assertEquals(codesAt({}, { noRoom: [{ name: "B", resource: "disk" }] }), ["no_room"]);

  const refusals = [refusal(WRITE_REFUSED), refusal("token_bytes", "a")];
  assertEquals(codesAt({}, { refusals }), [WRITE_REFUSED, "token_bytes"]);
  assertEquals(codesAt({ bytes: 1000 }, { refusals }), ["full_store", "token_bytes"]);
});

Deno.test("a refusal is listed once per code and token, for a minute after the last one or until it is over", () => {
  let nowMs = 0;
  let isOver = false;
  const recent = new RecentRefusals(() => nowMs);
  const ofA = refusal("polls", "a");
  const ofB = refusal("polls", "b");
  for (const one of [ofA, ofB, { ...refusal("room"), isOver: () => isOver }]) recent.add(one);
  assertEquals(recent.list(), [ofA, ofB, refusal("room")]);
  [nowMs, isOver] = [60_000, true];
  recent.add(ofB);
  assertEquals(recent.list(), [ofA, ofB]);
  nowMs++;
  assertEquals(recent.list(), [ofB]);
  for (let token = 0; token < 100; token++) recent.add(refusal("polls", `t${token}`));
  assertEquals([recent.list().length, recent.list().at(-1)!.token], [16, "t99"]);
});

Deno.test("the log reports an exhausted resource once per token, and again after ten minutes without it", () => {
  let nowMs = 0;
  const logged: unknown[] = [];
  const monitor = new CapacityMonitor("A", () => ({}) as never, (event) => logged.push(event), () => nowMs);
  const countAt = (atMs: number, ...tokens: string[]) => {
    nowMs = atMs;
    monitor.check({ refusals: tokens.map((token) => refusal("polls", token)) });
    return logged.length;
  };
  assertEquals([countAt(0, "a"), countAt(1000, "a", "b"), countAt(600_000, "a"), countAt(700_000, "a", "b")], [
    1,
    2,
    2,
    3,
  ]);
  assertEquals(logged[0], { kind: "trouble", text: "polls; act" });
});

systemTest("the log, status, doctor, /status and the metrics agree on what has run out, and probes pass", async () => {
  await using it = await startWithTokens({ a: { ...TOKEN_A, maxLeases: 0 }, b: TOKEN_B });
  const get = async (path: string) => (await it.ask("b", `GET ${path}`)).text;
  const warnings = async (): Promise<NodeFinding[]> =>
    JSON.parse(await get("/status")).findings.filter(({ level }: NodeFinding) => level === "warning");
  await it.setQuota(1000);
  assertEquals(await warnings(), []);
  assertEquals((await it.ask("b", "PUT /values/b/1", "x".repeat(950))).status, 200);
  assertEquals((await it.ask("a", "POST /leases?ttl=1h")).status, 507);

  const findings = await warnings();
  assertEquals(findings.map(({ code, token }) => [code, token]), [["full_store", undefined], ["token_leases", "a"]]);
  const status = await it.run("status");
  const doctor = await it.run("doctor");
  const asJson = await it.run("doctor --json");
  assertEquals([status.code, doctor.code, asJson.code], [0, 1, 1]);
  const metrics = await get("/metrics");
  for (const { code, token = "", text, next } of findings) {
    for (const { printed } of [status, doctor]) {
      assertStringIncludes(printed.join(" ").replace(/\s+/g, " "), text.slice(1));
    }
    assertStringIncludes(asJson.printed.join().replaceAll(" ", ""), `"code":"${code}"`);
    assertStringIncludes(metrics, `paxos_findings{code="${code}",level="warning",token="${token}"} 1\n`);
    const isLogged = ([name, event]: [string, object]) =>
      name === "A" && "text" in event && event.text === `${text}; ${next}`;
    await until(`the log has ${code}`, () => it.servers.events.some(isLogged));
  }
  for (const line of ['stored_bytes{token="b"} 963', 'keys{token="b"} 1', 'limit_leases{token="a"} 0']) {
    assertStringIncludes(metrics, `paxos_token_${line}\n`);
  }
  for (const path of ["/readyz", "/healthz", "/livez"]) assertEquals((await it.ask("", `GET ${path}`)).status, 200);
});

systemTest("a write that is too large for the remaining space is a notice, for /status as for doctor", async () => {
  await using it = await startWithTokens();
  const levels = async () =>
    JSON.parse((await it.ask("b", "GET /status")).text).findings
      .flatMap(({ level, code }: NodeFinding) => code === WRITE_REFUSED ? [level] : []);
  await it.setQuota(1000);
  assertEquals((await it.ask("b", "PUT /values/b/1", "x".repeat(2000))).status, 507);
  assertEquals(await levels(), ["notice"]);
  const { code, printed } = await it.run("doctor");
  assertEquals(code, 0);
  assertStringIncludes(printed.join("\n"), "has refused a write");
  await it.setQuota(5000);
  assertEquals(await levels(), []);
});
