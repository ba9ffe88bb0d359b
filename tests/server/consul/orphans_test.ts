import { LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { orphanReaper } from "../../../src/server/consul/orphans.ts";
import { Members } from "../../../src/store/members.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { longTest } from "../../permissions.ts";
import { ask, until } from "./programs.ts";

Deno.test("sessions from before a removal end despite failures and a rejoin, and later ones stay", async () => {
  const members = new Members([["A", "a"], ["C", "c"]]);
  members.apply({ kind: "admit", name: "A", address: "a", memory: "1", instead: "open" }, 1);
  members.apply({ kind: "remove", name: "C", instead: "open" }, 500);
  const session = (at: number) =>
    [String(at), { id: `${at}`, note: "consul  C", createRevision: revisionAt(at) }] as const;
  const leases = new Map(Array.from({ length: 250 }, (_, at) => session(252 + at)));
  const store = { leases: { withPrefix: () => leases.values() }, lease: (id: string) => leases.get(id) };
  const node = {
    state: { members, store, clusterId: "first" },
    out: { awaitsSave: true },
    replication: { stateChecksums: {} },
    execution: { health: { isInTouch: true } },
  };
  let failures = 1;
  const revoke = (id: string) =>
    Promise.resolve({ outcome: failures-- <= 0 && leases.delete(id) ? "chosen" : "unknown" });
  const reap = orphanReaper(node as never, { kv: { revoke } } as never, () => {});
  await reap();
  assertEquals(leases.size, 250, "a crash could still undo the removal");
  node.out.awaitsSave = false;
  await reap();
  members.apply({ kind: "admit", name: "C", address: "c", memory: "2", instead: members.seatOf("C") }, 600);
  await reap();
  assertEquals([...leases.keys()], ["501"]);
});

longTest("doctor reports a dead node's sessions without a TTL, and its removal ends only those", async () => {
  const log: string[] = [];
  await using cluster = new LocalCluster({ count: 3, http: true, printed: (_, line) => log.push(line) });
  await cluster.start();
  const [a, , c] = Object.values(cluster.nodes).map(({ port }) => `http://127.0.0.1:${port}`) as [
    string,
    string,
    string,
  ];
  const run = (...args: string[]) => paxos([...args, "--config", cluster.configFile]);
  await until("C is ready", async () => (await ask(c, "PUT", "kv/ready")).json);
  const create = async (url: string, body: object) => (await ask(url, "PUT", "session/create", body)).json.ID;
  const orphan = await create(c, { Checks: ["serfHealth"] });
  const kept = [await create(c, { TTL: "1h" }), await create(c, { Node: "app" }), await create(a, {})];
  assertEquals((await ask(c, "PUT", `kv/leader?acquire=${orphan}`)).json, true);

  await cluster.kill("C");
  const notice = new RegExp(`node C has 1 Consul session without a TTL.*\n.*lease revoke ${orphan}`);
  await until("doctor reports it", async () => notice.test((await run("doctor")).printed.join("\n")));
  await until("C is removed", async () => (await run("remove", "C")).code === 0);
  await until("a node ends the session", () => log.some((line) => line.endsWith("their node was removed: 1")));
  assertMatch((await ask(a, "GET", "kv/leader")).text, /^(?!.*Session).*leader/);
  assertEquals((await ask(a, "GET", "session/list")).json.map(({ ID = "" }) => ID), kept);
});
