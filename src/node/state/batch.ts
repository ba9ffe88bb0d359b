import type { Entry, Output, Update } from "./entry.ts";
import { isLong, LONG_RESULT } from "../machine/replicated/long_results.ts";
import { isCommand } from "./calls.ts";
import type { MachineRunner } from "../machine/replicated/machine_runner.ts";
import type { Rules } from "./rules.ts";
import type { Sessions, SessionsState, UpdateResult } from "./sessions.ts";
import type { CommandPlace } from "./state_machine.ts";
import { POSITIONS } from "./store/steps.ts";
import type { StoreRunner } from "./store/writer.ts";
import { isInstanceFull } from "./store/transactions.ts";
import { type Outcome, REFUSALS, refused } from "./refusals.ts";
import { SubclassWriter } from "./store/subclass_writer.ts";

/** What a batch needs from the replicated state. */
interface State {
  readonly sessions: Sessions;
  readonly runner: MachineRunner;
  readonly rules: Rules;
  readonly now: number;
  saveContent(): SessionsState;
}

/**
 * Applies the updates of one entry.
 *
 * A machine that saves its own state gets one checkpoint per batch. If that fails, the batch is rolled back and
 * replayed with a checkpoint per update.
 */
export class Batch {
  readonly #updates: readonly Update[];

  /**
   * `storeRunner` is `null` without the built-in store. `revisionAt` returns the revision of the update at a position.
   */
  constructor(
    private readonly state: State,
    private readonly storeRunner: StoreRunner | null,
    updates: readonly Update[],
    private readonly instanceNumber: number,
    private readonly revisionAt: (position: number) => number,
    private readonly outputs?: Entry["outputs"],
  ) {
    // Further updates would have no revision of their own. Like those beyond a full instance, they stay pending for a
    // later entry.
    if (storeRunner !== null) this.#updates = updates.slice(0, POSITIONS - 1);
    // Updates for a keyed machine also stay pending until a new cluster has chosen a protocol version that has the
    // store.
    else this.#updates = state.runner.program === null ? updates : [];
  }

  /** `before` is the state before the updates, if it is at hand. */
  apply(before?: SessionsState): UpdateResult[] {
    const { state, state: { sessions, runner, rules }, storeRunner } = this;
    const adapter = runner.hasOwnState && storeRunner instanceof SubclassWriter ? storeRunner : null;
    if (storeRunner !== null && adapter === null) return this.#applyAll(false);
    if (this.outputs !== undefined) return runner.patching(() => this.#applyAll(false));
    runner.begin(rules);
    // Transactions often fail, and `keep` checks what each has written.
    if (adapter !== null && this.#updates.some(({ steps }) => steps !== undefined)) return this.#applyAll(true);
    before ??= state.saveContent();
    const undo = adapter?.store.mark();
    adapter?.begin();
    const results = this.#applyAll(false);
    if (!adapter?.hasRolledBack && (adapter === null ? runner.keep(rules) : adapter.keep()) === null) return results;
    runner.drop();
    undo?.();
    sessions.restoreTable(before);
    return this.#applyAll(true);
  }

  #applyAll(keepsEach: boolean): UpdateResult[] {
    const { state: { sessions }, storeRunner, instanceNumber } = this;
    const results: UpdateResult[] = [];
    for (const update of this.#updates) {
      if (storeRunner !== null && isInstanceFull(storeRunner.store)) break;
      const output = this.outputs?.[results.length];
      const screened = update.timer === undefined ? sessions.screen(update, instanceNumber) : null;
      // The proposer mistook it for a duplicate and did not run it. It stays pending, because no replica may run it.
      if (screened === null && output === null && (storeRunner === null || isCommand(update))) break;
      const result = screened ?? this.#applyOne(update, results.length, keepsEach, output ?? undefined);
      results.push(result);
      // A refusal has writes if it is kept for an idempotency key. If the store refuses those, the code is the store's.
      const isCommitted = result.isNew &&
        (result.applied || (output?.code !== undefined && result.code === output.code));
      // The later commands have read these changes, so they stay pending too.
      if ((output?.writes ?? output?.patch)?.length && !isCommitted) break;
    }
    return results;
  }

  #applyOne(update: Update, position: number, keeps: boolean, output?: Output): UpdateResult {
    const { state: { sessions, now, runner }, storeRunner, instanceNumber } = this;
    const place = { instanceNumber, position, now };
    if (storeRunner === null) {
      const outcome = output === undefined ? this.#runCommand(update, place, keeps) : runner.applyOutput(output);
      return sessions.record(update, instanceNumber, outcome);
    }
    const revision = this.revisionAt(position);
    const outcome = keeps && storeRunner instanceof SubclassWriter
      ? storeRunner.applyAndKeep(update, place, revision)
      : storeRunner.apply(update, place, revision, output);
    if (update.timer !== undefined) return { ...outcome, update, instanceNumber, expired: false, isNew: true };
    const { applied, result } = outcome;
    if (!applied || !isLong(result) || runner.program === null) {
      return sessions.record(update, instanceNumber, outcome, revision);
    }
    return { ...sessions.record(update, instanceNumber, { applied, result: LONG_RESULT }, revision), result };
  }

  #runCommand(command: Update, place: CommandPlace, keeps: boolean): Outcome {
    // No correct member proposes it. As a command, it would delete the default key.
    if (command.steps !== undefined) return refused(REFUSALS.noTransactions());
    const { runner, rules } = this.state;
    return keeps ? runner.applyAndKeep(command, place, rules) : runner.apply(command, place, rules);
  }
}
