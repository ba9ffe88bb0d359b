// A run in short form: the actions, and the number of automatic events between them. It is used for links and tests.
import type { Schedule } from "../../../sim/shrink/schedule.ts";
import type { RunAct, RunEvent } from "./moment.ts";
import { Run } from "./run.ts";
import type { Start } from "./start.ts";

/** Everything that determines a run. */
export interface Script {
  readonly start: Start;
  /** The cluster configuration of a recorded run. */
  readonly machines?: Omit<Schedule, "events">;
  /** Actions, and numbers of automatic events. */
  readonly steps: readonly (number | RunEvent)[];
}

export function scriptOf(run: Run, index: number = run.last.index): Script {
  const steps: (number | RunEvent)[] = [];
  for (const event of run.events.slice(0, index)) {
    const last = steps.at(-1);
    if (!event.isAutomatic) steps.push({ ...event, act: short(event.act) });
    else if (typeof last === "number") steps[steps.length - 1] = last + 1;
    else steps.push(1);
  }
  const { events: _, ...machines } = run.schedule;
  return { start: run.start, ...(run.isRecorded && { machines }), steps };
}

/** Plays a script. Throws if it belongs to another version of the lab. */
export function playScript({ start, machines, steps }: Script): Run {
  const run = machines === undefined ? new Run(start) : new Run(start, { ...machines, events: [] });
  for (const step of steps) {
    if (typeof step !== "number") run.act(step.act, step.atMs, step.id);
    else for (let count = 0; count < step && run.next() !== null; count++);
  }
  return run;
}

/** Drops the message text, which replay does not need, to keep links short. */
function short(act: RunAct): RunAct {
  return "letter" in act ? { ...act, letter: { ...act.letter, text: "" } } : act;
}
