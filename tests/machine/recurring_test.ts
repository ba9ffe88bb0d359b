import { dryRun } from "../../src/cli/sim/dry_run.ts";
import { collection, defineMachine, setTime } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";

const Plain = defineMachine({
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

const every = (everyMs: number, everyNode = false) =>
  defineMachine({ ...Plain.definition, everyNode, recurring: { report: { everyMs } } });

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
  const Misspelled = defineMachine({ ...Plain.definition, recurring: { repotr: { everyMs: 1 } } });
  assertThrows(() => new Misspelled(), Error, '"repotr" does not exist');
  // @ts-expect-error The command needs an argument.
  defineMachine({ ...Plain.definition, recurring: { setBroken: { everyMs: 1 } } });
  const withInitial = { name: "a", initial: {}, commands: {}, recurring: {} };
  assertThrows(() => defineMachine(withInitial), Error, "timers need collections");
});

Deno.test("the dry run runs recurring commands", () => {
  const Machine = every(60_000, true);
  const { mistake, tallies } = dryRun(() => new Machine());
  assertEquals(mistake, null);
  assert(tallies.get("report")!.changed > 10);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  for (const everyNode of [false, true]) {
    Deno.test(`a recurrence has one timer through restarts, failures and retries, ${mode}, everyNode ${everyNode}`, () => {
      const cluster = new MachineCluster(every(7001, everyNode), { nodeClass });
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

    Deno.test(`recurrences follow a rolling deploy, one change each, ${mode}, everyNode ${everyNode}`, () => {
      const Without = defineMachine({ ...Plain.definition, everyNode });
      const cluster = new MachineCluster(Without, { nodeClass });
      for (const periods of [[3_600_000], [600_000], []]) {
        const before = periodsOf(cluster);
        cluster.Machine = periods.length === 0 ? Without : every(periods[0]!, everyNode);
        cluster.restart(["A"]);
        assertEquals(periodsOf(cluster), before);
        for (const name of ["B", "C"]) cluster.restart([name]);
        assertEquals(periodsOf(cluster), periods);
      }
      assertEquals([...cluster.chain.values()].filter(({ updates }) => updates?.[0]?.timer).length, 3);
    });
  }
}

Deno.test("a new version's period takes effect in a full store, and keeps a run that waits for room", () => {
  const First = every(10_000);
  const cluster = new MachineCluster(First);
  cluster.write({ key: "ballast", value: "x".repeat(50_000) });
  cluster.write({ value: null, steps: [], quota: 1000 });
  cluster.run(6000);
  const recurring = { report: { everyMs: 3_600_000 } };
  cluster.Machine = defineMachine({ ...First.definition, version: 2, previous: First, recurring });
  cluster.restart(NAMES);
  assertEquals(idsOf(cluster, "all"), ["001800000010000-every-3600000-report"]);
  cluster.write({ value: null, steps: [], quota: 1_000_000 });
  cluster.run(6000);
  assertEquals([cluster.everywhere("times").length, periodsOf(cluster)], [1, [3_600_000]]);
});

Deno.test("cancelling a recurrence's timer takes its ID, and skips one run", () => {
  const cluster = new MachineCluster(every(60_000));
  const [id] = idsOf(cluster);
  assertEquals(cluster.command(".timers.cancel", { state: "all" }).text, '{"cancelled":0}');
  cluster.command(".timers.cancel", { id });
  assertEquals(idsOf(cluster).map((next) => parseInt(next) - parseInt(id!)), [60_000]);
});
