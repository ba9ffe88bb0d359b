// Which build runs the calls while the members have different ones.
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL } from "./deploy_cluster.ts";
import { FIRST, isText, optional, release, Shop } from "./shop_releases.ts";

/** Returns the labels of the builds that run a command and a query at each node that is up. */
function runners(cluster: Shop): string {
  const labels = cluster.nodes.flatMap((
    { name },
  ) => [cluster.put(1, {}, name), Object(cluster.ask('["count"]', name))[0]]);
  return [...new Set(labels)].sort().join();
}

const withField = (name: string) => ({ checks: { ...FIRST, [name]: optional(isText) } });

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const started = () => Shop.with(release("old"), nodeClass as never);

  for (const buildId of [undefined, "constant"]) {
    Deno.test(`one build runs all calls at each step of a deploy, with the buildId ${buildId}, ${mode}`, async () => {
      const cluster = Shop.with(release("old", { buildId }), nodeClass as never);
      const Next = release("new", { buildId, ...withField("phone") });
      const steps = NAMES.map((name) => (cluster.deploy(Next, name), runners(cluster)));
      assertEquals(steps, ["old", "new", "new"]);
      await assertSeen(cluster, ALL_WELL);
    });
  }

  Deno.test(`a build takes over while a host is down, and that host's old build then runs no call, ${mode}`, () => {
    const cluster = started();
    const Old = cluster.Machine;
    cluster.crash("C");
    cluster.deploy(release("new"), "AB");
    assertEquals(runners(cluster), "new");
    cluster.deploy(Old, "C");
    assertEquals(runners(cluster), "new");
  });

  Deno.test(`a majority takes over without waiting for the first heartbeat of a host that is down, ${mode}`, () => {
    const cluster = started();
    const Next = release("new");
    cluster.crash("C");
    cluster.deploy(Next, "A");
    cluster.reboot(["B"]);
    cluster.run(2000);
    assertEquals(cluster.node("B").state.dataVersion!.blocker, null);
  });

  Deno.test(`a canary that is cut off from the others does not take over, ${mode}`, () => {
    const cluster = started();
    cluster.deploy(release("canary"), "A");
    cluster.isLost = (from, to) => from === "A" || to === "A";
    cluster.run(40_000);
    cluster.isLost = () => false;
    cluster.run(5000);
    assertEquals(runners(cluster), "old");
  });

  Deno.test(`bundles that each host has made for itself take over together, deploy after deploy, ${mode}`, async () => {
    const cluster = started();
    for (const [before, after] of [["old", "first"], ["first", "second"], ["second", "third"]] as const) {
      const steps = NAMES.map((name) => (cluster.deploy(release(after), name), runners(cluster)));
      assertEquals(steps, [before, after, after]);
      await assertSeen(cluster, ALL_WELL);
    }
  });

  Deno.test(`the last bundle of a deploy joins the others while they are busy, ${mode}`, () => {
    const cluster = started();
    for (const name of "AB") cluster.deploy(release("new"), name);
    const putForever = (): void => {
      cluster.submit({ value: '["put",[1,{"email":"ann@x","state":"open"}]]' });
      cluster.schedule(5, putForever);
    };
    putForever();
    cluster.deploy(release("new"), "C");
    cluster.run(2000);
    assertEquals(cluster.node("C").state.dataVersion!.blocker, null);
  });

  Deno.test(`a canary that was taken for a bundle runs no call once a majority has one build, ${mode}`, () => {
    const cluster = started();
    cluster.deploy(release("canary"), "A");
    cluster.deploy(release("fix"), "BC");
    assertEquals(runners(cluster), "fix");
  });

  Deno.test(`builds with other schemas or IDs share no majority, but one serves if the old build is gone, ${mode}`, () => {
    for (const [first, second] of [[withField("a"), withField("b")], [{ buildId: "a" }, { buildId: "b" }]]) {
      const cluster = started();
      cluster.deploy(release("a", first), "A");
      cluster.deploy(release("b", second), "B");
      assertEquals(runners(cluster), "old");
      cluster.crash("C");
      cluster.run(10_000);
      assertEquals(runners(cluster).length, 1);
    }
  });
}
