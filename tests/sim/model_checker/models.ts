import { planOf } from "../../../src/sim/model_checker/gallery.ts";
import { type Bounds, type Model, modelOf } from "../../../src/sim/model_checker/model.ts";
import { Search } from "../../../src/sim/model_checker/search.ts";
import type { Bug } from "../../../src/sim/bugs/bug.ts";

/** Returns the named model with some bounds overridden. */
export function boundedModel(plan: string, bounds: Partial<Bounds>, nodes = 3, bug: Bug | null = null): Model {
  const found = planOf(plan)!;
  return modelOf({ ...found, bounds: { ...found.bounds, ...bounds } }, nodes, bug);
}

/** Searches until the state space is exhausted or a violation is found. */
export function searchAll(model: Model): Search {
  const search = new Search(model);
  while (search.expand(10_000));
  return search;
}
