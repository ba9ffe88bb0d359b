// Applies updates exactly once, for any state machine.
import type { Update } from "../entry.ts";
import { MachineRunner } from "./machine_runner.ts";
import { rememberedResult } from "./results.ts";
import { type Rules, rulesOf } from "../versions/rules.ts";
import { valueBytes } from "./sizes.ts";
import {
  type Applied,
  type CommandPlace,
  type MachineIdentity,
  type RunningMachine,
  type StateMachine,
  USUAL_MACHINE,
} from "./state_machine.ts";

export { MAX_SESSIONS } from "./limits.ts";

/** The result of an update for which the table of sessions has no room. It is short, because a session may have to remember it. */
export const NO_ROOM = "too many clients";

/** The last update of a session, with its result and its instance. */
export type SessionState = readonly [
  openedAt: number,
  id: string,
  sequence: number,
  instanceNumber: number,
  applied: boolean,
  result?: string,
];

/** The sessions and the state machine, as plain data. */
export interface SessionsState {
  /** The sessions, in the order in which they were first used. */
  readonly sessions: readonly SessionState[];
  /** Of all dropped sessions, the last instance in which one was used; -1 if there are none. */
  readonly watermark: number;
  /** A session that was opened in this instance or earlier can no longer enter the table. Without it, the table has never been full. */
  readonly closedUpTo?: number;
  /** The state of the state machine. */
  readonly machine: unknown;
}

/** The result of an update. */
export interface UpdateResult extends Applied {
  /** The update. */
  readonly update: Update;
  /** The instance that applied it. */
  readonly instanceNumber: number;
  /** Whether its session was dropped. Then nobody knows whether it has been applied before. */
  readonly expired: boolean;
  /** Whether the update was applied now, and not earlier. */
  readonly isNew: boolean;
}

/** Applies each update once, even if several instances contain it. */
export class Sessions {
  /** The sessions by their IDs, with their sizes as JSON in bytes. */
  #sessions = new Map<string, { state: SessionState; bytes: number }>();
  #sessionBytes = 0;
  readonly #maxSessions: number | undefined;
  #watermark = -1;
  #closedUpTo = -1;
  /** The last use of the session that has been idle longest; `null` until somebody asks. */
  #oldestUse: number | null = null;
  /** The rules by which entries are applied. The chain sets them. */
  rules: Rules = rulesOf(1);
  /** The time of the cluster, in milliseconds since 1970. The chain sets it. */
  now = 0;
  readonly #guard: MachineRunner;

  /** `machine` applies the commands. `maxSessions` must be the same on all nodes, and is only changed in simulations. */
  constructor(readonly machine: StateMachine, maxSessions?: number) {
    this.#maxSessions = maxSessions;
    this.#guard = new MachineRunner(machine);
  }

  /** How many sessions to keep. */
  get maxSessions(): number {
    return this.#maxSessions ?? this.rules.maxSessions;
  }

  /** Whether the table grows beyond `maxSessions` for sessions at work. It does not if the constructor was given a size. */
  get grows(): boolean {
    return this.#maxSessions === undefined && this.rules.maxSessionsAtWork > this.rules.maxSessions;
  }

  /** The used part of the room for sessions at work. From 1 on, new sessions are refused. */
  get fullness(): number {
    const { maxSessionsAtWork, maxBytesAtWork } = this.rules;
    return this.grows ? Math.max(this.#sessions.size / maxSessionsAtWork, this.#sessionBytes / maxBytesAtWork) : 0;
  }

  get #hasGrown(): boolean {
    return this.#sessions.size > this.maxSessions || this.#sessionBytes >= this.rules.maxSessionBytes;
  }

  /** Returns the instance in which the session of an update was last used or opened. */
  lastUseOf({ session: [openedAt, id] }: Update): number {
    return this.#sessions.get(id)?.state[3] ?? openedAt;
  }

  /** Returns whether `forget` would drop a session. */
  canForget(idleUpTo: number): boolean {
    return this.#hasGrown && (this.#oldestUse ??= this.#idlest()[3]) <= idleUpTo;
  }

  /** Drops sessions that were not used after this instance, the idlest first, until the table has its usual size. */
  forget(idleUpTo: number): void {
    for (const session of this.#states().filter((state) => state[3] <= idleUpTo).sort((a, b) => a[3] - b[3])) {
      if (this.#hasGrown) this.#drop(session);
    }
  }

  /** Returns the result of an update; `null` if it has not been applied yet. */
  resultOf(update: Update, instanceNumber: number): UpdateResult | null {
    const [openedAt, id, sequence] = update.session;
    const known = this.#sessions.get(id)?.state;
    // IDs are random. If two sessions share one anyway, the later one replaces the other.
    if (known === undefined || openedAt > known[0]) {
      if (openedAt <= this.#watermark) return expired(update, instanceNumber);
      // Above the watermark it has never been in the table, and now it never will be.
      return openedAt <= this.#closedUpTo ? refused(update, instanceNumber) : null;
    }
    if (openedAt < known[0] || sequence < known[2]) return expired(update, instanceNumber);
    if (sequence > known[2]) return null;
    const [, , , appliedAt, applied, result] = known;
    const told = { update, instanceNumber: appliedAt, applied, expired: false, isNew: false };
    return result === undefined ? told : { ...told, result };
  }

  /**
   * Applies the updates of an entry, unless they were applied before. `before` is the result of `save`.
   *
   * The state is only measured at the end. If it is too large for a snapshot, all is undone, and then measured after each update.
   */
  apply(updates: readonly Update[], instanceNumber: number, before: SessionsState = this.save()): UpdateResult[] {
    if (updates.length === 0) return [];
    this.#guard.begin(this.rules);
    const results = updates.map((update, position) =>
      this.#apply(update, this.#placeOf(instanceNumber, position), false)
    );
    if (this.#guard.keep(this.rules) === null) return results;
    this.#guard.drop();
    this.#restoreSessions(before);
    return updates.map((update, position) => this.#apply(update, this.#placeOf(instanceNumber, position), true));
  }

  #placeOf(instanceNumber: number, position: number): CommandPlace {
    return { instanceNumber, position, now: this.now };
  }

  #apply(update: Update, place: CommandPlace, measures: boolean): UpdateResult {
    const { instanceNumber } = place;
    const known = this.resultOf(update, instanceNumber);
    if (known !== null) return known;
    const [openedAt, id, sequence] = update.session;
    // A correct client never does this. The answer must not depend on when the update arrives.
    if (openedAt > instanceNumber) return { update, instanceNumber, applied: false, expired: true, isNew: true };
    if (this.fullness >= 1 && !this.#sessions.has(id)) {
      // "Not chosen" is final, so a copy of this update must also be refused when there is room again.
      this.#closedUpTo = openedAt;
      return refused(update, instanceNumber);
    }
    const { applied, result } = this.grows && this.#sessionBytes >= this.rules.maxBytesAtWork
      ? refused(update, instanceNumber)
      : this.#run(update, place, measures);
    if (result === undefined) {
      this.#remember([openedAt, id, sequence, instanceNumber, applied]);
      return { applied, update, instanceNumber, expired: false, isNew: true };
    }
    this.#remember([openedAt, id, sequence, instanceNumber, applied, rememberedResult(result, this.rules)]);
    return { applied, result, update, instanceNumber, expired: false, isNew: true };
  }

  /** Runs the command. If it `measures` the new state, it undoes a command after which the state cannot be kept. */
  #run(update: Update, place: CommandPlace, measures: boolean): Applied {
    const outcome = this.#guard.apply(update, place, this.rules);
    const reason = measures ? this.#guard.keep(this.rules) : null;
    if (reason === null) return outcome;
    this.#guard.drop();
    return { applied: false, result: reason };
  }

  /** Returns the value for a key before this instance. Throws if the state machine cannot read it. */
  read(key: string, instanceNumber = 0): string | null {
    // The last query may have changed the state, on this node only.
    this.#guard.begin(this.rules);
    return this.#guard.read(key, this.#placeOf(instanceNumber, 0));
  }

  /** The state machine that this node can run. */
  get identity(): MachineIdentity {
    return this.#guard.identity;
  }

  /** The version of the state machine whose commands run. */
  get machineVersion(): number {
    return this.#guard.version;
  }

  /** What the chain runs, for a snapshot. Nothing stands for the usual values. */
  get runs(): { readonly runs?: RunningMachine } {
    const { identity: { name }, machineVersion: version, rules: { namesMachine } } = this;
    return namesMachine && name !== USUAL_MACHINE.name ? { runs: { name, version } } : {};
  }

  /** Goes on with the next version of the state machine. */
  upgradeMachine(): void {
    this.#guard.upgrade(this.rules);
  }

  /** Why the next version of the state machine has failed; `null` if it has not been tried. */
  get upgradeFailure(): string | null {
    return this.#guard.upgradeFailure;
  }

  /** Whether the state machine wants to know the time. */
  get wantsTime(): boolean {
    return this.#guard.wantsTime;
  }

  /** Returns the mistakes of the state machine since the last call, for the log. */
  takeMistakes(): readonly string[] {
    return this.#guard.takeMistakes();
  }

  /** Returns the new watermark after a session was dropped. */
  protected raise(watermark: number, dropped: SessionState): number {
    return Math.max(watermark, dropped[3]);
  }

  /** A table that cannot grow drops the sessions that have been idle for the longest time. */
  #remember(session: SessionState): void {
    this.#put(session);
    while (!this.grows && this.#hasGrown) this.#drop(this.#idlest());
  }

  #idlest(): SessionState {
    return this.#states().reduce((idle, state) => state[3] < idle[3] ? state : idle);
  }

  #drop(state: SessionState): void {
    this.#sessionBytes -= this.#sessions.get(state[1])!.bytes;
    this.#sessions.delete(state[1]);
    this.#watermark = this.raise(this.#watermark, state);
    this.#oldestUse = null;
  }

  #put(state: SessionState): void {
    const bytes = valueBytes(state) + 1;
    const known = this.#sessions.get(state[1]);
    this.#sessionBytes += bytes - (known?.bytes ?? 0);
    this.#oldestUse = null;
    if (known === undefined) return void this.#sessions.set(state[1], { state, bytes });
    known.state = state;
    known.bytes = bytes;
  }

  #states(): SessionState[] {
    const states = new Array<SessionState>(this.#sessions.size);
    let index = 0;
    for (const { state } of this.#sessions.values()) states[index++] = state;
    return states;
  }

  /** All of it, as plain data. */
  save(): SessionsState {
    const state = { sessions: this.#states(), watermark: this.#watermark, machine: this.#guard.save(this.rules) };
    return this.#closedUpTo < 0 ? state : { ...state, closedUpTo: this.#closedUpTo };
  }

  /** Restores what `save` returned, for this version of the state machine. */
  restore(state: SessionsState, machineVersion?: number): void {
    this.#restoreSessions(state);
    this.#guard.restore(state.machine, machineVersion);
  }

  #restoreSessions({ sessions, watermark, closedUpTo = -1 }: SessionsState): void {
    this.#sessions.clear();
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
