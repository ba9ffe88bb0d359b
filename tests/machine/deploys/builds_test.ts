// Which of several builds with one version converts the data.
import { each, setTime } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { MODES, NAMES, START_MS } from "../machine_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, wallet2With } from "./wallets.ts";

const EUROS = Array.from({ length: 20 }, (_, position) => position + 1);
const right = (euros: number) => euros * 100;
const wrong = (euros: number) => euros * 10;
const halting = (euros: number) => euros === 10 ? undefined : right(euros);

const BUILDS = new Map<unknown, ReturnType<typeof wallet2With>>();

/** Text is a `buildId`, and anything else stands for the files of a build without one. */
function build(id: string | number | undefined, convert: (euros: number) => unknown = right) {
  const key = `${JSON.stringify(id)} ${convert}`;
  const Machine = BUILDS.get(key) ??
    wallet2With({ data: each("payments", convert) }, typeof id === "string" ? id : undefined);
  return BUILDS.set(key, Machine).get(key)!;
}

function assertConverted(cluster: DeployCluster): void {
  assertEquals(cluster.stored("payments"), EUROS.map(right));
  for (const name of NAMES) assertEquals(cluster.ask('["balance"]@2', name), 21_000);
}

Deno.test("a machine without a cluster finishes the migration in a backup of another build", () => {
  const cluster = new DeployCluster(Wallet1);
  cluster.command(...EUROS.map((euros) => ["pay", euros]));
  cluster.deploy(build("broken", halting), "AB");
  const machine = new (build("fix"))();
  machine.restore(cluster.node("A").state.store.rows.list);
  setTime(machine, START_MS + cluster.nowMs);
  assertEquals(machine.ask("balance"), 21_000);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const filled = () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.command(...EUROS.map((euros) => ["pay", euros]));
    return cluster;
  };

  const pairs = [["another buildId", "a", "b"], ["another hash", 1, 2], ["no ID", undefined, "b"], [
    "the only ID",
    "a",
    undefined,
  ]] as const;
  for (const [what, canary, release] of pairs) {
    Deno.test(`an abandoned canary with ${what} neither counts towards a majority nor migrates, ${mode}`, async () => {
      const cluster = filled();
      cluster.deploy(build(canary, wrong), "A");
      cluster.deploy(build(release), "B");
      assertEquals(cluster.data.version, 1);
      await assertSeen(cluster, "ABC ready, doctor fails: different_builds,newer_file");
      assertStringIncludes((await observe(cluster)).advice, "only then replace C");
      for (const name of NAMES) assertEquals(cluster.ask('["balance"]@1', name), 210);
      cluster.deploy(build(release), "C");
      assertConverted(cluster);
      await assertSeen(cluster, `${ALL_WELL}other_file`);
    });
  }

  Deno.test(`a canary build that lacks its version's migration steps does not skip them, ${mode}`, () => {
    const cluster = filled();
    cluster.deploy(wallet2With({ data: [], calls: {} }, "canary"), "A");
    cluster.deploy(build("release"), "BC");
    assertConverted(cluster);
  });

  for (const release of ["release", undefined]) {
    Deno.test(`while a build ${release ? "with" : "without"} an ID migrates, another runs no pages or calls, ${mode}`, async () => {
      const cluster = filled();
      cluster.deploy(build(release, halting));
      const halted = cluster.stored("payments");
      cluster.deploy(build("canary", wrong), "A");
      await assertSeen(cluster, "ABC ready, status fails: migration_halted,other_file");
      assertEquals(cluster.do('["visit"]@2', "A"), 1);
      assertEquals(cluster.ask('["visitors"]@2', "A"), 1);
      assertEquals(cluster.ask('["balance"]@2', "A"), "unavailable");
      assertEquals(cluster.do('["pay",1]@2', "A"), "unavailable");
      cluster.crash("C");
      cluster.run(12_000);
      assertEquals(cluster.do('["visit"]@2', "A"), 2);
      assertEquals(cluster.stored("payments"), halted);
    });
  }

  for (const [what, broken, fix] of [...pairs.slice(0, 2), ["no ID", "a", undefined] as const]) {
    Deno.test(`a fix with ${what} takes over a halted migration once it has a majority, ${mode}`, () => {
      const cluster = filled();
      cluster.deploy(build(broken, halting));
      // The master keeps the old build.
      const [old = "A"] = cluster.masters;
      const [first, second] = NAMES.filter((name) => name !== old);
      cluster.deploy(build(fix), first);
      assertEquals(cluster.stored("payments")[9], 10);
      cluster.deploy(build(fix), second);
      assertConverted(cluster);
    });
  }

  Deno.test(`the old build's retries of a halted migration do not hold back its fix, ${mode}`, () => {
    const cluster = filled();
    cluster.deploy(build("broken", halting));
    const [old = "A"] = cluster.masters;
    // The nodes with the fix cannot tell that they are a majority until they have seen the old build fail.
    cluster.isLost = (from, to) => from !== to && from !== old && to !== old;
    cluster.deploy(build("fix"), NAMES.filter((name) => name !== old));
    cluster.run(12_000);
    assertEquals(cluster.stored("payments")[9], 10);
    cluster.isLost = () => false;
    cluster.run(10_000);
    assertConverted(cluster);
  });

  Deno.test(`another build takes over a running migration, and each item is converted once, ${mode}`, () => {
    const cluster = filled();
    cluster.deploy(build("first"), "A");
    cluster.reboot(["B"]);
    assert(cluster.runUntil(() => cluster.node("A").state.store.read("_machine/payments/#a0") === "100"));
    cluster.isLost = (from, _to, { type }) => from === "A" && type === "accept";
    let conversions = 0;
    cluster.Machine = wallet2With(
      { data: each("payments", (euros: number) => (conversions++, right(euros))) },
      "second",
    );
    cluster.restart(["B", "C"]);
    cluster.run(5000);
    cluster.isLost = () => false;
    assert(conversions > 0);
    assertConverted(cluster);
  });

  Deno.test(`a version with no migration takes effect across bundles, unless it changes calls, ${mode}`, () => {
    const cluster = filled();
    for (const [list, version] of [[{ pay: {} }, 1], [{}, 2]] as const) {
      for (const name of "AB") cluster.deploy(wallet2With({ data: [], calls: list }), name);
      assertEquals(cluster.data.version, version);
    }
  });

  Deno.test(`if each node's source hash differs, any may migrate once all have the version, ${mode}`, async () => {
    const cluster = filled();
    for (const [hash, name] of NAMES.entries()) {
      assertEquals(cluster.data.version, 1);
      cluster.deploy(build(hash, halting), name);
    }
    await assertSeen(cluster, "ABC ready, status fails: migration_halted,different_builds", "any of them may convert");
    cluster.deploy(build(7), cluster.masters[0] ?? "A");
    cluster.deploy(build(8), cluster.masters[0] ?? "B");
    cluster.run(6000);
    assertConverted(cluster);
    assertEquals((await observe(cluster)).ready, "ABC");
  });

  Deno.test(`three different builds do not migrate if one of them has a buildId, ${mode}`, async () => {
    const cluster = filled();
    for (const [name, id] of Object.entries({ A: 1, B: 2, C: "c" })) cluster.deploy(build(id), name);
    assertEquals(cluster.stored("payments"), EUROS);
    await assertSeen(cluster, "ABC ready, doctor fails: no_usable_file,different_builds", "cannot take effect");
    cluster.deploy(build("c"), "A");
    assertConverted(cluster);
  });

  for (const [what, first] of [["the switch", Wallet1], ["a halted migration", build("broken", halting)]] as const) {
    Deno.test(`while ${what} waits for a majority of one build, refusals and /serving say so, ${mode}`, async () => {
      const cluster = filled();
      cluster.deploy(first);
      for (const name of NAMES) cluster.deploy(build(name), name);
      const { ready, serving, advice } = await observe(cluster);
      assertEquals([ready, serving], ["ABC", ""]);
      const remedy = "deploy one build to a majority, because nodes A, B, C have different ones";
      assertStringIncludes(advice, remedy);
      const [name = "A"] = cluster.masters;
      const calls = [cluster.propose(name, '["visit"]@2'), cluster.get(name, { key: '["visitors"]@2' })];
      cluster.run(1000);
      for (const responses of calls) assertStringIncludes(JSON.stringify(responses), remedy);
      assertEquals([cluster.do('["visit"]@2'), cluster.ask('["visitors"]@2')], ["unavailable", "unavailable"]);
      cluster.deploy(build("C"), "A");
      assertConverted(cluster);
      assertStringIncludes((await observe(cluster)).serving, "C");
    });
  }
}
