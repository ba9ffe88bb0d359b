// Shortens a run to the few events that break a rule. It uses delta debugging (Zeller and Hildebrandt, "Simplifying and
// Isolating Failure-Inducing Input", 2002), after some larger simplifications.
import type { Violation } from "../world/events.ts";
import { replay } from "./replay.ts";
import type { Schedule } from "./schedule.ts";
import { NORMALIZATIONS, REDUCTIONS, type Variant } from "./simplify.ts";
import type { Subject } from "../storms/subject.ts";

/** The result of shortening a run. */
export interface Shrunk {
  /** The schedule. Every event is necessary, unless the limit was reached. */
  readonly schedule: Schedule;
  /** The violation. */
  readonly violation: Violation;
  /** The number of replays. */
  readonly replays: number;
  /** Whether the limit was reached. */
  readonly cutShort: boolean;
}

/** The default limit, in replayed events. This takes a few seconds. */
export const MAX_REPLAYED_EVENTS = 1_500_000;

/** The cost of starting a world, in events. */
const START_COST = 20;

/** Maximum schedule length for the quadratic pass that removes pairs of events. */
const PAIRS_UP_TO = 40;

/**
 * Shortens a recorded run; returns `null` if the replay does not show the violation. The result is deterministic.
 *
 * `maxReplayedEvents` limits the work. When it is reached, the result so far is returned. With a `control`, which has
 * no bug, a shorter run counts only if the control survives it.
 */
export function shrink(
  recorded: Schedule,
  subject: Subject,
  maxReplayedEvents: number = MAX_REPLAYED_EVENTS,
  control?: Subject,
): Shrunk | null {
  const steps = shrinkInSteps(recorded, subject, maxReplayedEvents, control);
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

/** A computation that pauses before each replay, and yields the length of the shortest run so far. */
export type Steps<Result> = Generator<number, Result, void>;

/** Like `shrink`, for a caller that shows progress or may stop early. */
export function shrinkInSteps(
  recorded: Schedule,
  subject: Subject,
  maxReplayedEvents: number = MAX_REPLAYED_EVENTS,
  control?: Subject,
): Steps<Shrunk | null> {
  return new Shrinker(subject, recorded, maxReplayedEvents, control).run();
}

class Shrinker {
  #replays = 0;
  #budget: number;
  #best: Schedule;
  #violation: Violation | null = null;

  constructor(readonly subject: Subject, recorded: Schedule, maxReplayedEvents: number, readonly control?: Subject) {
    this.#best = recorded;
    this.#budget = maxReplayedEvents;
  }

  *run(): Steps<Shrunk | null> {
    if (!(yield* this.#try(this.#best))) return null;
    for (let before = Infinity; this.#best.events.length < before && this.#budget > 0;) {
      before = this.#best.events.length;
      for (const reduction of REDUCTIONS) yield* this.#tryAll(reduction);
      yield* this.#dropChunks();
      if (this.#best.events.length <= PAIRS_UP_TO) yield* this.#dropPairs();
    }
    for (const normalization of NORMALIZATIONS) yield* this.#tryAll(normalization);
    const schedule = this.#best;
    const violation = this.#violation!;
    const replays = this.#replays;
    return { schedule, violation, replays, cutShort: this.#budget <= 0 };
  }

  /** Keeps the candidate if it still shows the violation. */
  *#try(candidate: Schedule): Steps<boolean> {
    if (this.#budget <= 0) return false;
    yield this.#best.events.length;
    this.#replays++;
    const { violation, schedule, events } = replay(candidate, this.subject);
    this.#budget -= events + START_COST;
    if (violation?.kind !== candidate.judge || schedule.events.length > this.#best.events.length) return false;
    if (this.control !== undefined && replay(schedule, this.control).violation !== null) return false;
    this.#best = schedule;
    this.#violation = violation;
    return true;
  }

  /** Each candidate starts from the result of the previous ones. */
  *#tryAll(variants: (schedule: Schedule) => readonly Variant[]): Steps<void> {
    for (const variant of variants(this.#best)) {
      if (this.#best.events.length === 0) return;
      const candidate = variant(this.#best);
      if (candidate !== null) yield* this.#try(candidate);
    }
  }

  /** First removes large chunks, then smaller ones, and finally single events. */
  *#dropChunks(): Steps<void> {
    let size = Math.ceil(this.#best.events.length / 2);
    for (;;) {
      const before = this.#best.events.length;
      for (let start = 0; start < this.#best.events.length;) {
        if (!(yield* this.#tryWithout((index) => index >= start && index < start + size))) start += size;
      }
      const { length } = this.#best.events;
      if (this.#budget <= 0 || length === 0 || (size === 1 && length === before)) return;
      size = length === before ? Math.ceil(size / 2) : Math.min(size, Math.ceil(length / 2));
    }
  }

  /** Some events can be removed only together, such as a crash and its restart. */
  *#dropPairs(): Steps<void> {
    for (let first = 0; first < this.#best.events.length; first++) {
      for (let second = first + 1; second < this.#best.events.length; second++) {
        if (yield* this.#tryWithout((index) => index === first || index === second)) second = first;
      }
    }
  }

  #tryWithout(dropped: (index: number) => boolean): Steps<boolean> {
    return this.#try({ ...this.#best, events: this.#best.events.filter((_, index) => !dropped(index)) });
  }
}
