/**
 * Runs an erratic operator against real servers and clients, in virtual time:
 *
 *   deno task fault operator [--seeds FIRST..LAST] [--only ACTION] [--plant FAULT] [--secret] [--trace]
 *
 * Each run has four actions from `mistakes.ts`. It checks agreement, linearizability between recoveries, rising fencing
 * tokens across them, and that clients and watchers work after each repair. `--trace` explains a seed. `--plant`
 * restores a known fault, which must be found.
 *
 * Odd seeds begin with a master. A seed always gives the same run.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { FAULTS, type PlantedFault } from "./faults.ts";
import { Load } from "./load.ts";
import { type Action, ACTIONS, Operator } from "./mistakes.ts";
import { Site, type SiteOptions, Violation } from "./site.ts";

export interface RunOptions extends Pick<SiteOptions, "trace" | "secret"> {
  readonly actions?: readonly Action[];
  /** The number of actions. */
  readonly count?: number;
  readonly fault?: PlantedFault | undefined;
}

export interface RunReport {
  readonly actions: readonly Action[];
  readonly operations: number;
  readonly violation: Violation | null;
}

export async function runOperator(
  seed: number,
  { actions = ACTIONS, count = 4, fault, ...options }: RunOptions = {},
): Promise<RunReport> {
  using site = new Site({ ...options, seed, master: seed % 2 === 1, size: seed % 5 === 0 ? 5 : 3 });
  if (fault !== undefined) site.scheduler.replace(fault.target, fault.overrides);
  const load = new Load(site);
  const operator = new Operator(site, load);
  const done: Action[] = [];
  const violation = await site.run(async () => {
    await site.bootstrap();
    await load.start();
    await site.sleep(1000, 3000);
    while (done.length < count) {
      const action = site.random.pick(actions);
      done.push(action);
      site.network.loss = site.random.pick([0, 0, 0.05]);
      site.note(`${action}, with ${100 * site.network.loss} % loss`);
      await operator[action]();
      site.partition();
      site.network.loss = 0;
      await site.healthy();
      await load.checkProgress();
    }
    await load.finish();
    return null;
  }).catch((error) => error instanceof Violation ? error : new Violation("error", error.stack));
  return { actions: done, operations: load.operations, violation };
}

if (import.meta.main) {
  const { seeds, only, plant, secret, trace } = parseArgs({
    args: Deno.args,
    options: {
      seeds: { type: "string", default: "1..500" },
      only: { type: "string" },
      plant: { type: "string" },
      secret: { type: "boolean" },
      trace: { type: "boolean" },
    },
  }).values;
  const [, first, last = first] = /^(\d+)(?:\.\.(\d+))?$/.exec(seeds) ?? [];
  const fault = FAULTS[plant ?? ""];
  const actions = ACTIONS.filter((action) => action === (only ?? fault?.action ?? action));
  if (!(Number(first) <= Number(last)) || actions.length === 0 || (plant !== undefined && !fault)) {
    console.error(`Use --seeds 7 or --seeds 1..500, and --only with one of ${ACTIONS.join(", ")}.`);
    console.error(`--plant takes one of ${Object.keys(FAULTS).join(", ")}.`);
    Deno.exit(2);
  }
  let runs = 0;
  let operations = 0;
  let violations = 0;
  for (let seed = Number(first); seed <= Number(last); seed++, runs++) {
    const report = await runOperator(seed, { actions, fault, secret, trace: trace ? console.log : undefined });
    operations += report.operations;
    if (report.violation === null) continue;
    violations++;
    console.log(`seed ${seed} (${report.actions.join(", ")}): ${report.violation.message}`);
  }
  console.log(`${runs} runs, ${operations} client operations, ${violations} violations`);
  Deno.exitCode = violations === 0 ? 0 : 1;
}
