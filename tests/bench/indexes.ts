// Measures what two indexes cost an embedded one-node cluster, beside another version, on the disk of TMPDIR.
//
//   deno task bench indexes [--items 200000] [--rounds 5] [--against previous]
//
// The build is the first start with the indexes, minus a start without them. A restart lasts until a scan has answered.
import { parseArgs } from "node:util";
import { optionsOf } from "../torture/deploys/script.ts";
import type { Cost, Start } from "./indexed_node.ts";
import { takeTurns } from "./rounds.ts";
import { printComparisons, programOf } from "./versions.ts";

const { items, rounds, against } = optionsOf("tests/bench/indexes.ts", () => {
  const { values } = parseArgs({
    args: Deno.args,
    options: {
      items: { type: "string", default: "200000" },
      rounds: { type: "string", default: "5" },
      against: { type: "string", default: "previous" },
    },
  });
  const counts = { items: Number(values.items), rounds: Number(values.rounds) };
  if (Object.values(counts).every((count) => Number.isInteger(count) && count > 0)) return { ...values, ...counts };
  throw new Error("--items and --rounds take whole numbers from 1");
});

async function start(options: Start): Promise<Cost> {
  const importMap = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  const flags = ["-A", "--quiet", importMap, "--unstable-net", "--v8-flags=--expose-gc"];
  const args = ["run", ...flags, import.meta.resolve("./indexed_node.ts"), JSON.stringify(options)];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (!success) throw new Error(`the step ${options.step} has failed with ${options.main}`);
  return JSON.parse(new TextDecoder().decode(stdout));
}

async function measure(main: string): Promise<Record<string, number>> {
  const stateDir = await Deno.makeTempDir({ prefix: "paxos-bench-" });
  const run = (step: Start["step"]) => start({ main, stateDir, items, step });
  try {
    await run("load");
    const plain = await run("plain");
    const build = await run("indexed");
    const restart = await run("indexed");
    return {
      "Build, CPU ms": 1000 * (build.cpuSeconds - plain.cpuSeconds),
      "Heap after the build, MB": build.heapMb,
      "Heap after a restart, MB": restart.heapMb,
      "Heap without indexes, MB": plain.heapMb,
      "Restart, ms": 1000 * restart.seconds,
      "Restart, CPU ms": 1000 * restart.cpuSeconds,
    };
  } finally {
    await Deno.remove(stateDir, { recursive: true });
  }
}

await using stack = new AsyncDisposableStack();
const programs = [import.meta.resolve("../../main.ts"), await programOf(against, stack)];
const [ours, theirs] = await takeTurns(programs, rounds, measure);
printComparisons(
  against,
  Object.keys(ours![0]!).map((title) => ({
    title,
    mode: "One node",
    ours: ours!.map((round) => round[title]!),
    theirs: theirs!.map((round) => round[title]!),
  })),
);
