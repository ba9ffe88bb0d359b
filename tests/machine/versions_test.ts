// Rolling upgrades of state machines, and nodes with mismatched machines.
import { summaryOf } from "../../src/client/diagnosis/summary.ts";
import { dryRun } from "../../src/cli/sim/dry_run.ts";
import { defineMachine } from "../../src/machine/machine.ts";
import { PlainNode } from "../../src/mod.ts";
import { MachineVersions } from "../../src/node/machine/deploys/machine_versions.ts";
import type { Input, Outside } from "../../src/node/replica/ports.ts";
import { CHECKSUM_INSTANCES } from "../../src/node/replica/peers/state_checksums.ts";
import { Host, type HostOptions } from "../../src/sim/world/host.ts";
import { Search } from "../../src/sim/storms/search.ts";
import type { StateMachine } from "../../src/node/state/state_machine.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { longTest } from "../permissions.ts";
import Counter from "../support/counter.ts";
import { type Answers, VirtualCluster } from "../support/virtual_cluster.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";

const First = defineMachine({
  name: "score",
  initial: { points: 0 },
  commands: { add: (score, points: number) => score.points += points },
});
const Second = defineMachine({
  name: "score",
  version: 2,
  previous: First,
  upgrade: (old: { points: number }) => ({ points: old.points, best: old.points }),
  initial: { points: 0, best: 0 },
  commands: {
    add(score, points: number) {
      score.points += points;
      score.best = Math.max(score.best, score.points);
      return score.best;
    },
    reset: (score) => score.points = 0,
  },
});
const Third = defineMachine({ ...Second.definition, version: 3, previous: Second, upgrade: (old: never) => old });

function outcome([answer]: Answers): string | null {
  return answer?.result === "proposed" ? `${answer.outcome}: ${answer.text}` : null;
}

function clusterOf(Machine: new () => StateMachine) {
  const cluster = new VirtualCluster({ createMachine: () => new Machine() });
  const propose = (value: string, name = "A") => {
    const answers = cluster.propose(name, value);
    cluster.run(200);
    return outcome(answers);
  };
  const replace = (name: string, Machine: new () => StateMachine) => {
    cluster.crash(name);
    cluster.start(name, { createMachine: () => new Machine() });
    cluster.run(3_000);
  };
  return { cluster, propose, replace };
}

const reportsOf = ({ nodes }: VirtualCluster) =>
  nodes.map(({ name, health }) => ({ name, status: health.status(null) }));

longTest("status reports diverged states until the diverged node is wiped", () => {
  const Everywhere = defineMachine({ ...First.definition, everyNode: true });
  const { cluster, propose, replace } = clusterOf(Everywhere);
  const diagnosticsAfterWrites = () => {
    for (let count = 0; count < CHECKSUM_INSTANCES; count++) propose('["add",1]');
    cluster.run(10_000);
    return reportsOf(cluster).map(({ status }) => status.troubles.map(({ text }) => text.split(" have different")[0]));
  };
  assertEquals(diagnosticsAfterWrites(), [[], [], []]);
  replace("C", defineMachine({ ...Everywhere.definition, commands: { add: (score) => score.points += 2 } }));
  assertEquals(diagnosticsAfterWrites(), Array(3).fill(["node C and a majority of the members"]));
  cluster.wipe("C");
  cluster.start("C", { createMachine: () => new Everywhere() });
  assertEquals(diagnosticsAfterWrites(), [[], [], []]);
});

Deno.test("a new machine version activates once every member supports it", () => {
  for (const [Newest, version] of [[Second, 2], [Third, 3]] as const) {
    const { cluster, propose, replace } = clusterOf(First);
    assertEquals(propose('["add",5]'), "chosen: 5");
    replace("A", Newest);
    replace("B", Newest);
    assertStringIncludes(propose("reset")!, "with one of these names: add");
    const summary = () => summaryOf(reportsOf(cluster)).at(-1);
    assertEquals(summary(), "machine: score, version 1; version 2 takes effect once C has the new file");
    replace("C", Newest);
    cluster.run(10_000);
    assertEquals(cluster.nodes.map(({ state }) => state.save().runs), Array(3).fill({ name: "score", version }));
    assertEquals(summary(), `machine: score, version ${version}`);
    assertEquals([propose("reset"), propose('["add",1]', "B")], ["chosen: 0", "chosen: 5"]);
    assertEquals(cluster.nodes.map(({ state }) => state.save().machine), Array(3).fill({ points: 1, best: 5 }));
    replace("B", Newest);
    assertEquals(propose('["add",7]', "B"), "chosen: 8");
  }
});

Deno.test("a node with an outdated or different machine stays up without a vote and reports why", () => {
  const Other = defineMachine({ name: "other", initial: {}, commands: {} });
  const cases = [
    [First, 'the cluster runs version 2 of the state machine "score", and the file of this node has 1'],
    [Other, 'runs the state machine "score", and this'],
    [null, 'runs the state machine "score", and this'],
  ] as const;
  for (const [Machine, expected] of cases) {
    const { cluster, propose } = clusterOf(Second);
    cluster.run(10_000);
    assertEquals(propose("reset"), "chosen: 0");
    cluster.wipe("C");
    cluster.start("C", Machine === null ? { createMachine: undefined! } : { createMachine: () => new Machine() });
    cluster.run(10_000);
    const node = cluster.node("C");
    assertEquals([node.voter.hasVote, node.instanceNumber], [false, 0]);
    assert(node.machines.troubles.some(({ text }) => text.includes(expected)), JSON.stringify(node.machines.troubles));
    assertEquals(propose('["add",1]'), "chosen: 1");
  }
});

Deno.test("a state file from a different machine is refused with advice on --node", () => {
  const { cluster, propose } = clusterOf(First);
  propose('["add",5]');
  const { state, machines } = cluster.node("A");
  assertEquals(machines.refusalOf(state.save()), null);
  const values = new VirtualCluster();
  assertStringIncludes(values.node("A").machines.refusalOf(state.save())!, "start all with --node");
  assertStringIncludes(machines.refusalOf(values.node("A").state.save())!, "start all without --node");
  assertStringIncludes(machines.refusalOf(values.node("A").state.save())!, "--state-dir and a new directory");
});

Deno.test("wrapping a custom class in defineMachine preserves its state", () => {
  const Named = defineMachine({ name: "counter", version: 2, class: Counter, previous: Counter });
  const { cluster, propose, replace } = clusterOf(Counter);
  assertEquals(propose("5"), "chosen: 5");
  for (const name of ["A", "B", "C"]) replace(name, Named);
  cluster.run(10_000);
  assertEquals(propose("2"), "chosen: 7");
  assertEquals(cluster.node("B").state.save().runs, { name: "counter", version: 2 });
  assertThrows(
    () => new (defineMachine({ name: "x", version: 4, class: Counter, previous: Named }))(),
    Error,
    "needs version 3",
  );
});

/** A host that, for a third of the seeds, runs machine version 1 until its first restart. */
class LateUpgradeHost extends Host {
  constructor(options: HostOptions, outside: Outside) {
    let starts = 0;
    const isLate = options.seed % 3 === 0;
    super({ ...options, createMachine: () => isLate && starts++ === 0 ? new First() : new Second() }, outside);
  }

  /**
   * An upgrade does not wait for a node that has yet to join. Its operator follows the advice, and restarts it with the
   * new file.
   */
  override push(...inputs: Input[]): void {
    const { node } = this;
    if (this.options.join && node?.voter.status === "joining" && node.machines.troubles.length > 0) {
      this.crash();
      this.start();
    }
    super.push(...inputs);
  }
}

/** Planted bug: upgrades before all members support the next version. */
class UngatedVersions extends MachineVersions {
  override get lacking(): readonly string[] {
    return [];
  }
  override knows(): boolean {
    return true;
  }
}
const UngatedUpgradeNode = withParts(PlainNode, { MachineVersions: UngatedVersions });

longTest("storms with mixed machine versions pass, and catch a node that upgrades too early", () => {
  const subject = {
    createMachine: () => new Second(),
    hostClass: LateUpgradeHost,
    sample: (random: () => number) => random() < 0.7 ? '["add",1]' : '["reset"]',
    stormMs: 6_000,
  };
  const seeds = Array.from({ length: 30 }, (_, seed) => seed);
  const search = new Search(subject);
  for (const seed of seeds) assertEquals(search.run(seed).violation, null, `seed ${seed}`);
  const ungated = new Search({ ...subject, nodeClass: UngatedUpgradeNode });
  assert(seeds.some((seed) => ungated.run(seed).violation !== null));
});

Deno.test("an upgrade that throws is not retried forever, and status and the determinism check report it", () => {
  const Faulty = defineMachine({ ...Second.definition, upgrade: () => JSON.parse("{") });
  const { cluster, propose } = clusterOf(Faulty);
  cluster.run(10_000);
  assert(cluster.chain.size <= 3, `${cluster.chain.size} instances`);
  assertEquals(propose('["add",5]'), "chosen: 5");
  assertStringIncludes(reportsOf(cluster)[0]!.status.troubles[0]!.text, "cannot be upgraded to version 2");
  assertStringIncludes(dryRun(() => new Faulty()).mistake!.what, "cannot be upgraded to version 2");
});

Deno.test("the determinism check runs the commands of the newest machine version", () => {
  const Nondeterministic = defineMachine({
    ...Second.definition,
    everyNode: true,
    commands: { roll: () => Math.random() },
    sample: () => ["roll"],
  });
  assertStringIncludes(dryRun(() => new Nondeterministic()).mistake!.why, "Math.random()");
});

Deno.test("a query's mutations are invisible to later reads", () => {
  const { cluster } = clusterOf(defineMachine({ ...First.definition, queries: { sneak: (score) => ++score.points } }));
  const { state } = cluster.node("A");
  assertEquals(["sneak", "sneak", ""].map((key) => state.read(key)), ["1", "1", '{"points":0}']);
});
