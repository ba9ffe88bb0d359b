import { programName } from "../../src/cli/shared/self.ts";
import { sweep } from "../../src/cli/sim/pool.ts";
import { replayCommand } from "../../src/cli/sim/finding.ts";
import { BUGS } from "../../src/sim/bugs/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, repeatedTest, systemTest } from "../permissions.ts";
import { paxos } from "./fake_terminal.ts";

longTest("sim prints a summary and exits with code 0 when it finds no violation", async () => {
  const { code, printed } = await paxos(["sim", "--seeds", "12"]);
  assertEquals(code, 0);
  assertEquals(printed.length, 1);
  assertStringIncludes(printed[0]!, "12 seeds");
  assertStringIncludes(printed[0]!, "no rule was broken");
});

Deno.test("sim --bug exits with code 1 and prints a command that reproduces the counterexample", async () => {
  const { code, printed } = await paxos(["sim", "--bug", "quorum-minus-one", "--seeds", "20"]);
  const command = printed[1]!.replace(`To see it again: ${programName()} `, "").split(" ");
  assertEquals([code, command.slice(0, 2)], [1, ["sim", "--seed"]]);
  const again = await paxos(command);
  assertEquals(again.code, 1);
  // Ignore the line with the elapsed time.
  assertEquals(again.printed.toSpliced(-2, 1), printed.toSpliced(-2, 1));
  assertStringIncludes(printed.at(-1)!, `${programName()} lab --run `);
});

Deno.test("sim --json prints one object on one line", async () => {
  const { code, printed } = await paxos(["sim", "--bug", "quorum-minus-one", "--seeds", "20", "--json"]);
  assertEquals([code, printed.length], [1, 1]);
  const json = JSON.parse(printed[0]!);
  assertEquals(Object.keys(json), ["seeds", "events", "virtual_ms", "wall_ms", "violations"]);
  const [violation] = json.violations;
  assertEquals(violation.kind, "agreement");
  assertEquals(violation.replay, `paxos sim --seed ${violation.seed} --bug quorum-minus-one`);
});

Deno.test("sim --list-bugs prints one line per bug, starting with its name", async () => {
  const { code, printed } = await paxos(["sim", "--list-bugs"]);
  assertEquals([code, printed.map((line) => line.split(" ")[0])], [0, BUGS.map(({ name }) => name)]);
});

Deno.test("sim --bug reports that no seed found the bug, and exits with code 0", async () => {
  const { code, printed } = await paxos(["sim", "--bug", "learner-mixes-instances", "--nodes", "7", "--seeds", "1"]);
  assertEquals(code, 0);
  assertStringIncludes(printed[0]!, "the bug learner-mixes-instances was not found");
});

Deno.test("sim exits with code 2 on invalid arguments", async () => {
  const wrong = [
    ["--bug", "nix"],
    ["--seed", "1", "--seeds", "2"],
    ["--shard", "3/2"],
    ["--shard", "0/2"],
    ["--nodes", "2"],
    ["--seeds", "0"],
    ["--seed", "-1"],
    ["--master", "--bug", "own-value-wins"],
    ["--bug", "forget-disk", "--node", "mine.ts"],
    ["--node", "tests/no_such_file.ts"],
  ];
  for (const args of wrong) assertEquals((await paxos(["sim", ...args])).code, 2, args.join(" "));
});

Deno.test("the replay command includes the job's options and quotes file names", () => {
  assertEquals(
    replayCommand(7, { bug: null, master: false, nodes: 5, nodeFile: "my node.ts", faults: [] }),
    "paxos sim --seed 7 --nodes 5 --node 'my node.ts'",
  );
});

/** Returns the outcomes of seeds 40 to 109. */
async function sweepOn(cores: number, shard?: { index: number; of: number }): Promise<unknown[]> {
  const outcomes: unknown[] = [];
  const job = { bug: "drop-when-busy", master: false, nodeFile: null, faults: [], nodes: 3 };
  const subject = { ...BUGS.find(({ name }) => name === job.bug)!.subject, nodes: 3 };
  for await (const outcome of sweep(job, subject, { first: 40, count: 70 }, shard, cores)) outcomes.push(outcome);
  return outcomes;
}

repeatedTest("a seed sweep gives the same outcomes on one core, on two, and in shards", async () => {
  const alone = await sweepOn(1);
  assertEquals(alone.length, 70);
  assertEquals(await sweepOn(2), alone);
  const shards = [await sweepOn(1, { index: 0, of: 2 }), await sweepOn(1, { index: 1, of: 2 })];
  assert(shards.every((shard) => shard.length > 0));
  const seedOf = (outcome: unknown): number => (outcome as { seed: number }).seed;
  assertEquals(shards.flat().sort((a, b) => seedOf(a) - seedOf(b)), alone);
});

longTest("sim --trace writes the run of the seed", async () => {
  const path = await Deno.makeTempFile();
  try {
    assertEquals((await paxos(["sim", "--seed", "3", "--trace", path])).code, 0);
    const lines = Deno.readTextFileSync(path).trimEnd().split("\n").map((line) => JSON.parse(line));
    assertEquals([lines[0].seed, lines.at(-1).verdict, lines.at(-1).events], [3, "ok", lines.length - 2]);
    assertEquals((await paxos(["sim", "--seed", "3", "--trace", `${path}/no/such/place`])).code, 2);
  } finally {
    await Deno.remove(path);
  }
});

systemTest(
  "sim --node runs a node class from a file, and rejects one that does not extend ReplicatedValue",
  async () => {
    const dir = await Deno.makeTempDir();
    try {
      const own = new URL("../../src/mod.ts", import.meta.url);
      Deno.writeTextFileSync(
        `${dir}/mine.ts`,
        `import { PlainNode } from "${own}";
export default class Mine extends PlainNode { override takeEffects(): never { throw new Error("mine"); } }\n`,
      );
      const { code, printed } = await paxos(["sim", "--seeds", "3", "--node", `${dir}/mine.ts`]);
      assertEquals(code, 1);
      assertStringIncludes(printed.join("\n"), `a node has thrown: ${dir}/mine.ts:2: mine`);
      Deno.writeTextFileSync(
        `${dir}/other.ts`,
        "export default class Other { step() {} takeEffects() { return []; } save() {} restore() {} }\n",
      );
      const refused = await paxos(["sim", "--seeds", "3", "--node", `${dir}/other.ts`]);
      assertEquals(refused.code, 2);
      assertStringIncludes(refused.noted[0]!, "does not extend ReplicatedValue");
    } finally {
      await Deno.remove(dir, { recursive: true });
    }
  },
);
