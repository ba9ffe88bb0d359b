/**
 * Deploys the releases of a hurried developer to a booking service with embedded nodes, under traffic.
 *
 *   deno task fault releases [PATTERN...] [--list] [--master] [--jobs 4] [--verbose]
 *
 * A scenario is named RELEASE/ROLLOUT/PACKAGING, as in `renamed-field/host-down/bundles`. The patterns are regular
 * expressions, and select the scenarios that match any of them.
 *
 * Fails if a host lacks a field that was acknowledged, a request fails that must not, a harmful deploy does not stop
 * with the right advice, or that advice does not work.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { log, optionsOf } from "../script.ts";
import { HostProcesses } from "./host_process.ts";
import { type Scenario, SCENARIOS } from "./scenarios.ts";

const { selected, list, master, jobs, verbose } = optionsOf("tests/torture/deploys/releases/run.ts", () => {
  const flag = { type: "boolean", default: false } as const;
  const { values, positionals } = parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: { list: flag, master: flag, verbose: flag, jobs: { type: "string", default: "4" } },
  });
  const pattern = new RegExp(positionals.join("|"));
  const selected = SCENARIOS.filter(({ name }) => pattern.test(name));
  if (selected.length === 0) throw new Error("no scenario matches: --list shows them");
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error("--jobs takes a whole number from 1");
  return { ...values, selected, jobs: Number(values.jobs) };
});

/** Returns whether the scenario has passed. The steps of one that fails are always shown. */
async function play({ name, run }: Scenario, processes: HostProcesses): Promise<boolean> {
  const startMs = performance.now();
  const seconds = () => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
  const steps: string[] = [];
  const result = await run({ processes, master, log: (line) => steps.push(`${seconds().padStart(18)}  ${line}`) }).then(
    (summary) => ({ hasPassed: true, text: `passed in ${seconds()}: ${summary}` }),
    (error: Error) => ({ hasPassed: false, text: `FAILED: ${error.message}` }),
  );
  log(`${name} ${result.text}`);
  if (verbose || !result.hasPassed) console.log(steps.join("\n"));
  return result.hasPassed;
}

/** Plays scenarios until the queue is empty, and returns the names of those that have failed. */
async function work(queue: Scenario[]): Promise<string[]> {
  await using processes = new HostProcesses();
  for (let scenario; (scenario = queue.shift()) !== undefined;) {
    if (await play(scenario, processes)) continue;
    await processes[Symbol.asyncDispose]();
    return [scenario.name, ...await work(queue)];
  }
  return [];
}

if (list) {
  for (const { name } of selected) console.log(name);
} else {
  const queue = [...selected];
  const failed = (await Promise.all(selected.slice(0, jobs).map(() => work(queue)))).flat();
  log(failed.length === 0 ? `passed: ${selected.length} scenarios` : `FAILED: ${failed.join(" ")}`);
  Deno.exit(failed.length === 0 ? 0 : 1);
}
