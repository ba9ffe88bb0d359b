// A pause of the process, or a busy host, changes no result of `paxos sim`.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { commandCall, Replica } from "../../src/cli/sim/replica.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest, repeatedTest, systemTest } from "../permissions.ts";
import { withFiles } from "./user_files.ts";

type Waits = Record<string, { runs: number[]; ms: number }>;

/** Like a pause, a wait takes no CPU time. Each place waits in the listed runs, for longer than its time limit. */
function source(version: 1 | 2, waits: Waits): string {
  return `import { collection, each, machine } from "@paxos/paxos/machine";
    const waits = ${JSON.stringify(waits)};
    const counts = {};
    function at(place, value) {
      if (waits[place]?.runs.includes(counts[place] = (counts[place] ?? 0) + 1)) {
        console.error("waiting");
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waits[place].ms);
      }
      return value;
    }
    const toCents = { data: each("sums", (sum) => at("migration", 100 * sum)), calls: { add: "same" } };
    export default machine({
      name: "m",
      timeLimitMs: 500,
      versions: ${version === 1 ? "{}" : "{ 2: toCents }"},
      collections: { sums: collection().index("bySum", (sum) => at("index", [sum])) },
      commands: {
        add({ sums }, key) {
          sums.set(key, (sums.get(key) ?? 0) + ${version === 1 ? 1 : 100});
          return at("command", 1000 + Math.floor(9000 * Math.random()));
        },
      },
      sample: (random) => ["add", "key" + Math.floor(random() * 5)],
      check: ({ sums }) => sums.scan().every(([, sum]) => ${version === 1 ? "sum < 10_000" : "sum % 100 === 0"}),
    });`;
}

async function simulate(waits: Waits): Promise<{ report: string; waited: number }> {
  const result = { report: "", waited: 0 };
  await withFiles({ "v1.ts": source(1, {}), "v2.ts": source(2, waits) }, async (dir) => {
    const files = ["--node", `${dir}/v2.ts`, "--from", `${dir}/v1.ts`];
    const { command, args } = selfCommand(["sim", ...files, "--seeds", "1", "--nodes", "3"]);
    const { stdout, stderr } = await new Deno.Command(command, { args: [...args] }).output();
    const text = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    result.report = text.replaceAll(/ in [\d.]+ s|waiting\n/g, "");
    result.waited = text.split("waiting\n").length - 1;
  });
  return result;
}

async function assertUnchanged(waits: Waits): Promise<void> {
  const [quiet, paused] = await Promise.all([simulate({}), simulate(waits)]);
  assertMatch(quiet.report, /no rule was broken/);
  assertEquals(paused, { report: quiet.report, waited: Object.values(waits).flatMap(({ runs }) => runs).length });
}

longTest("a pause during a command changes neither the dry run nor a storm", async () => {
  // These runs fall into the check of the deploy, both replicas of the dry run, and the storm.
  await assertUnchanged({ command: { runs: [1, 52, 54, 2600], ms: 3000 } });
});

repeatedTest("a pause during a migration or an index function is not taken for an endless loop", async () => {
  await assertUnchanged({ migration: { runs: [2], ms: 10_000 }, index: { runs: [53], ms: 10_000 } });
});

systemTest("the dry run repeats an interrupted call on a new machine, whose indexes are whole", () => {
  let machines = 0;
  const Notes = machine({
    name: "notes",
    collections: { notes: collection<string, number>() },
    commands: {
      note({ notes }) {
        notes.set("machines", machines);
        if (machines === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
        return notes.get("machines");
      },
    },
  });
  const replica = new Replica(() => (machines++, new Notes()));
  const conditions = { state: JSON.stringify(replica.rows), limitMs: 200, seed: 0 };
  const outcome = replica.applyInTime(commandCall('["note"]'), { instanceNumber: 1, position: 0, now: 0 }, conditions);
  assertEquals(outcome, { applied: true, result: "2" });
});
