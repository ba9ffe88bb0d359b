import type { Draft } from "./draft.ts";
import type { Entry } from "./entry.ts";
import type { MemberList, Members } from "./members.ts";
import { rulesOf } from "./rules.ts";
import type { RunningMachine } from "./state_machine.ts";
import type { Sessions, SessionsState, UpdateResult } from "./sessions.ts";
import { applyExpiry } from "./transactions.ts";

/** The replicated state at the start of an instance, as plain data. It fits in one message. */
export interface Snapshot extends SessionsState {
  /** The members that decide the instance. */
  readonly members: MemberList;
  /** The protocol version. Defaults to 1. */
  readonly version?: number;
  /** The cluster time in Unix milliseconds. Absent until an entry carries a timestamp. */
  readonly now?: number;
  /** The state machine's name and version. Absent for the built-in `Values`. */
  readonly runs?: RunningMachine;
  /** Set from protocol version 3 if the state machine is a subclass of `Values` without transactions. */
  readonly customValues?: boolean;
  /** The random ID that distinguishes this cluster from others of the same name. Absent before protocol version 3. */
  readonly clusterId?: string;
  /** The duration of the last master lease, which a node must wait out if it has missed the grant. */
  readonly leaseWindowMs?: number;
}

/** The replicated state: members, sessions, state machine and protocol version. Nodes at the same instance agree on it. */
export class ChainState {
  #saved: Snapshot | null = null;
  #version = 1;
  #clusterId: string | undefined;
  #leaseWindowMs: number | undefined;

  /** Takes the members and sessions in their initial state. */
  constructor(readonly members: Members, readonly sessions: Sessions) {}

  /** The protocol version under which the next entry is applied. */
  get version(): number {
    return this.#version;
  }

  /** The cluster ID, once the chain has chosen one. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /** Applies the entry that the instance chose. */
  apply(
    { members = [], updates = [], version = 1, now = 0, machineVersion, idleUpTo, clusterId, lease, expired }: Entry,
    instanceNumber: number,
  ): UpdateResult[] {
    if (idleUpTo !== undefined) {
      this.sessions.forget(idleUpTo);
      this.#saved = null;
    }
    const before = this.#saved ?? undefined;
    this.#saved = null;
    for (const change of members) this.members.apply(change, instanceNumber);
    // Proposers estimate the time independently, and cluster time must not go backwards.
    this.sessions.now = Math.max(now, this.sessions.now);
    const results = this.sessions.apply(updates, instanceNumber, before);
    const { store } = this.sessions;
    // Expiry comes last, so that a renewal in the same entry defeats it.
    if (expired !== undefined && store !== null) applyExpiry(store, expired, instanceNumber);
    this.#setVersion(Math.max(version, this.#version));
    this.#clusterId ??= clusterId;
    this.#leaseWindowMs = lease?.windowMs ?? this.#leaseWindowMs;
    if (machineVersion === this.sessions.machineVersion + 1) this.sessions.upgradeMachine();
    return results;
  }

  /** Returns a snapshot, which is cached until the next `apply`. */
  save(): Snapshot {
    if (this.#saved !== null) return this.#saved;
    const { now, runs: { runs } } = this.sessions;
    const { sessions, watermark, machine, closedUpTo, store } = this.sessions.save();
    const saved: Draft<Snapshot> = { members: this.members.save(), sessions, watermark, machine };
    // Omit default values, so that protocol version 1 nodes can read the snapshot until the cluster upgrades.
    if (closedUpTo !== undefined) saved.closedUpTo = closedUpTo;
    if (this.#version > 1) saved.version = this.#version;
    if (store !== undefined) saved.store = store;
    if (now > 0) saved.now = now;
    if (runs !== undefined) saved.runs = runs;
    if (this.sessions.rules.hasTransactions && this.sessions.hasCustomValues) saved.customValues = true;
    if (this.#clusterId !== undefined) saved.clusterId = this.#clusterId;
    if (this.#leaseWindowMs !== undefined) saved.leaseWindowMs = this.#leaseWindowMs;
    return this.#saved = saved;
  }

  /** Restores what `save` returned. */
  restore(snapshot: Snapshot): void {
    this.members.restore(snapshot.members);
    this.sessions.now = snapshot.now ?? 0;
    this.sessions.restore(snapshot, snapshot.runs?.version);
    this.#setVersion(snapshot.version ?? 1);
    this.#clusterId = snapshot.clusterId;
    this.#leaseWindowMs = snapshot.leaseWindowMs;
    this.#saved = snapshot;
  }

  #setVersion(version: number): void {
    this.sessions.rules = rulesOf(version);
    this.#version = version;
  }
}
