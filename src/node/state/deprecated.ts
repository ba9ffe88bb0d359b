// Members that `Sessions` had before 0.4. They forward to `ChainState`, which owns the machine, the rules and the time.
// A `Sessions` that a program constructs itself works only inside a `ChainState`, which never asks it about the
// machine.
import type { Update } from "./entry.ts";
import type { Rules } from "./rules.ts";
import type { SessionsState, UpdateResult } from "./session_records.ts";
import { type MachineIdentity, OLDER_KINDS, type RunningMachine, type StateMachine } from "./state_machine.ts";
import type { Store } from "./store/store.ts";
import { revisionAt } from "./store/steps.ts";
import { watchedTextOf } from "./store/row.ts";

/**
 * What `Sessions` needs from the `ChainState` that owns it.
 *
 * @internal
 */
export interface SessionOwner extends
  Pick<
    DeprecatedSessionMembers,
    "rules" | "now" | "machine" | "store" | "hasCustomValues" | "stateBytes" | "read"
  > {
  readonly runner: Pick<DeprecatedSessionMembers, "identity" | "upgradeFailure" | "wantsTime" | "takeMistakes"> & {
    readonly version: number;
    readonly program: object | null;
    running(rules: Rules): RunningMachine | undefined;
  };
  readonly [OLDER_KINDS]: { upgrade(): void };
  applyUpdates(updates: readonly Update[], instanceNumber: number, before?: SessionsState): UpdateResult[];
  saveContent(): SessionsState;
  restoreContent(content: SessionsState, machineVersion?: number): void;
}

/**
 * The base class of `Sessions`.
 *
 * @internal
 */
export class DeprecatedSessionMembers {
  #state: SessionOwner;
  /** The methods of the state itself, without the redirection that `attachTo` sets up. */
  #direct: Pick<SessionOwner, "applyUpdates" | "read" | "saveContent" | "restoreContent">;

  /** Programs for 0.1 to 0.3 pass the state machine. It waits here until the sessions are given to a `ChainState`. */
  constructor(state: SessionOwner | StateMachine) {
    this.#direct = this.#state = "saveContent" in state ? state : { machine: state } as SessionOwner;
  }

  protected get state(): SessionOwner {
    return this.#state;
  }

  /**
   * Completes `new ChainState(members, sessions)`, the form before 0.4. The state then calls `apply`, `read`, `save`,
   * `restore` and `revisionAt` here, where a subclass may have overridden them.
   */
  attachTo(state: SessionOwner): this {
    this.#state = state;
    this.#direct = {
      applyUpdates: state.applyUpdates.bind(state),
      read: state.read.bind(state),
      saveContent: state.saveContent.bind(state),
      restoreContent: state.restoreContent.bind(state),
    };
    Object.assign(state, {
      applyUpdates: this.apply.bind(this),
      read: this.read.bind(this),
      saveContent: this.save.bind(this),
      restoreContent: this.restore.bind(this),
      revisionAt: this.revisionAt.bind(this),
    });
    return this;
  }

  /** @deprecated Override it in `ChainState`. */
  protected revisionAt(instanceNumber: number, position: number): number {
    return revisionAt(instanceNumber, position);
  }

  /** @deprecated Use `state.rules`. */
  get rules(): Rules {
    return this.state.rules;
  }
  set rules(rules: Rules) {
    this.state.rules = rules;
  }

  /** @deprecated Use `state.now`. */
  get now(): number {
    return this.state.now;
  }
  set now(now: number) {
    this.state.now = now;
  }

  /** @deprecated Use `state.machine`. */
  get machine(): StateMachine {
    return this.state.machine;
  }

  /** @deprecated Use `state.store`. */
  get store(): Store | null {
    return this.state.store;
  }

  /** @deprecated The keys and texts that the last entry wrote, alternating. Use a watch. */
  get changes(): readonly (string | null)[] | null {
    return this.state.store?.entryChanges.flatMap((row) => [row[0], watchedTextOf(row)]) ?? null;
  }

  /** @deprecated Use `state.hasCustomValues`. */
  get hasCustomValues(): boolean {
    return this.state.hasCustomValues;
  }

  /** @deprecated Use `state.stateBytes`. */
  get stateBytes(): number {
    return this.state.stateBytes;
  }

  /** @deprecated Use `state.runner.identity`. */
  get identity(): MachineIdentity {
    return this.state.runner.identity;
  }

  /** @deprecated Use `state.runner.version`. */
  get machineVersion(): number {
    return this.state.runner.version;
  }

  /** @deprecated Use `state.runner.upgradeFailure`. */
  get upgradeFailure(): string | null {
    return this.state.runner.upgradeFailure;
  }

  /** @deprecated Use `state.runner.wantsTime`. */
  get wantsTime(): boolean {
    return this.state.runner.wantsTime;
  }

  /** @deprecated Use `state.save().runs`. */
  get runs(): { readonly runs?: RunningMachine } {
    const runs = this.state.runner.running(this.rules);
    return runs === undefined ? {} : { runs };
  }

  /** @deprecated Use `state.read`. */
  read(key: string, instanceNumber = 0): string | null {
    return this.#direct.read(key, instanceNumber);
  }

  /** @deprecated Use `state.apply`. */
  apply(updates: readonly Update[], instanceNumber: number, before?: SessionsState): UpdateResult[] {
    return this.#direct.applyUpdates(updates, instanceNumber, before);
  }

  /** @deprecated Use `state.apply`, with `machineVersion` in the entry. */
  upgradeMachine(): void {
    this.state[OLDER_KINDS].upgrade();
  }

  /** @deprecated The node logs these errors. */
  takeMistakes(): readonly string[] {
    return this.state.runner.takeMistakes();
  }

  /** @deprecated Use `state.save`. */
  save(): SessionsState {
    return this.#direct.saveContent();
  }

  /** @deprecated Use `state.restore`. */
  restore(state: SessionsState, machineVersion?: number): void {
    this.#direct.restoreContent(state, machineVersion);
  }
}
