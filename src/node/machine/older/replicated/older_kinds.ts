// The older kinds of machine are a class, a subclass of `Values`, `defineMachine` with `initial`, and upgrades with
// `previous`. They get no new features. The built-in store is one of them until its cluster has protocol version 3.
import type { Output } from "../../../state/entry.ts";
import type { Sessions, SessionsState, UpdateResult } from "../../../state/sessions.ts";
import type { CommandPlace } from "../../../state/state_machine.ts";
import { Checkpoints } from "./checkpoints.ts";
import { REFUSALS, refused } from "../../../state/refusals.ts";
import type { StoreLimits, StoreRunner } from "../../../state/store/writer.ts";
import type { Batch, BatchWriter } from "../../../state/batch.ts";
import { SubclassWriter } from "./subclass_writer.ts";
import { backendOf } from "../../../state/values.ts";
import type { MachineRunner } from "../../replicated/machine_runner.ts";

/** What the older kinds need from the replicated state. */
interface State extends StoreLimits {
  readonly sessions: Sessions;
  readonly runner: MachineRunner;
  saveContent(): SessionsState;
}

/**
 * All that the replicated state knows about the older kinds of machine.
 *
 * @internal
 */
export class OlderKinds {
  readonly checkpoints: Checkpoints;

  constructor(private readonly state: State) {
    this.checkpoints = new Checkpoints(state.runner);
  }

  /** Returns the writer for a subclass of `Values`, reusing `current` if possible; `null` for any other machine. */
  writerFor(current: StoreRunner | null): StoreRunner | null {
    if (current instanceof SubclassWriter) return current;
    const backend = backendOf(this.state.runner.machine);
    return backend && new SubclassWriter(backend, this.checkpoints, this.state);
  }

  /**
   * Applies a batch with one checkpoint at its end. If that fails, the batch is rolled back and replayed with a
   * checkpoint per update. `before` is the state before the updates, if it is at hand.
   */
  apply(batch: Batch, storeRunner: StoreRunner | null, before?: SessionsState): UpdateResult[] {
    const { checkpoints, state, state: { sessions, runner, rules } } = this;
    const subclass = storeRunner as SubclassWriter | null;
    if (subclass !== null && !runner.hasOwnState) return batch.apply(subclass);
    const applyAll = (keepsEach: boolean): UpdateResult[] => batch.apply(this.#batchWriter(subclass, keepsEach));
    if (batch.outputs !== undefined) return checkpoints.patching(() => applyAll(false));
    checkpoints.begin(rules);
    // A batch with a transaction takes a checkpoint per update from the start, because transactions often fail, and
    // because `keep` must check the attributes that each one has written.
    if (subclass !== null && batch.updates.some(({ steps }) => steps !== undefined)) return applyAll(true);
    before ??= state.saveContent();
    const undo = subclass?.store.mark();
    subclass?.begin();
    const results = applyAll(false);
    if (!subclass?.hasRolledBack && (subclass ? subclass.keep() : checkpoints.keep(rules)) === null) return results;
    checkpoints.drop();
    undo?.();
    sessions.restoreTable(before);
    return applyAll(true);
  }

  #batchWriter(subclass: SubclassWriter | null, keepsEach: boolean): BatchWriter {
    const { checkpoints, state: { rules } } = this;
    if (subclass !== null) {
      return keepsEach ? { store: subclass.store, apply: subclass.applyAndKeep.bind(subclass) } : subclass;
    }
    return {
      store: null,
      apply(update, place, _revision, output) {
        if (output !== undefined) return checkpoints.applyOutput(output);
        // No correct member proposes a transaction to a machine without the store. Its `value` is `null`, so as a
        // command it would delete the default key.
        if (update.steps !== undefined) return refused(REFUSALS.noTransactions());
        return keepsEach ? checkpoints.applyAndKeep(update, place, rules) : checkpoints.apply(update, place, rules);
      },
    };
  }

  /** Throws if the machine cannot read the key. */
  read(key: string, place: CommandPlace): string | null {
    // An earlier query may have mutated the state on this node only.
    this.checkpoints.begin(this.state.rules);
    return this.checkpoints.read(key, place);
  }

  /** Moves to the next version of a machine with `previous`. See `Checkpoints.upgrade`. */
  upgrade(migrate?: (old: unknown) => void, output?: Output): void {
    this.checkpoints.upgrade(this.state.rules, migrate, output);
  }
}
