// The steps of a dry run besides commands: pauses, and workers that finish some due actions.
import { fromJson } from "../../common/json.ts";
import type { ClaimAnswer } from "../../machine/actions/worker_protocol.ts";
import { Random } from "../../machine/define/random.ts";
import type { Replicable } from "../../machine/program.ts";
import { actionSamples } from "../../sim/storms/action_samples.ts";
import type { Diagnosis } from "./diagnosis.ts";

/** Steps that advance a machine's clock, in ms. They are round, so that some commands hit a deadline exactly. */
export const PAUSES: ReadonlyMap<string, number> = new Map<string, number>(
  Object.entries({ ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 })
    .flatMap(([unit, ms]) => [1, 5, 50].map((count) => [`(${count} ${unit} later)`, count * ms] as const)),
);

export const LONGEST_PAUSE: string = [...PAUSES.keys()].at(-1)!;

/** Each has its own random numbers, which shrinking therefore leaves alone. */
export const WORKERS: readonly string[] = Array.from({ length: 15 }, (_, index) => `(worker ${index + 1} runs)`);
const RESULT_RULE = "The sample of an action must return a command of the machine, or nothing";
const ARGUMENT_RULE = "The new build must accept the actions that the deployed one has scheduled";

export type Outcome = Readonly<{ response: string; refusal: string | null }>;
type Run = (command: string) => Diagnosis | Outcome;

export function runWorker(worker: string, createMachine: () => Replicable, run: Run): Diagnosis | null {
  const random = new Random(WORKERS.indexOf(worker), 141);
  for (const { name, resultOf } of actionSamples({ createMachine })) {
    const call = (builtIn: string, fields: object): string => JSON.stringify([builtIn, { name, ...fields }]);
    const claimed = run(call(".actions.claim", { limit: 1 + random.below(10) }));
    if ("why" in claimed) return claimed;
    if (claimed.refusal !== null) return { what: `the action ${name}: ${claimed.refusal}`, why: ARGUMENT_RULE };
    const { actions, failed } = fromJson<ClaimAnswer>(claimed.response);
    if (failed?.[0]) return { what: `the action ${name}: ${failed[0].error}`, why: ARGUMENT_RULE };
    const results = actions
      .map(({ claim, argument }) => ({ claim, command: resultOf(() => random.unit(), argument) }));
    const finished = run(call(".actions.finish", { results }));
    if ("why" in finished) return finished;
    if (finished.refusal !== null) return { what: `the action ${name}: ${finished.refusal}`, why: RESULT_RULE };
  }
  return null;
}
