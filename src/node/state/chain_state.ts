import type { Draft } from "../draft.ts";
import type { Entry } from "../entry.ts";
import type { MemberList, Members } from "../membership/members.ts";
import { rulesOf } from "../versions/rules.ts";
import type { RunningMachine } from "./state_machine.ts";
import type { Sessions, SessionsState, UpdateResult } from "./sessions.ts";

/** The result of the chain before an instance, as plain data. It fits into one message. */
export interface Snapshot extends SessionsState {
  /** The members that decide the instance. */
  readonly members: MemberList;
  /** The version of the rules. Without it, the first. */
  readonly version?: number;
  /** The time of the cluster, in milliseconds since 1970. Without it, no entry has told a time. */
  readonly now?: number;
  /** The state machine with its version. Without it, the usual values. */
  readonly runs?: RunningMachine;
}

/** The result of the chain: members, sessions, state machine and the version of its rules. It is the same on every node at the same instance. */
export class ChainState {
  #saved: Snapshot | null = null;
  #version = 1;

  /** Takes the parts as they are before the first instance. */
  constructor(readonly members: Members, readonly sessions: Sessions) {}

  /** The version of the rules by which the next entry is applied. */
  get version(): number {
    return this.#version;
  }

  /** Applies the entry that the instance chose. */
  apply(
    { members = [], updates = [], version = 1, now = 0, machineVersion, idleUpTo }: Entry,
    instanceNumber: number,
  ): UpdateResult[] {
    if (idleUpTo !== undefined) {
      this.sessions.forget(idleUpTo);
      this.#saved = null;
    }
    const before = this.save();
    this.#saved = null;
    for (const change of members) this.members.apply(change, instanceNumber);
    // The next proposer may know less of the clocks than the last one.
    this.sessions.now = Math.max(now, this.sessions.now);
    const results = this.sessions.apply(updates, instanceNumber, before);
    this.#follow(Math.max(version, this.#version));
    if (machineVersion === this.sessions.machineVersion + 1) this.sessions.upgradeMachine();
    return results;
  }

  /** Returns everything as plain data. Until the next `apply` it is the same object. */
  save(): Snapshot {
    if (this.#saved !== null) return this.#saved;
    const { now, runs: { runs } } = this.sessions;
    const { sessions, watermark, machine, closedUpTo } = this.sessions.save();
    const saved: Draft<Snapshot> = { members: this.members.save(), sessions, watermark, machine };
    // The first release reads the state as long as its own version counts.
    if (closedUpTo !== undefined) saved.closedUpTo = closedUpTo;
    if (this.#version > 1) saved.version = this.#version;
    if (now > 0) saved.now = now;
    if (runs !== undefined) saved.runs = runs;
    return this.#saved = saved;
  }

  /** Restores what `save` returned. */
  restore(snapshot: Snapshot): void {
    this.members.restore(snapshot.members);
    this.sessions.now = snapshot.now ?? 0;
    this.sessions.restore(snapshot, snapshot.runs?.version);
    this.#follow(snapshot.version ?? 1);
    this.#saved = snapshot;
  }

  #follow(version: number): void {
    this.sessions.rules = rulesOf(version);
    this.#version = version;
  }
}
