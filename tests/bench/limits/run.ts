// Measures CPU time (ms) and peak memory (MB) at a tenth of each limit, just below it, and at ten times. Needs Linux.
//
//   deno task bench limits [PATTERN]
//
// Each figure is one run at a fresh node of its own, or of one command, whose memory is capped with prlimit.
import { join } from "../../../src/system/platform/paths.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";
import { sleep } from "../../support/until.ts";
import { printTable, rounded } from "../table.ts";
import { FILE_LOADS, type FileLoad, type Load, NODE_LOADS } from "./loads.ts";
import { capMemory, Target } from "./target.ts";

const SHARES = [0.1, 0.98, 10];
const pattern = new RegExp(Deno.args[0] ?? "", "i");

interface Cost {
  readonly cpuMs: number;
  readonly peakMb: number;
}

/** Returns `null` once the process has ended. The CPU time is that of the threads that it has now. */
function costOf(pid: number): Cost | null {
  try {
    const threads = [...Deno.readDirSync(`/proc/${pid}/task`)];
    const cpuNs = threads.map(({ name }) => parseInt(Deno.readTextFileSync(`/proc/${pid}/task/${name}/schedstat`)));
    const peakKb = Number(/VmHWM:\s+(\d+)/.exec(Deno.readTextFileSync(`/proc/${pid}/status`))![1]);
    return { cpuMs: cpuNs.reduce((a, b) => a + b) / 1e6, peakMb: peakKb * 1.024 / 1000 };
  } catch {
    return null;
  }
}

async function atNode({ prepare, run }: Load, amount: number): Promise<[Cost, string]> {
  await using node = await Target.start();
  await prepare?.(node, amount);
  // The node compiles and collects in the background for a while.
  await sleep(500);
  Deno.writeTextFileSync(`/proc/${node.pid}/clear_refs`, "5");
  const before = costOf(node.pid)!;
  const outcomes = [await run(node, amount)].flat();
  const after = costOf(node.pid);
  if (after === null || (await node.cluster.client.get({ key: "absent", timeoutMs: 30_000 })).outcome !== "value") {
    throw new Error(`the node no longer answers:\n${node.cluster.running.get("A")!.tail}`);
  }
  const counts = [...Map.groupBy(outcomes, String)].map(([word, { length }]) => `${length} × ${word}`);
  return [{ ...after, cpuMs: after.cpuMs - before.cpuMs }, outcomes.length === 1 ? outcomes[0]! : counts.join(", ")];
}

async function ofCommand({ name, content, args }: FileLoad, amount: number): Promise<[Cost, string]> {
  await using node = await Target.start();
  const path = join(node.cluster.directory, name);
  Deno.writeTextFileSync(path, content(amount));
  const process = new PaxosProcess(args(path, node.cluster.configFile));
  capMemory(process.pid);
  let cost = costOf(process.pid)!;
  for (let next; (next = costOf(process.pid)) !== null; await sleep(2)) {
    cost = { cpuMs: Math.max(cost.cpuMs, next.cpuMs), peakMb: next.peakMb };
  }
  return [cost, `exit ${await process.exited}`];
}

const rows: string[][] = [];
for (const [title, load] of [...Object.entries(NODE_LOADS), ...Object.entries(FILE_LOADS)]) {
  if (!pattern.test(title)) continue;
  const runs: [Cost, string][] = [];
  for (const amount of SHARES.map((share) => Math.floor(share * load.limit))) {
    runs.push(await ("run" in load ? atNode(load, amount) : ofCommand(load, amount)));
  }
  const costs = runs.map(([{ cpuMs, peakMb }]) => `${rounded(cpuMs)} / ${Math.round(peakMb)}`);
  rows.push([title, ...costs, runs[1]![1], runs[2]![1]]);
  console.error(rows.at(-1)!.join(" | "));
}
printTable([
  ["Limit", "A tenth", "At the limit", "Ten times", "Outcome at the limit", "Outcome at ten times"],
  ...rows,
]);
// The timers of held requests may still run.
Deno.exit();
