// What waiting clients learn when their node loses touch with the others.
import { linesOf } from "../../../src/cli/shared/child.ts";
import { assert, assertEquals } from "../../assert.ts";
import { ask } from "../consul/programs.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { HttpCluster, pollsOf } from "./service.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

/** Long polls on node A. `remote` is what a read through any node finds. */
function setUp() {
  const cluster = new VirtualCluster();
  cluster.run(3000);
  const remote = { outcome: "value", nodeInstanceNumber: 50, value: "old" };
  const calls = { status: 0, probe: 0, read: 0 };
  const answer = (call: keyof typeof calls) => () => (calls[call]++, Promise.resolve({ ...remote }));
  const stopping = new AbortController();
  const { signal } = stopping;
  const node = cluster.node("A");
  const { polls, quorum } = pollsOf(node, { status: answer("status"), kv: { get: answer("probe") } }, signal);
  const ended: unknown[] = [];
  return {
    ...{ cluster, remote, calls, ended, quorum },
    async park({ local = false, read = answer("read") } = {}) {
      const poll = { key: "k", from: node.instanceNumber, readId: "k", local, read, timeoutMs: 60_000, signal };
      polls.until({ ...poll, user: "a", isNew: ({ value }) => value !== "old" })
        .then((found) => ended.push(typeof found === "string" ? found : found.value));
      await settle();
    },
    async pass(seconds: number) {
      for (let second = 0; second < seconds; second++) {
        cluster.run(1000);
        quorum.check();
        await settle();
      }
    },
    [Symbol.dispose]: () => stopping.abort(),
  };
}

Deno.test("one quorum check ends all long polls of a partitioned node, except local ones", async () => {
  using a = setUp();
  for (const local of [false, false, true]) await a.park({ local });
  a.cluster.isolate("A");
  a.remote.outcome = "unknown";
  await a.pass(5);
  assertEquals([a.ended, a.calls.read], [["cut_off", "cut_off"], 0]);
  await a.park();
  await a.park({ local: true });
  assertEquals(a.ended.length, 2, "a retry waits for the next check");
  await a.pass(1);
  assertEquals([a.ended, a.calls.read], [["cut_off", "cut_off", "cut_off"], 0]);
});

Deno.test("a long poll that begins on a node without a quorum does not wait for its read to time out", async () => {
  using a = setUp();
  a.cluster.isolate("A");
  a.cluster.run(5000);
  a.remote.outcome = "unknown";
  await a.park({ read: () => new Promise(() => {}) });
  await a.pass(1);
  assertEquals(a.ended, ["cut_off"]);
});

Deno.test("long polls follow the cluster through other nodes while those answer", async () => {
  using a = setUp();
  await a.park();
  a.cluster.isolate("A");
  await a.pass(10);
  assertEquals([a.ended, a.calls.read], [[], 1], "an unchanged cluster is read once");
  Object.assign(a.remote, { nodeInstanceNumber: 51, value: "new" });
  await a.pass(1);
  assertEquals(a.ended, ["new"]);
});

Deno.test("losing one peer wakes no long poll, and a node without long polls makes no quorum check", async () => {
  using a = setUp();
  await a.pass(3);
  assertEquals(a.calls, { status: 0, probe: 0, read: 0 });
  await Promise.all([a.park(), a.park()]);
  a.cluster.isolate("B");
  await a.pass(20);
  assertEquals([a.ended, a.calls], [[], { status: 20, probe: 0, read: 0 }]);
});

for (const master of [false, true]) {
  const test = master ? repeatedTest : longTest;
  test(`every waiting client outlasts one node, and learns of a lost quorum (master: ${master})`, async () => {
    await using http = await HttpCluster.start({ master });
    const [, tag] = await http.ask("PUT", "/values/k", { body: "old" });
    const first = [...http.servers.running].find(([, { node }]) => node.isMaster)?.[0] ?? "C";
    const [name, second] = ["A", "B", "C"].filter((name) => name !== first) as [string, string];
    const url = http.url("", name);
    const { index } = await ask(url, "GET", "kv/k");
    const sessions = await ask(url, "GET", "session/list");
    const get = async (path: string) => (await http.ask("GET", path, { name }))[0];
    const paths = [
      ...[`/values/k?after=${tag}`, `/values?prefix=k&after=${index}`],
      ...[`/v1/kv/k?index=${index}`, `/v1/kv/?recurse&index=${index}`, `/v1/session/list?index=${sessions.index}`],
    ];
    const waiting = Promise.all(paths.map(get));
    const ended: number[] = [];
    const local = get(`/values/k?local&after=${tag}`).then((status) => ended.push(status));
    const changes = async function* () {
      for await (const line of linesOf((await fetch(`${url}/events`, { signal: AbortSignal.timeout(60_000) })).body!)) {
        if (line.includes('"event":"cluster"')) yield JSON.parse(line.slice("data: ".length)).change;
      }
    };
    const events = changes();
    const lost = events.next();

    await http.servers.stop(first);
    // This query lasts longer than it takes to notice a lost quorum.
    assertEquals(await get(`/v1/kv/k?index=${index}&wait=9s`), 200);
    await http.servers.stop(second);
    assertEquals((await lost).value, "quorum_lost");
    assertEquals(await waiting, [504, 504, 500, 500, 500]);
    // Only the monitor gives this reason. A read that times out names the silent nodes.
    for (const path of [...paths, "/v1/kv/k", "/v1/session/list"]) {
      const [, , body] = await http.ask("GET", path, { name });
      assert(body.includes("this node reaches no quorum"), `${path}: ${body}`);
    }
    const late = changes();
    assertEquals((await late.next()).value, "quorum_lost");
    assertEquals([await get("/values/k?local"), ended], [200, []]);

    await http.servers.start(second, { master });
    assertEquals((await events.next()).value, "quorum_regained");
    await Promise.all([events.return(), late.return()]);
    assertEquals((await http.ask("PUT", "/values/k", { name, body: "new" }))[0], 200);
    await local;
    assertEquals([await get("/v1/kv/k"), ended], [200, [200]]);
  });
}
