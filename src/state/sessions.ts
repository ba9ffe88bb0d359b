// Applies updates exactly once, for any state machine.
import type { Draft } from "./draft.ts";
import type { Update } from "./entry.ts";
import { RENEWAL_RESERVE } from "./limits.ts";
import { MachineContext } from "./machine_context.ts";
import { MachineRunner } from "./machine_runner.ts";
import { truncatedResult } from "./results.ts";
import { type Rules, rulesOf } from "./rules.ts";
import type { SessionsState, SessionState, UpdateResult } from "./session_records.ts";
import { valueBytes } from "./sizes.ts";
import { type MachineIdentity, type RunningMachine, type StateMachine, USUAL_MACHINE } from "./state_machine.ts";
import { isRenewal, POSITIONS, revisionAt } from "./steps.ts";
import type { Changes, Store } from "./store.ts";
import { applyUpdate } from "./transactions.ts";
import { storeOf } from "./values.ts";

export { MAX_SESSIONS } from "./limits.ts";
export type * from "./session_records.ts";

/** The result of an update refused by a full session table. It is short because sessions may cache it. */
export const NO_ROOM = "too many clients";

/** Applies each update once, even if several instances contain it. */
export class Sessions {
  /** The sessions by their IDs, with their sizes as JSON in bytes and their positions in `#list`. */
  #sessions = new Map<string, { state: SessionState; bytes: number; index: number }>();
  /** The same sessions in the same order, because copying an array is far cheaper than walking a map. `null` after a removal. */
  #list: SessionState[] | null = null;
  #sessionBytes = 0;
  readonly #maxSessions: number | undefined;
  #watermark = -1;
  #closedUpTo = -1;
  /** Cached last use of the least recently used session; `null` when invalidated. */
  #oldestUse: number | null = null;
  /** The rules by which entries are applied. The chain sets them. */
  rules: Rules = rulesOf(1);
  /** The time of the cluster, in milliseconds since 1970. The chain sets it. */
  now = 0;
  readonly #runner: MachineRunner;
  readonly #context: MachineContext;
  readonly #store: Store | null;
  #changes: Changes | null = null;

  /** `machine` applies the commands. `maxSessions` must be the same on all nodes, and is only changed in simulations. */
  constructor(readonly machine: StateMachine, maxSessions?: number) {
    this.#maxSessions = maxSessions;
    this.#runner = new MachineRunner(machine);
    this.#context = new MachineContext(this.#runner, this);
    this.#store = storeOf(machine);
  }

  /**
   * The built-in store; `null` for a custom state machine, and before protocol version 3.
   *
   * @internal
   */
  get store(): Store | null {
    return this.rules.hasTransactions ? this.#store : null;
  }

  /**
   * What the last entry changed; `null` if it was applied without `store`.
   *
   * @internal
   */
  get changes(): Changes | null {
    return this.#changes;
  }

  /**
   * Whether the machine is a subclass of `Values` without a store. It has the same identity, but from protocol version 3 it applies
   * updates differently.
   *
   * @internal
   */
  get hasCustomValues(): boolean {
    return this.#store === null && this.identity === USUAL_MACHINE;
  }

  /** The size of the state machine's state that counts towards its limit. */
  get stateBytes(): number {
    return this.store?.bytes ?? this.#runner.bytes;
  }

  /** The base size of the table: up to this many sessions are kept even when idle. */
  get maxSessions(): number {
    return this.#maxSessions ?? this.rules.maxSessions;
  }

  /** Whether active sessions may exceed `maxSessions`. False if the constructor fixed the size. */
  get grows(): boolean {
    return this.#maxSessions === undefined && this.rules.maxSessionsAtWork > this.rules.maxSessions;
  }

  /** Table utilization. At 1 or above, new sessions are refused. */
  get fullness(): number {
    const { maxSessionsAtWork, maxBytesAtWork } = this.rules;
    return this.grows ? Math.max(this.#sessions.size / maxSessionsAtWork, this.#sessionBytes / maxBytesAtWork) : 0;
  }

  get #exceedsBaseSize(): boolean {
    return this.#sessions.size > this.maxSessions || this.#sessionBytes >= this.rules.maxSessionBytes;
  }

  /** Returns the instance in which the session of an update was last used or opened. */
  lastUseOf({ session: [openedAt, id] }: Update): number {
    return this.#sessions.get(id)?.state[3] ?? openedAt;
  }

  /** Returns whether `forget` would evict a session. */
  canForget(idleUpTo: number): boolean {
    return this.#exceedsBaseSize && (this.#oldestUse ??= this.#leastRecentlyUsed()[3]) <= idleUpTo;
  }

  /** Evicts sessions unused since this instance, least recently used first, until the table is back at its base size. */
  forget(idleUpTo: number): void {
    for (const session of this.#states().filter((state) => state[3] <= idleUpTo).sort((a, b) => a[3] - b[3])) {
      if (this.#exceedsBaseSize) this.#evict(session);
    }
  }

  /** Returns the result of an update; `null` if it has not been applied yet. */
  resultOf(update: Update, instanceNumber: number): UpdateResult | null {
    const [openedAt, id, sequence] = update.session;
    const known = this.#sessions.get(id)?.state;
    // IDs are random. If two sessions share one anyway, the later one replaces the other.
    if (known === undefined || openedAt > known[0]) {
      if (openedAt <= this.#watermark) return expired(update, instanceNumber);
      // A session above the watermark was never evicted, so none of its updates can have been applied.
      return openedAt <= this.#closedUpTo && !isRenewal(update.steps) ? refused(update, instanceNumber) : null;
    }
    if (openedAt < known[0] || sequence < known[2]) return expired(update, instanceNumber);
    if (sequence > known[2]) return null;
    const [, , , appliedAt, applied, result] = known;
    const cached = { update, instanceNumber: appliedAt, applied, expired: false, isNew: false };
    if (typeof result === "number") return { ...cached, revision: revisionAt(appliedAt, result) };
    return result === undefined ? cached : { ...cached, result };
  }

  /**
   * Applies the updates of an entry, unless they were applied before. `before` is the result of `save`.
   *
   * Without `store`, the state size is checked once per batch. If that fails, the batch is rolled back and replayed with a check per update.
   */
  apply(updates: readonly Update[], instanceNumber: number, before?: SessionsState): UpdateResult[] {
    this.#changes = this.store?.beginEntry() ?? null;
    if (updates.length === 0) return [];
    if (this.store !== null) {
      // Further updates would have no revision of their own. They stay pending, for a later entry.
      return updates.slice(0, POSITIONS - 1).map((update, position) =>
        this.#apply(update, instanceNumber, position, false)
      );
    }
    before ??= this.save();
    this.#runner.begin(this.rules);
    const results = updates.map((update, position) => this.#apply(update, instanceNumber, position, false));
    if (this.#runner.keep(this.rules) === null) return results;
    this.#runner.drop();
    this.#restoreSessions(before);
    return updates.map((update, position) => this.#apply(update, instanceNumber, position, true));
  }

  #apply(update: Update, instanceNumber: number, position: number, commits: boolean): UpdateResult {
    const known = this.resultOf(update, instanceNumber);
    if (known !== null) return known;
    const [openedAt, id, sequence] = update.session;
    // Only a faulty client claims a future instance. A later copy could be applied, so the outcome is unknown.
    if (openedAt > instanceNumber) return { update, instanceNumber, applied: false, expired: true, isNew: true };
    const capacity = isRenewal(update.steps) ? 1 + RENEWAL_RESERVE : 1;
    if (this.fullness >= capacity && !this.#sessions.has(id)) {
      // `closedUpTo` does not stop a later copy of a renewal, so its outcome is unknown.
      if (capacity > 1) return expired(update, instanceNumber);
      // "Not chosen" is final, so duplicates must still be refused after space is freed.
      this.#closedUpTo = openedAt;
      return refused(update, instanceNumber);
    }
    const { store } = this;
    const revision = this.revisionAt(instanceNumber, position);
    const { applied, result } = this.grows && this.#sessionBytes >= capacity * this.rules.maxBytesAtWork
      ? refused(update, instanceNumber)
      : store === null
      ? this.#context.apply(update, instanceNumber, position, commits)
      : applyUpdate(store, update, revision, this.rules.maxStateBytes);
    if (applied && store !== null) {
      this.#record([openedAt, id, sequence, instanceNumber, applied, revision % POSITIONS]);
      return { applied, update, instanceNumber, expired: false, isNew: true, revision };
    }
    if (result === undefined) {
      this.#record([openedAt, id, sequence, instanceNumber, applied]);
      return { applied, update, instanceNumber, expired: false, isNew: true };
    }
    this.#record([openedAt, id, sequence, instanceNumber, applied, truncatedResult(result, this.rules)]);
    return { applied, result, update, instanceNumber, expired: false, isNew: true };
  }

  /** Returns the value for a key before this instance. Throws if the state machine cannot read it. */
  read(key: string, instanceNumber = 0): string | null {
    return this.#context.read(key, instanceNumber);
  }

  /** The state machine's name and the versions that this node supports. */
  get identity(): MachineIdentity {
    return this.#runner.identity;
  }

  /** The active version of the state machine. */
  get machineVersion(): number {
    return this.#runner.version;
  }

  /** The snapshot field that identifies the state machine. Empty for the built-in `Values`. */
  get runs(): { readonly runs?: RunningMachine } {
    return this.#context.runs;
  }

  /** Migrates the state machine to its next version. */
  upgradeMachine(): void {
    this.#runner.upgrade(this.rules);
  }

  /** Why the state machine's upgrade failed; `null` if it has not failed. */
  get upgradeFailure(): string | null {
    return this.#runner.upgradeFailure;
  }

  /** Whether the state machine uses the cluster time. */
  get wantsTime(): boolean {
    return this.#runner.wantsTime;
  }

  /** Returns and clears the state machine errors collected for the log. */
  takeMistakes(): readonly string[] {
    return this.#runner.takeMistakes();
  }

  /** Returns the revision of the update at this position of an instance. */
  protected revisionAt(instanceNumber: number, position: number): number {
    return revisionAt(instanceNumber, position);
  }

  /** Returns the new watermark after a session is evicted. */
  protected raise(watermark: number, dropped: SessionState): number {
    return Math.max(watermark, dropped[3]);
  }

  /** Stores a session. A fixed-size table then evicts the least recently used ones. */
  #record(session: SessionState): void {
    this.#put(session);
    while (!this.grows && this.#exceedsBaseSize) this.#evict(this.#leastRecentlyUsed());
  }

  #leastRecentlyUsed(): SessionState {
    return this.#states().reduce((idle, state) => state[3] < idle[3] ? state : idle);
  }

  #evict(state: SessionState): void {
    this.#sessionBytes -= this.#sessions.get(state[1])!.bytes;
    this.#sessions.delete(state[1]);
    this.#list = null;
    this.#watermark = this.raise(this.#watermark, state);
    this.#oldestUse = null;
  }

  #put(state: SessionState): void {
    const bytes = valueBytes(state) + 1;
    const known = this.#sessions.get(state[1]);
    this.#sessionBytes += bytes - (known?.bytes ?? 0);
    if (known?.state[3] === this.#oldestUse || state[3] < (this.#oldestUse ?? 0)) this.#oldestUse = null;
    const index = known?.index ?? this.#sessions.size;
    if (this.#list !== null) this.#list[index] = state;
    if (known === undefined) return void this.#sessions.set(state[1], { state, bytes, index });
    known.state = state;
    known.bytes = bytes;
  }

  #states(): readonly SessionState[] {
    if (this.#list !== null) return this.#list;
    const list: SessionState[] = [];
    for (const known of this.#sessions.values()) known.index = list.push(known.state) - 1;
    return this.#list = list;
  }

  /** Returns the sessions and the state machine's state as plain data. */
  save(): SessionsState {
    const machine = this.#runner.save(this.rules);
    const state: Draft<SessionsState> = { sessions: this.#states().slice(), watermark: this.#watermark, machine };
    const store = this.#store?.save();
    if (this.#closedUpTo >= 0) state.closedUpTo = this.#closedUpTo;
    if (store !== undefined) state.store = store;
    return state;
  }

  /** Restores what `save` returned, for this version of the state machine. */
  restore(state: SessionsState, machineVersion?: number): void {
    this.#restoreSessions(state);
    this.#runner.restore(state.machine, machineVersion);
    this.#store?.restore(state.store);
  }

  #restoreSessions({ sessions, watermark, closedUpTo = -1 }: SessionsState): void {
    this.#sessions.clear();
    this.#list = this.#oldestUse = null;
    this.#sessionBytes = 0;
    this.#watermark = watermark;
    this.#closedUpTo = closedUpTo;
    for (const session of sessions) this.#put(session);
  }
}

function expired(update: Update, instanceNumber: number): UpdateResult {
  return { update, instanceNumber, applied: false, expired: true, isNew: false };
}

function refused(update: Update, instanceNumber: number): UpdateResult {
  return { update, instanceNumber, applied: false, expired: false, isNew: false, result: NO_ROOM };
}
