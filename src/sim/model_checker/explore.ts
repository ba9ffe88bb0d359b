// Searches one model step by step, so that the caller can show progress.
import type { Violation } from "../world/events.ts";
import type { Schedule } from "../shrink/schedule.ts";
import type { Model } from "./model.ts";
import { scheduleOf } from "./to_schedule.ts";
import { type Progress, Search } from "./search.ts";

/** The result of checking a model, as plain data that a worker can post. */
export interface Report {
  /** The number of unique states. */
  readonly states: number;
  /** The longest of all shortest paths from the start, in moves. */
  readonly depth: number;
  /** Whether every state and every move was tried. */
  readonly complete: boolean;
  /** Names of the model's reachability conditions that no state satisfied. */
  readonly never: readonly string[];
  readonly finding: Finding | null;
}

/** A violation with a shortest path to it. */
export interface Finding {
  readonly violation: Violation;
  /** The length of the path, in moves. */
  readonly moves: number;
  /** The path for the simulator, which has separate events for crashes, restarts and some saves. */
  readonly schedule: Schedule;
}

/** How many states to process between two progress reports. */
const STRIDE = 20_000;

/** Searches the model up to this many states, and regularly reports progress. */
export function* explore(model: Model, maxStates: number): Generator<Progress, Report, void> {
  const search = new Search(model);
  while (search.progress.states < maxStates && search.expand(STRIDE)) yield search.progress;
  const { counterexample, isComplete, progress: { states, depth }, seen } = search;
  const never = model.sometimes.map(({ name }) => name).filter((name) => !seen.has(name));
  const finding = counterexample && {
    violation: counterexample.violation,
    moves: counterexample.path.length,
    schedule: scheduleOf(counterexample, model),
  };
  return { states, depth, complete: isComplete, never, finding };
}
