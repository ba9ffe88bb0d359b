// The search of one model on one core.
import { explore, type Report } from "../../sim/model_checker/explore.ts";
import { planOf } from "../../sim/model_checker/gallery.ts";
import { type Model, modelOf } from "../../sim/model_checker/model.ts";
import type { Progress } from "../../sim/model_checker/search.ts";
import { BUGS } from "../../sim/bugs/index.ts";

/** A model and its limit, as plain data for a worker. */
export interface CheckJob {
  readonly plan: string;
  readonly nodes: number;
  readonly bug: string | null;
  readonly maxStates: number;
}

/** A message from a worker: its progress, and finally the result. */
export type WorkerMessage =
  | { readonly kind: "progress"; readonly progress: Progress }
  | { readonly kind: "report"; readonly report: Report; readonly wallMs: number };

export function modelOfJob({ plan, nodes, bug }: CheckJob): Model {
  const found = planOf(plan);
  if (found === undefined) throw new Error(`unknown model ${JSON.stringify(plan)}`);
  return modelOf(found, nodes, BUGS.find(({ name }) => name === bug) ?? null);
}

export function* runJob(job: CheckJob): Generator<WorkerMessage, void, void> {
  const beginMs = performance.now();
  const exploration = explore(modelOfJob(job), job.maxStates);
  for (let next = exploration.next();; next = exploration.next()) {
    if (next.done) return yield { kind: "report", report: next.value, wallMs: performance.now() - beginMs };
    yield { kind: "progress", progress: next.value };
  }
}
