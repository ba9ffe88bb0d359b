import { dryRun } from "../../src/cli/sim/dry_run.ts";
import { collection, machine, setTime } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { commitsIn } from "./commits.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { machineOptions } from "./machines.ts";

const PLAIN = machineOptions({
  name: "reports",
  collections: { runs: collection<[number, string], string>(), flags: collection<string, boolean>() },
  commands: {
    report({ runs, flags }, _: void, { now, id }) {
      if (flags.get("broken")) throw new Error("broken");
      runs.set([now, id], "x".repeat(1000));
    },
    setBroken: ({ flags }, isBroken: boolean) => flags.set("broken", isBroken),
  },
  queries: { times: ({ runs }) => runs.scan().map(([[now]]) => now) },
  sample: () => ["setBroken", false],
});
const Plain = machine(PLAIN);

const every = (everyMs: number) => machine({ ...PLAIN, recurring: { report: { everyMs } } });

const idsOf = (cluster: MachineCluster, state = "pending"): string[] =>
  cluster.everywhere(".timers", { state }).timers.map(({ id }: { id: string }) => id);
const periodsOf = (cluster: MachineCluster) => idsOf(cluster).map((id) => Number(id.split("-")[2]));

Deno.test("setTime runs a recurring command at most once, and goes on after a failure", () => {
  const reports = new (every(100))();
  for (const now of [100, 199, 950, 1000]) setTime(reports, now);
  reports.do("setBroken", true);
  assertThrows(() => setTime(reports, 1100), Error, "has failed: broken");
  reports.do("setBroken", false);
  setTime(reports, 1200);
  assertEquals(reports.ask("times"), [100, 950, 1000, 1200]);
});

Deno.test("an invalid recurrence is refused", () => {
  for (const ms of [0, 1.5, NaN, 1e13]) assertThrows(() => new (every(ms))(), Error, "use { everyMs }");
  // @ts-expect-error The name is misspelled.
  const Misspelled = machine({ ...PLAIN, recurring: { repotr: { everyMs: 1 } } });
  assertThrows(() => new Misspelled(), Error, '"repotr" does not exist');
  // @ts-expect-error The command needs an argument.
  machine({ ...PLAIN, recurring: { setBroken: { everyMs: 1 } } });
});

Deno.test("the dry run runs recurring commands", () => {
  const Machine = every(60_000);
  const { mistake, tallies } = dryRun(() => new Machine());
  assertEquals(mistake, null);
  assert(tallies.get("report")!.changed > 10);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a recurrence has one timer through restarts, failures and retries, ${mode}`, () => {
    const cluster = new MachineCluster(every(7001), { nodeClass });
    for (const name of NAMES) cluster.restart([name]);
    cluster.restart(NAMES);
    const slots: number[] = cluster.everywhere("times").map((now: number) => Math.floor(now / 7001));
    assert(slots.length >= 3 && slots.every((slot, index) => slot === slots[0]! + index), String(slots));
    cluster.command("setBroken", true);
    cluster.run(14_002);
    cluster.command("setBroken", false);
    assertEquals(cluster.command(".timers.retry", { name: "report" }).text, '{"retried":2}');
    assertEquals(idsOf(cluster, "all").length, 1);
  });

  Deno.test(`a rolling deploy adds, changes or removes a recurrence once, with a majority, ${mode}`, () => {
    const cluster = new MachineCluster(Plain, { nodeClass });
    for (const periods of [[3_600_000], [600_000], []]) {
      const before = periodsOf(cluster);
      cluster.Machine = periods.length === 0 ? Plain : every(periods[0]!);
      cluster.restart(["A"]);
      assertEquals(periodsOf(cluster), before);
      for (const name of ["B", "C"]) cluster.restart([name]);
      assertEquals(periodsOf(cluster), periods);
    }
    const calls = [...cluster.chain.values()].flatMap(commitsIn).map(({ call }) => call);
    assertEquals(calls.filter((call) => call.kind === "maintenance" && call.text.includes(".recurring")).length, 3);
  });
}

Deno.test("a new period takes effect in a full store, and keeps a run that waits for space", () => {
  const cluster = new MachineCluster(every(10_000));
  cluster.write({ key: "ballast", value: "x".repeat(50_000) });
  cluster.write({ value: null, steps: [], quota: 1000 });
  cluster.run(6000);
  cluster.Machine = every(3_600_000);
  cluster.restart(NAMES);
  assertEquals(idsOf(cluster, "all"), ["001800000010000-every-3600000-report"]);
  cluster.write({ value: null, steps: [], quota: 1_000_000 });
  cluster.run(6000);
  assertEquals([cluster.everywhere("times").length, periodsOf(cluster)], [1, [3_600_000]]);
});

Deno.test("a recurrence's timer can be cancelled only by its ID, which skips one run", () => {
  const cluster = new MachineCluster(every(60_000));
  const [id] = idsOf(cluster);
  assertEquals(cluster.command(".timers.cancel", { state: "all" }).text, '{"cancelled":0}');
  cluster.command(".timers.cancel", { id });
  assertEquals(idsOf(cluster).map((next) => parseInt(next) - parseInt(id!)), [60_000]);
});
