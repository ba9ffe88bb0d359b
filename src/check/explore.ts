// Searches one model step by step, so that the caller can show progress.
import type { Violation } from "../sim/world/events.ts";
import type { Schedule } from "../sim/shrink/schedule.ts";
import type { Model } from "./model.ts";
import { scheduleOf } from "./play.ts";
import { type Progress, Search } from "./search.ts";

/** The result of a model, as plain data. */
export interface Report {
  /** The model's name. */
  readonly model: string;
  /** The number of different states. */
  readonly states: number;
  /** The longest of all shortest paths from the start, in moves. */
  readonly depth: number;
  /** Whether every state and every move was tried. */
  readonly complete: boolean;
  /** The expected events that never happened. */
  readonly never: readonly string[];
  /** The memory for the states, in bytes. */
  readonly bytes: number;
  /** The violation, if there is one. */
  readonly finding: Finding | null;
}

/** A violation with a shortest path to it. */
export interface Finding {
  /** The broken rule. */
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
  const { broken, isComplete, progress: { states, depth }, seen, bytes } = search;
  const never = model.sometimes.map(({ name }) => name).filter((name) => !seen.has(name));
  const finding = broken && {
    violation: broken.violation,
    moves: broken.path.length,
    schedule: scheduleOf(broken, model),
  };
  return { model: model.name, states, depth, complete: isComplete, never, bytes, finding };
}
