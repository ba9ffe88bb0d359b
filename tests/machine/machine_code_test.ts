// Nodes whose files differ under one version of a keyed machine, and the time that its queries see.
import { collection, defineMachine, type StateMachine } from "../../src/machine/machine.ts";
import { assert, assertEquals } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import Bank from "./examples/bank.ts";

const { commands, collections } = Bank.definition;

function start(Machine: new () => StateMachine = Bank) {
  const cluster = new VirtualCluster({ founded: false, wallMs: () => 1e12 });
  const restart = (names: string, Next: new () => StateMachine) => {
    for (const name of names) {
      cluster.crash(name);
      cluster.start(name, { createMachine: () => new Next() });
    }
    cluster.run(10_000);
  };
  restart("ABC", Machine);
  const blamed = () => cluster.nodes.flatMap(({ machines }) => machines.troubles.map(({ about }) => about));
  const versions = () => cluster.nodes.map(({ state }) => state.runner.version);
  return { cluster, restart, blamed, versions };
}

Deno.test("a node with a new command under the old version is reported, and cannot get it chosen", () => {
  const { cluster, restart, blamed } = start();
  restart("C", defineMachine({ ...Bank.definition, commands: { ...commands, ping: () => 1 } }));
  assertEquals(blamed(), ["C", "C", "C"]);
  const answers = [cluster.propose("C", "ping"), cluster.propose("A", "1", { key: "k" })];
  cluster.run(10_000);
  assertEquals(answers.map(([answer]) => answer?.result === "proposed" && answer.outcome === "chosen"), [false, true]);
  assertEquals(answers[0]![0]?.result, "redirected");
  restart("C", Bank);
  assertEquals([blamed(), cluster.node("C").state.read("k")], [[], "1"]);
});

Deno.test("a node with an edited command is reported before any command runs", () => {
  const { restart, blamed } = start();
  restart("B", defineMachine({ ...Bank.definition, commands: { ...commands, open: () => 1 } }));
  assertEquals(blamed(), ["B", "B", "B"]);
});

Deno.test("comments and the braces that a formatter adds are no difference", () => {
  const machineWith = (body: string) =>
    defineMachine({ ...Bank.definition, commands: { f: Function("a", body) as () => void } });
  const { restart, blamed } = start(machineWith("if(a)return 'x'"));
  restart("B", machineWith('// Why.\nif (a) {\n  return "x";\n}'));
  assertEquals(blamed(), []);
});

const second = (value: number) =>
  defineMachine({
    ...Bank.definition,
    version: 2,
    previous: Bank,
    collections: { ...collections, fees: collection<string, number>() },
    commands: { ...commands, fee: ({ fees }) => fees.get("a")?.toFixed() },
    upgrade: ({ fees }) => fees.set("a", value),
  });

Deno.test("a corrected migration waits until no node has the one that failed", () => {
  const { restart, versions } = start();
  restart("ABC", second(NaN));
  restart("AB", second(1));
  assertEquals(versions(), [1, 1, 1]);
  restart("C", second(1));
  assertEquals(versions(), [2, 2, 2]);
});

Deno.test("an upgrade waits while migrations differ, and a file may drop one that has run", () => {
  const { restart, versions, blamed } = start();
  const Other = defineMachine({ ...second(1).definition, upgrade: () => {} });
  restart("AB", second(1));
  restart("C", Other);
  assertEquals([versions(), blamed()], [[1, 1, 1], ["C", "C", "C"]]);
  restart("C", second(1));
  restart("C", Other);
  assertEquals([versions(), blamed()], [[2, 2, 2], []]);
});

Deno.test("a query sees time pass in an idle cluster", () => {
  const { cluster } = start(defineMachine({ ...Bank.definition, queries: { now: (_, _none, { now }) => now } }));
  const askedAt = 1e12 + cluster.nowMs;
  const answers = cluster.get("A", { key: '[ "now" ]' });
  cluster.run(100);
  assert(answers[0]?.result === "value" && Math.abs(Number(answers[0].value) - askedAt) < 10, JSON.stringify(answers));
});
