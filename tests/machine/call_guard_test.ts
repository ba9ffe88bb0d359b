// How a node uses its host's record of fatal calls.
import { collection, machine } from "../../src/machine/machine.ts";
import type { CallGuard } from "../../src/machine/run/call_guard.ts";
import { REFUSALS } from "../../src/store/refusals.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { commitsIn } from "./commits.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";

const NOTES = machineOptions({
  name: "notes",
  collections: { notes: collection<string, boolean>() },
  commands: {
    add: ({ notes }, key: string) => notes.set(key, true),
    later(_, keys: string[], { now, timers }) {
      for (const key of keys) timers.schedule(now + 10, "add", key);
    },
  },
  queries: { keys: ({ notes }) => notes.scan().map(([key]) => key) },
});
const Notes = machine(NOTES);

/** A trial begins when this query starts. */
const SUSPECT = '["keys","suspect"]';

/** Refuses the calls that match, and checks that each one that starts was announced. */
function guardAgainst(fatal: RegExp) {
  const announced = new Set<string>();
  const started: string[] = [];
  const callGuard = {
    announce: (kind, calls) => calls.forEach((call) => announced.add(`${kind} ${call}`)),
    starts(kind, call) {
      assert(announced.has(`${kind} ${call}`), `${call} was not announced`);
      started.push(`${kind} ${call}`);
      if (call === SUSPECT) Object.assign(this, { isOnTrial: true });
    },
    isOnTrial: false as boolean,
    refusalOf: (kind, call) => fatal.test(`${kind} ${call}`) ? REFUSALS.fatal() : null,
    isSuspended: (): boolean => false,
    findings: [{ code: "fatal_call", text: "", next: "" }],
  } satisfies CallGuard;
  return { callGuard, started };
}

Deno.test("a command, timer or query that has crashed the node is refused, and the status reports it", () => {
  const { callGuard, started } = guardAgainst(/"(add|keys)","bad"/);
  const cluster = new MachineCluster(Notes, {}, { callGuard });
  started.length = 0;
  assertStringIncludes(cluster.command("add", "bad").text!, "crashed twice");
  cluster.command("later", ["bad", "bad", "good"]);
  assertEquals(cluster.everywhere("keys"), ["good"]);
  assertEquals([...cluster.node("A").state.store.rows.withPrefix("_machine/.timers/")], []);
  // A refused timer ends its entry, because the next one may end the process.
  assertEquals([...cluster.chain.values()].filter((entry) => commitsIn(entry).length > 1), []);
  const answers = ['["keys","bad"]', '["keys"]'].map((key) => cluster.get("A", { key, local: true }));
  cluster.run(100);
  assertEquals(answers.flat().map(({ result }) => result), ["refused", "value"]);
  assertEquals([...new Set(started)].slice(1), ['command ["add","good"]', 'query ["keys"]']);
  assertEquals(cluster.node("A").execution.health.status(null).refusals?.map(({ code }) => code), ["fatal_call"]);
});

Deno.test("no call starts while one suspected of a crash is retried, and timers of a suspended command wait", () => {
  const { callGuard, started } = guardAgainst(/never/);
  const cluster = new MachineCluster(Notes, {}, { callGuard });
  started.length = 0;
  cluster.get("A", { key: SUSPECT, local: true });
  cluster.submit({ value: '["later",["a"]]' });
  cluster.get("A", { key: '["keys"]', local: true });
  cluster.run(50);
  assertEquals(started, [`query ${SUSPECT}`]);
  Object.assign(callGuard, { isOnTrial: false, isSuspended: (_: string, call: string) => call.includes("add") });
  assertEquals(cluster.everywhere("keys"), []);
  callGuard.isSuspended = () => false;
  assertEquals(cluster.everywhere("keys"), ["a"]);
});

Deno.test("a migration that has crashed the node blocks the new version until its refusal is lifted", () => {
  const cluster = new MachineCluster(Notes);
  cluster.Machine = machine({ ...NOTES, versions: { 2: { data: () => {}, calls: {} } } });
  cluster.restart(["A", "B"], { callGuard: guardAgainst(/takeOver/).callGuard });
  assert(cluster.logged("crashed twice").length > 0);
  assertEquals(cluster.node("B").state.dataVersion!.version, 1);
  assertEquals(cluster.command("add", "a").outcome, "chosen");
  const { callGuard, started } = guardAgainst(/never/);
  cluster.restart(NAMES, { callGuard });
  assertEquals(cluster.node("B").state.dataVersion!.version, 2);
  assertStringIncludes(started[0]!, 'command [".takeOver",{"version":2,');
});

Deno.test("a single node proposes nothing while a call suspected of a crash is being retried", () => {
  const { callGuard } = guardAgainst(/never/);
  const cluster = new VirtualCluster({ nodes: ["A"], founded: false });
  cluster.crash("A");
  cluster.start("A", { createMachine: () => new Notes(), callGuard });
  cluster.run(5000);
  const { announce } = callGuard;
  cluster.get("A", { key: SUSPECT, local: true });
  Object.assign(callGuard, { announce: () => assert(false, "an entry was built") });
  const answers = cluster.propose("A", '["add","a"]');
  cluster.run(50);
  Object.assign(callGuard, { isOnTrial: false, announce });
  assert(cluster.runUntil(() => answers.length > 0, 20));
});
