import type { CommandPlace } from "../../../store/state_machine.ts";
import type { Entry, Output, Update } from "../../../store/entry.ts";
import type { Refusal } from "../../../store/refusals.ts";

/** What `Execution` needs from the rest of the runtime. */
export interface CommandSource {
  /** Returns the due timers and maintenance for an entry with this time, size limit and number of other updates. */
  due(now: number, maxBytes: number, others: number): readonly Update[];
  /** Returns the timers that a command has added with this output, and that may run right after it. */
  dueAfter(update: Update, output: Output): readonly Update[];
  /** Returns why this node's file must not run a command now. */
  refusalOf(update: Update): Refusal | null;
  speculate(entry: Entry, limitMs: number): Speculation;
}

/**
 * Runs the commands of an entry that is not chosen yet, each on the writes of those before it. It may be interrupted
 * anywhere, and must not be used afterwards.
 */
export interface Speculation {
  /** Whether the store is sure to take the writes so far, and a few more. */
  readonly hasRoom: boolean;
  /** Returns the output of a command that must not run because of its idempotency key; `null` for any other update. */
  screen(update: Update): Output | null;
  /** Returns whether a command must be left to a later entry. */
  postpones(update: Update): boolean;
  /** Returns `null` for a timer that has run or was cancelled. `elapsedMs` measures this call. */
  run(update: Update, place: CommandPlace, elapsedMs: () => number): Output | null;
  /** Counts an output of this size, and returns whether no update may follow it. */
  endsAfter(update: Update, output: Output | null, bytes: number): boolean;
}
