import type { Entry, Output, Update } from "./entry.ts";
import { isLong, LONG_RESULT } from "./long_results.ts";
import { isCommand } from "../machine/run/call.ts";
import type { Sessions, UpdateResult } from "./sessions.ts";
import type { CommandPlace } from "./state_machine.ts";
import { POSITIONS } from "./steps.ts";
import { isInstanceFull } from "./transactions.ts";
import type { Outcome } from "./refusals.ts";
import type { Store } from "./store.ts";

/** What applies a batch's updates. */
export interface BatchWriter {
  readonly store: Store;
  /** Whether there is a machine. Its writer keeps a long result in the store, and the session only `LONG_RESULT`. */
  readonly takesCommands: boolean;
  apply(update: Update, place: CommandPlace, revision: number, output?: Output): Outcome;
}

/** Returns how many positions of its instance an update with this output uses. */
export function positionsOf({ batch }: Update, output: Output | null | undefined): number {
  return 1 + (batch?.length ?? output?.folded?.length ?? 0);
}

/** Returns how many results of actions have run within the entry's reports. */
export function countFolded({ outputs = [] }: Entry): number {
  return outputs.reduce((sum, output) => sum + (output?.folded?.length ?? 0), 0);
}

/** Applies the updates of one entry in order, and records their results in the sessions. */
export class Batch {
  /** `revisionAt` returns the revision of the update at a position. */
  constructor(
    private readonly state: { readonly sessions: Sessions; readonly now: number },
    readonly updates: readonly Update[],
    private readonly instanceNumber: number,
    private readonly revisionAt: (position: number) => number,
    readonly outputs?: Entry["outputs"],
  ) {}

  /** Returns the results of the first updates. The others stay pending for a later entry. */
  apply(writer: BatchWriter): UpdateResult[] {
    const { state: { sessions }, instanceNumber } = this;
    const { store } = writer;
    const results: UpdateResult[] = [];
    let position = -1;
    for (const update of this.updates) {
      const output = this.outputs?.[results.length];
      position += positionsOf(update, output);
      // An update after the last position would have no revision of its own.
      if (position >= POSITIONS - 1 || isInstanceFull(store)) break;
      const screened = update.timer === undefined ? sessions.screen(update, instanceNumber) : null;
      // A command has no output if the proposer took it for a duplicate, or could not run it yet. It then stays
      // pending, because no replica may run it.
      if (screened === null && !output && writer.takesCommands && isCommand(update)) break;
      const result = screened ?? this.#applyOne(writer, update, position, output ?? undefined);
      results.push(result);
      // A refusal has writes if it is kept for an idempotency key. They were committed if the result still has the
      // output's code, because a store that refuses them returns a code of its own.
      const isCommitted = result.isNew &&
        (result.applied || (output?.code !== undefined && result.code === output.code));
      // The proposer ran the later commands on top of these changes. If the changes were not committed, those commands
      // must stay pending.
      if (output?.writes?.length && !isCommitted) break;
    }
    return results;
  }

  #applyOne(writer: BatchWriter, update: Update, position: number, output?: Output): UpdateResult {
    const { state: { sessions, now }, instanceNumber } = this;
    const revision = this.revisionAt(position);
    const outcome = writer.apply(update, { instanceNumber, position, now }, revision, output);
    if (update.timer !== undefined) return { ...outcome, update, instanceNumber, expired: false, isNew: true };
    const { applied, result } = outcome;
    if (!applied || !isLong(result) || !writer.takesCommands) {
      return sessions.record(update, instanceNumber, outcome, revision);
    }
    return { ...sessions.record(update, instanceNumber, { applied, result: LONG_RESULT }, revision), result };
  }
}
