// The HTTP service of `paxos serve`.
import { linesOf } from "../../../src/cli/shared/child.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";
import { serveHere } from "../../support/serve_here.ts";
import { readMetrics } from "./open_metrics.ts";

/** Waits until the process prints the address of its service. */
async function urlOf(process: PaxosProcess, pattern: RegExp): Promise<string> {
  return /http:\/\/[\d.:]+/.exec(await process.line(pattern))![0];
}

systemTest(
  "serve --http exposes events, status and metrics, and a stalled reader does not block shutdown",
  async () => {
    await using cluster = await Cluster.create({ names: ["A", "B"] });
    await using _peer = await serveHere(["B", "--quiet", "--config", cluster.configFile]);
    const node = new PaxosProcess(["serve", "A", "--quiet", "--http", "0", "--config", cluster.configFile]);
    cluster.running.set("A", node);
    const url = await urlOf(node, /serves HTTP on/);
    const stalled = await fetch(`${url}/events`);
    const lines = linesOf((await fetch(`${url}/events`)).body!)[Symbol.asyncIterator]();
    const next = async () => {
      for (;;) {
        const { value, done } = await lines.next();
        assert(!done, "the stream has ended");
        if (value?.startsWith("data: ")) return JSON.parse(value.slice("data: ".length));
      }
    };
    const first = await next();
    assertEquals(first.event, "state");
    assertEquals(first.node, "A");
    assertEquals(first.nodes, ["A", "B"]);
    const outcome = await cluster.client.propose("hello");
    assert(outcome.outcome === "chosen");
    // Node A saves the value whether it learns it by voting or from a snapshot.
    while (!JSON.stringify((await next()).state ?? null).includes("hello"));

    await cluster.founded(cluster.names);
    const status = await (await fetch(`${url}/status`)).json();
    assertEquals(status.uid, "A");
    assertEquals(status.value, "hello");
    assertEquals(status.instance_number, outcome.instanceNumber);
    const samples = readMetrics(
      await (await fetch(`${url}/metrics`, { headers: { accept: "application/openmetrics-text" } })).text(),
    );
    assertEquals(samples.get("paxos_votes"), 1);
    assertEquals(await (await fetch(`${url}/healthz`)).text(), "ok\n");

    assertEquals(await cluster.kill(["A"], "SIGTERM"), [0]);
    await stalled.body!.cancel().catch(() => {});
    await lines.return?.();
  },
);

systemTest("serve exits with advice if the HTTP port is in use", async () => {
  await using cluster = await Cluster.create();
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const node = await serveHere(["A", "--http", String(taken.addr.port), "--config", cluster.configFile]);
  assertEquals(await node.exited, 1);
  assertMatch(node.log, /Cannot serve HTTP on 127\.0\.0\.1, port \d+: EADDRINUSE.* Give --http another address/);
});

longTest("--http-token protects routes that expose values, but not monitoring routes", async () => {
  await using cluster = await Cluster.create({ secret: true });
  await cluster.start("B", "C");
  const file = `${cluster.directory}/token`;
  const token = "t".repeat(64);
  Deno.writeTextFileSync(file, token, { mode: 0o600 });
  const log: string[] = [];
  const args = ["serve", "A", "--verbose", "--http", "0", "--http-token", file, "--config", cluster.configFile];
  const node = new PaxosProcess(args, (line) => log.push(line));
  cluster.running.set("A", node);
  const url = await urlOf(node, /serves HTTP on/);
  const statuses = (headers: HeadersInit) =>
    Promise.all(["values", "status", "events", "metrics", "livez"].map(async (path) => {
      const { status, body } = await fetch(`${url}/${path}`, { headers });
      await body?.cancel();
      return status;
    }));
  assertEquals(await statuses({}), [401, 401, 401, 200, 200]);
  assertEquals(await statuses({ authorization: `Bearer ${token}` }), [200, 200, 200, 200, 200]);

  for (const path of ["kv/k", "kv/k/%ff", "txn", "catalog/register"]) {
    log.push(await (await fetch(`${url}/v1/${path}?token=${token}`, { method: "PUT", body: "by Consul" })).text());
  }
  assert(log.includes("true"), "serve mounts the Consul API");
  await cluster.kill(["A"], "SIGTERM");
  assertEquals(log.filter((line) => line.includes(token)), [], "no log line or response shows the token");
});
