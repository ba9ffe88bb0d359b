// Machines beside the store, on virtual time.
import { collection, machine, type MigrationStep } from "../../src/machine/machine.ts";
import type { ClientUpdate, ProposedResult } from "../../src/protocol/requests.ts";
import type { Step } from "../../src/store/steps.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import Queue from "./examples/queue.ts";
import { type AnyMachineClass, machineOptions } from "./machines.ts";
import { MachineCluster } from "./machine_cluster.ts";
import { queryState } from "../support/queries.ts";

const NAMES = ["A", "B", "C"];

const NOTES = machineOptions({
  name: "notes",
  collections: { notes: collection<string, string>() },
  commands: {
    append({ notes }, [key, text]: [string, string]) {
      notes.set(key, (notes.get(key) ?? "") + text);
    },
    drop: ({ notes }, key: string) => notes.delete(key),
    long: (_, length: number, { id }) => id.padEnd(length),
    now: (_, __, { now }) => now,
  },
  queries: { get: ({ notes }, key: string) => notes.get(key) },
});
const Notes = machine(NOTES);
const MARKED = machineOptions({
  ...NOTES,
  versions: { 2: { data: ({ notes }) => notes.set("a", `${notes.get("a")}!`), calls: {} } },
});
const Marked = machine(MARKED);

function start(Machine: AnyMachineClass, ceiling?: number) {
  const cluster = new VirtualCluster({ founded: false, wallMs: () => 1.8e12 });
  const restart = (names: string[], Next = Machine) => {
    for (const name of names) {
      const weight = () => cluster.isUp(name) ? cluster.node(name).state.contents.weight : 0;
      const measureSpace = () => ({ resource: "disk", spareWeight: ceiling! - weight() } as const);
      cluster.crash(name);
      cluster.start(name, { createMachine: () => new Next(), ...(ceiling && { measureSpace }) });
    }
    cluster.run(5000);
  };
  restart(NAMES);
  const propose = (value: string | null, more: Partial<ClientUpdate> = {}, name = "A") => {
    const answers: unknown[] = [];
    cluster.answered = (response) => answers.push(response);
    cluster.propose(name, value, more);
    cluster.runUntil(() => answers.length > 0);
    return answers[0] as ProposedResult;
  };
  const run = (...call: unknown[]) => propose(JSON.stringify(call));
  const everywhere = (...call: unknown[]) => {
    cluster.run(2000);
    const answers = new Set(cluster.nodes.map(({ state }) => queryState(state, JSON.stringify(call))));
    assertEquals(answers.size, 1);
    return JSON.parse([...answers][0] ?? "null");
  };
  const versions = () => cluster.nodes.map(({ state }) => state.dataVersion!.version);
  return { cluster, restart, propose, run, everywhere, versions };
}

Deno.test("plain writes work beside a machine, but not on its keys", () => {
  const { cluster, propose, run, everywhere } = start(Notes);
  assertEquals(cluster.node("A").state.quota, 256e6);
  run("append", ["a", "x"]);
  assertEquals(propose("1", { key: "other" }).outcome, "chosen");
  const key = "_machine/notes/a";
  const steps: Step[] = [{ op: "set", key, value: "1" }, { op: "delete", key }, {
    op: "delete",
    key: "",
    prefix: true,
  }];
  for (const more of [{ key }, { key: "_machine/" }, ...steps.map((step) => ({ steps: [step] }))]) {
    assertMatch(propose(null, more).text!, /(belongs to|prefix includes) the state machine/);
  }
  assertEquals(propose(null, { steps: [{ op: "check", key, ifValue: '"x"' }] }).outcome, "chosen");
  assertEquals([everywhere("get", "a"), cluster.node("B").state.store.read("other")], ["x", "1"]);
});

Deno.test("a retry gets the whole long result from a restarted or wiped node, and is unknown once that has expired", () => {
  const { cluster, propose, restart } = start(Notes);
  const session = [cluster.node("A").instanceNumber, "a b", 1] as const;
  const send = (name: string) => propose('["long",40000]', { session }, name);
  const { text } = send("A");
  assertEquals(text!.length, 40_002);
  restart(NAMES);
  cluster.wipe("C");
  restart(["C"]);
  assertEquals(NAMES.map((name) => send(name).text), [text, text, text]);
  cluster.run(100_000);
  assertEquals([send("B").outcome, cluster.node("B").state.store.leases.size], ["unknown", 0]);
});

longTest("long results fill neither the session table nor the space for leases", () => {
  const { cluster, propose, run } = start(Notes);
  let count = 0;
  while (count < 1000 && run("long", 50_000).outcome === "chosen") count++;
  assert(count > 590 && count < 600, `${count}`);
  assertEquals(run(["append", ["a", "x"]], ["long", 50_000]).cause, "busy");
  assertEquals(queryState(cluster.node("A").state, '["get","a"]'), null);
  assertEquals(propose(null, { steps: [{ op: "grant", lease: "lock" }] }).outcome, "chosen");
});

for (const limit of ["quota", "disk"]) {
  const startSmall = (Machine: AnyMachineClass) => {
    const started = start(Machine, limit === "disk" ? 20_000 : undefined);
    if (limit === "quota") started.propose(null, { steps: [], quota: 20_000 });
    return started;
  };

  Deno.test(`a queue that has filled the ${limit} can be drained`, () => {
    const { run, everywhere } = startSmall(Queue);
    let added = 0;
    while (added < 200 && run("add", ["x".repeat(200)]).outcome === "chosen") added++;
    assertEquals(run("add", ["x".repeat(200)]).cause, "no_room");
    const taken = JSON.parse(run("take", { count: 200, timeoutMs: 1000 }).text!);
    run("finish", taken.map(({ receipt }: { receipt: unknown }) => receipt));
    assertEquals(everywhere("totals"), { added, finished: added, failed: 0 });
    assertEquals(run("add", ["x"]).outcome, "chosen");
  });

  Deno.test(`with a full ${limit}, existing items can grow only a little`, () => {
    const { run } = startSmall(Notes);
    for (let key = 0; key < 25; key++) run("append", [`${key}`, "x".repeat(1000)]);
    const causes = Array.from({ length: 5 }, () => run("append", ["0", "x".repeat(3000)]).cause);
    assertEquals(causes, [undefined, undefined, undefined, "no_room", "no_room"]);
    assertEquals(run("drop", "1").text, "true");
  });
}

Deno.test("a migration runs once, when a majority has it, and survives restarts and a lost disk", () => {
  const { cluster, restart, run, everywhere, versions } = start(Notes);
  run("append", ["a", "x"]);
  restart(["A"], Marked);
  assertEquals([versions(), queryState(cluster.node("B").state, '["get","a"]')], [[1, 1, 1], '"x"']);
  restart(["B", "C"], Marked);
  cluster.wipe("B");
  restart(NAMES, machine({ ...MARKED, versions: { ...MARKED.versions, 3: { calls: {} } } }));
  cluster.run(20_000);
  assertEquals([versions(), everywhere("get", "a")], [[3, 3, 3], "x!"]);
  assertEquals(cluster.node("B").state.store.read("_machine/"), '{"name":"notes","version":3}');
});

Deno.test("a migration that is too large leaves the old version running", () => {
  const cluster = new MachineCluster(Notes);
  const data: MigrationStep<"notes"> = ({ notes }) => NAMES.forEach((key) => notes.set(key, "x".repeat(1e6)));
  cluster.Machine = machine({ ...NOTES, versions: { 2: { data, calls: {} } } });
  cluster.restart(["A", "B"]);
  assertEquals(cluster.command("append", ["A", "y"]).outcome, "chosen");
  assertEquals(cluster.nodes.map(({ state }) => state.dataVersion!.version), [1, 1, 1]);
  assert(cluster.logged("changes more than").length > 0);
});

Deno.test("the first command after a long partition gets the current time", () => {
  const { cluster, run } = start(Notes);
  cluster.isLost = () => true;
  cluster.run(30_000);
  cluster.heal();
  const delayMs = -(1.8e12 + cluster.nowMs) + Number(run("now").text);
  assert(delayMs >= 0 && delayMs < 50, `${delayMs}`);
});

Deno.test("a plain write overtakes commands that each fill an instance", () => {
  const { cluster, run } = start(machine({
    ...NOTES,
    commands: {
      fill: ({ notes }) => notes.set("a", "x".repeat(10_000)),
      heavy: ({ notes }) => Array.from({ length: 600 }, () => notes.get("a")).length,
    },
  }));
  run("fill");
  const commands = Array.from({ length: 10 }, () => cluster.propose("A", "heavy"));
  const put = cluster.propose("A", "1", { key: "plain" });
  cluster.runUntil(() => put.length > 0);
  assert(commands.flat().length <= 3);
  assert(cluster.runUntil(() => commands.flat().length === 10));
});

Deno.test("long results cannot overfill a small disk", () => {
  const { run } = start(Notes, 20_000);
  const causes = Array.from({ length: 8 }, () => run("long", 55_000).cause);
  assertEquals([causes.indexOf("busy"), run("long", 10).outcome], [6, "chosen"]);
});

Deno.test("a subclass whose code a node would bypass is refused", () => {
  class Guarded extends Notes {
    override apply() {
      return { applied: false };
    }
  }
  assertThrows(() => new Guarded(), Error, "would bypass");
  assertEquals(new class extends Notes {}().do("drop", "a"), false);
});

Deno.test("a scan starts at the first item if its bound is an undefined argument", () => {
  assertEquals(new Queue().ask("failed", undefined), []);
});
