// A job that runs on one of several machines (`elect --once`). The value contains the state of the job and how long the
// holder has been running.

/** The state of a job, as reported by the holder. */
export interface SlotValue {
  /**
   * `running`: the job is running. `done`: it has succeeded, and machines that start a little later are told so.
   * `over`: it has succeeded, and machines that start now belong to the next run. `failed`: another machine should run
   * it.
   */
  readonly state: "running" | "done" | "over" | "failed";
  /**
   * How long `paxos elect` has been running on the holder, in milliseconds. So the clocks of two machines are never
   * compared.
   */
  readonly ageMs: number;
  /** The name of the holder. */
  readonly name: string;
}

/** Formats a report, such as `running 12 host-1`. The age is in seconds. */
export function formatSlot({ state, ageMs, name }: SlotValue): string {
  return `${state} ${Math.round(ageMs / 1000)} ${name}`;
}

/** Parses a report; `null` if the value is something else. */
export function parseSlot(value: string): SlotValue | null {
  const [, state, seconds, name] = /^(running|done|over|failed) (\d+) (.*)$/s.exec(value) ?? [];
  if (state === undefined) return null;
  return { state: state as SlotValue["state"], ageMs: Number(seconds) * 1000, name: name! };
}

/** Interprets what a contender reads. */
export class Slot {
  /** The instance of the first value that was read; `undefined` before that. */
  #first: number | null | undefined;

  /**
   * Machines that start within `onceMs` of each other share one run. This machine started at `startMs` on its own
   * clock.
   */
  constructor(readonly onceMs: number, readonly startMs: number) {}

  /**
   * `finished`: another machine has done the job. `free`: nobody runs it, so this machine may. `busy`: another machine
   * runs it, or has died. In that case the value will not change for a ttl.
   */
  judge(value: string | null, instanceNumber: number | null, nowMs: number): "finished" | "free" | "busy" {
    // The writer of the first value may have died long ago. Later values were written while this machine was watching.
    const isFresh = this.#first !== undefined && this.#first !== instanceNumber;
    if (this.#first === undefined) this.#first = instanceNumber;
    const slot = value === null ? null : parseSlot(value);
    if (value === null || slot?.state === "failed") return "free";
    if (slot === null || slot.state === "running") return "busy";
    const isOurs = Math.abs(nowMs - slot.ageMs - this.startMs) < this.onceMs;
    if (isFresh && isOurs) return "finished";
    return slot.state === "over" ? "free" : "busy";
  }
}
