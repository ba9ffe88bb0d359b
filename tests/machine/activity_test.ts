import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { activityOf } from "../../src/server/http/node_view.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { TestTokens } from "../server/http/access.ts";
import { readMetrics } from "../server/http/open_metrics.ts";
import { HttpCluster } from "../server/http/service.ts";
import { until } from "../support/until.ts";
import { afterRun, MachineCluster, MODES, spend } from "./machine_cluster.ts";
import { CallError } from "../../src/client/client.ts";

let runs = 0;

const Shop = machine({
  name: "shop",
  collections: { seats: collection<number, boolean>() },
  commands: {
    buy({ seats }, seat: number) {
      afterRun(() => runs++);
      spend(1);
      if (seats.get(seat)) throw new Error("taken");
      seats.set(seat, true);
    },
    later(_, ms: number, { now, timers }): void {
      timers.schedule(now + ms, "buy", 1);
    },
    'odd"\n': () => JSON.parse("{"),
  },
  queries: { seat: ({ seats }, seat: number) => seats.get(seat)!.valueOf() },
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`every node counts a command once, and only the node that ran it counts the run, ${mode}`, () => {
    const cluster = new MachineCluster(Shop, { nodeClass });
    const activities = () => cluster.nodes.map((node) => activityOf(node, () => true)!);
    runs = 0;
    // A node that loses a duel may catch up from a snapshot, and would not count that instance.
    for (const first of [0, 1, 2]) {
      cluster.submit({ value: '["buy",1]' }, first);
      cluster.run(50);
    }
    for (const ms of [100, 10_000, 1e9]) cluster.command("later", ms);
    for (const name of ['odd"\n', "constructor", "x".repeat(500)]) cluster.command(name);
    cluster.run(2000);
    for (const { commands, timers } of activities()) {
      assertEquals(commands.map(({ name, ok, refusal, argument, bug }) => [name, ok, refusal, argument, bug]), [
        ["buy", 1, 3, 0, 0],
        ["later", 3, 0, 0, 0],
        ['odd"\n', 0, 0, 0, 1],
        ["(other)", 0, 0, 2, 0],
      ]);
      assertEquals(timers, { pending: 2, overdue: 0, overdue_ms: 0, failed: 1 });
    }
    for (const field of ["runs", "run_ms"] as const) {
      assertEquals(activities().reduce((sum, { commands }) => sum + commands[0]![field], 0), runs);
    }
    for (const name of ["B", "C"]) cluster.crash(name);
    cluster.run(20_000);
    const { pending, overdue, overdue_ms: overdueMs } = activities()[0]!.timers!;
    assertEquals([pending, overdue, overdueMs > 0], [1, 1, true]);
  });
}

systemTest("an embedded node's metrics count queries by outcome, and escape names", async () => {
  await using node = await runNode({ machine: Shop, temporary: true });
  const shop = node.client.connect(Shop);
  await shop.do("buy", 1);
  for (const seat of [1, 1]) await shop.ask("seat", seat);
  await assertRejects(() => shop.ask("seat", 2), CallError);
  const text = await (await node.metrics()).text();
  assertStringIncludes(text, 'paxos_queries_total{name="seat",outcome="ok"} 2\n');
  assertStringIncludes(text, 'paxos_queries_total{name="seat",outcome="bug"} 1\n');
  assertStringIncludes(text, 'paxos_run_seconds_count{type="command",name="odd\\"\\n"} 0\n');
  readMetrics(await (await node.metrics("application/openmetrics-text")).text());
  assert(!text.includes("paxos_http"));
});

systemTest("the metrics and the status name only the calls to which the token has a right", async () => {
  const tokens = new TestTokens({ all: { read: [""] }, guest: { write: ["_machine/commands/buy/"] } });
  const metricsAddress = { host: "127.0.0.1", port: 0 };
  await using http = await HttpCluster.start({ tokens, metricsAddress, createMachine: () => new Shop() });
  const read = async (url: string, token: string) =>
    await (await fetch(url, { headers: { authorization: `Bearer ${token}` } })).text();
  const names = async (url: string, token: string) => [...new Set((await read(url, token)).match(/"(buy|seat)"/g))];
  for (const url of [http.url("/metrics"), http.url("/status")]) {
    assertEquals(await names(url, "all"), ['"buy"', '"seat"']);
    assertEquals(await names(url, "guest"), ['"buy"']);
    assertEquals(await names(url, "nobody"), []);
  }
  assertEquals(await names(`${http.metricsUrl}/metrics`, "all"), []);
  await http.ask("POST", "/commands/buy", { body: "1", authorization: "Bearer guest" });
  const total = 'paxos_commands_total{name="(other)",outcome="ok"} 1\n';
  await until("a hidden call is counted", async () => (await http.ask("GET", "/metrics"))[2].includes(total));
});
