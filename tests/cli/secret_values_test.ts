// With a secret, values go only to its holders and to tokens. Each HTTP route is checked in routes_test.ts.
import type { PaxosClient } from "../../src/client/client.ts";
import { type NodeEvent, runNode } from "../../src/embed/run_node.ts";
import { diagnostic } from "../../src/protocol/diagnostic.ts";
import { describeWithoutValues } from "../../src/machine/run/machine_errors.ts";
import { withoutValues } from "../../src/server/host/without_values.ts";
import { Health } from "../../src/server/http/health.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { serveHere } from "../support/serve_here.ts";
import { BEARER, writeTokenFile } from "../support/tokens.ts";
import { until } from "../support/until.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";
import Logins from "./leaky_machine.ts";

const PASSWORD = "hunter2";
const MACHINE = fromFileUrl(import.meta.resolve("./leaky_machine.ts"));

/** Sends the password along every path that could log it. Returns what the caller learns about the misfit. */
async function usePassword(client: PaxosClient): Promise<string> {
  assertEquals((await client.kv.put("db/password", PASSWORD)).outcome, "chosen");
  await client.propose(PASSWORD, { key: "db/password", expect: `not ${PASSWORD}` });
  await client.kv.txn([{ op: "set", key: "db/copy", value: PASSWORD, ifValue: PASSWORD }]);
  assertEquals((await client.get({ key: "db/password" })).outcome, "value");
  const logins = client.connect(Logins);
  const failure = (call: Promise<unknown>) => call.then(() => assert(false, "it has succeeded"), Deno.inspect);
  await logins.do("add", PASSWORD);
  await failure(logins.do("crash"));
  await failure(logins.ask("number"));
  await failure(logins.do("refuse", PASSWORD));
  const misfit = await failure(logins.do("lock"));
  await logins.do("later", PASSWORD);
  return misfit!;
}

async function logOfServe(secret: boolean, ...flags: string[]): Promise<[log: string, misfit: string]> {
  await using cluster = await Cluster.create({ names: ["A"], secret });
  await using node = await serveHere(["A", "--config", cluster.configFile, "--node", MACHINE, ...flags]);
  const misfit = await usePassword(cluster.client);
  await until("the timer's failure is logged", () => /the timer .* has failed/.test(node.log));
  return [node.log, misfit];
}

systemTest("with a secret, the log shows keys and sizes, and no log line or schema error quotes a value", async () => {
  for (const format of ["text", "json"]) {
    const [log, misfit] = await logOfServe(true, "--log", format);
    assert(!log.includes(PASSWORD), log);
    for (const line of [/db\/password.*<7 bytes>/, /crash: SyntaxError.*leaky_machine/, /number: SyntaxError/]) {
      assertMatch(log, line);
    }
    assertStringIncludes(log, "lock: the item does not fit the schema of logins");
    assertStringIncludes(misfit, "does not fit the schema of logins");
    assert(!misfit.includes(PASSWORD), misfit);
  }
});

systemTest(
  "with a secret, library errors hide values from callers and the log, which gives their line",
  async () => {
    await using cluster = await Cluster.create({ names: ["A"], secret: true });
    await using node = await serveHere(["A", "--config", cluster.configFile, "--node", MACHINE]);
    const logins = cluster.client.connect(Logins);
    await logins.do("add", PASSWORD);
    const misuses = ["key", "size", "limit", "reverse", "option", "time", "call"];
    for (const what of [...misuses, "query"]) {
      const call: Promise<unknown> = what === "query" ? logins.ask("badKey") : logins.do("misuse", what);
      const error = await call.then(() => "it has succeeded", Deno.inspect);
      assert(error.includes("<hidden>") && !error.includes(PASSWORD), `${what}: ${error}`);
    }
    const places = () => node.log.match(/(misuse|badKey): .*<hidden>.* at .*leaky_machine\.ts:\d+/g)?.length;
    await until("each mistake is logged with its place", () => places() === misuses.length + 1);
    assert(!node.log.includes(PASSWORD), node.log);
  },
);

systemTest(
  "with a secret, a failed timer stores its whole error, and the log omits timer arguments",
  async () => {
    await using cluster = await Cluster.create({ names: ["A"], secret: true });
    await using node = await serveHere(["A", "--config", cluster.configFile, "--node", MACHINE]);
    const run = (...args: string[]) => paxos([...args, "--config", cluster.configFile]);
    const logins = cluster.client.connect(Logins);
    await logins.do("add", PASSWORD);
    assertEquals((await run("quota", "300kB")).code, 0);
    await logins.do("lockLater");
    await logins.do("growLater", PASSWORD);
    for (const line of ["(lock) has failed", "(grow) waits for space"]) {
      await until(line, () => node.log.includes(line));
    }
    assert(!node.log.includes(PASSWORD), node.log);
    assertStringIncludes((await run("machine", "timers", "--json")).printed.join(), "isLocked is invalid");
  },
);

Deno.test("a redacted error keeps its type and source location", () => {
  class LoginError extends Error {
    override name = "LoginError";
  }
  assertMatch(describeWithoutValues(new LoginError(PASSWORD)), /^LoginError: \.{3} at .*secret_values_test\.ts:\d+/);
  assertEquals(describeWithoutValues(PASSWORD), "a thrown string");
});

Deno.test("the log of a cluster with a secret omits unknown fields of a decision", () => {
  const entry = { now: 5, future: PASSWORD };
  const event = { kind: "chosen", instanceNumber: 1, entry, results: [], future: PASSWORD } as const;
  assertEquals(withoutValues(event), { kind: "chosen", instanceNumber: 1, entry: { now: 5 }, results: [] });
});

systemTest("the log has values without a secret, and with --verbose", async () => {
  for (const [secret, ...flags] of [[false], [true, "--verbose"]] as const) {
    const [log, misfit] = await logOfServe(secret, ...flags);
    for (const text of [`Cannot convert ${PASSWORD}`, `${PASSWORD} cannot be locked`, `${PASSWORD} is taken`]) {
      assertStringIncludes(log, text);
    }
    assertEquals(misfit.includes(PASSWORD), !secret, misfit);
  }
});

systemTest("with a secret, the log of a terminal has values", async () => {
  await using cluster = await Cluster.create({ names: ["A"], secret: true });
  const terminal = Object.assign(new FakeTerminal(null), { isInteractive: true });
  await using node = await serveHere(["A", "--config", cluster.configFile], terminal);
  await cluster.client.propose(PASSWORD, { key: "k" });
  await until("the value is logged", () => node.log.includes(`k = ${PASSWORD}`));
});

systemTest("with a secret, an embedded node's events have values only on request, and its page none", async () => {
  for (const verbose of [false, true]) {
    await using cluster = await Cluster.create({ names: ["A"], secret: true });
    const events: NodeEvent[] = [];
    const options = { config: cluster.configFile, machine: Logins, http: 0, ...(verbose && { verbose }) };
    await using node = await runNode({ ...options, log: (event) => events.push(event) });
    assert(!(await usePassword(node.client)).includes(PASSWORD));
    await until("the timer fails", () => events.some((event) => "text" in event && /the timer/.test(event.text)));
    assertEquals(JSON.stringify(events).includes(PASSWORD), verbose);
    const response = await fetch(new URL("/values/db/password", node.pageUrl));
    assertMatch(`${response.status} ${await response.text()}`, /^403 .*paxos token add/);
  }
});

systemTest("with a secret, the metrics name tokens and calls only to a caller with a token", async () => {
  await using cluster = await Cluster.create({ names: ["A"], secret: true });
  const flags = ["--node", MACHINE, "--http=0", "--http-tokens", writeTokenFile(cluster.directory)];
  await using node = await serveHere(["A", "--config", cluster.configFile, ...flags]);
  const [url] = await until("the node serves", () => /http:\/\/\S+/.exec(node.log));
  await cluster.client.connect(Logins).do("add", PASSWORD);
  for (const headers of [{}, { authorization: "Bearer guessed" }, BEARER]) {
    const metrics = await (await fetch(`${url}/metrics`, { headers })).text();
    assertStringIncludes(metrics, "paxos_commands_total");
    for (const label of ['token="test"', 'name="add"']) {
      assertEquals(metrics.includes(label), headers === BEARER, label);
    }
  }
});

Deno.test("with a secret, a failed probe gets the codes of the findings instead of their texts", async () => {
  const troubles = [diagnostic("lookup_failed", "A", "node A cannot reach db1.internal")];
  const client = { status: () => Promise.resolve({ troubles, members: ["A"], voters: ["A"] }) } as never;
  const health = new Health(client, "A", true);
  for (const { body } of [await health.healthz(), await health.readyz(false)]) {
    assertEquals(body, "lookup_failed: see paxos status\n");
  }
});

systemTest("serve refuses tokens without a secret, a secret that others can read, and --http-write", async () => {
  await using open = await Cluster.create({ names: ["A"] });
  await using exposed = await Cluster.create({ names: ["A"], secret: true });
  const tokens = writeTokenFile(open.directory);
  const refused: [Cluster, string, string][] = [
    [open, `--http-tokens=${tokens}`, "Tokens need a cluster with a secret"],
    [open, `--http-token=${exposed.secretFile}`, "Tokens need a cluster with a secret"],
    [exposed, "--http-write", "paxos token add"],
  ];
  if (Deno.build.os !== "windows") {
    Deno.chmodSync(exposed.secretFile!, 0o644);
    refused.push([exposed, "--quiet", "other users can read it"]);
  }
  for (const [{ configFile }, flag, error] of refused) {
    const { code, noted } = await paxos(["serve", "A", "--config", configFile, "--http=0", flag]);
    assertEquals(code, 2);
    assertStringIncludes(noted.join(" "), error);
  }
});
