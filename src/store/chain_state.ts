import { Batch } from "./batch.ts";
import { Contents } from "./rows/contents.ts";
import { INTERRUPTED_STEP, type StepStatus } from "./step_status.ts";
import type { Draft } from "../common/draft.ts";
import type { Entry } from "./entry.ts";
import { CommandWriter } from "../machine/run/commands/command_writer.ts";
import type { DataVersion } from "../machine/deploys/data_version.ts";
import { Call, isCommand, isQuery } from "../machine/run/call.ts";
import { LeaseClock } from "./lease_clock.ts";
import { ALL_VALUES, DEFAULT_QUOTA_BYTES } from "./limits.ts";
import { MachineRunner } from "../machine/run/machine_runner.ts";
import type { Members } from "./members.ts";
import { MISSING, type Snapshot, type Summary } from "./snapshot.ts";
import { Sessions, type UpdateResult } from "./sessions.ts";
import { POSITIONS, revisionAt, type Row } from "./steps.ts";
import { Store } from "./store.ts";
import type { DerivedIndexes } from "../machine/indexes/derived_indexes.ts";
import { DirectWriter } from "./direct_writer.ts";
import { checkedProgramOf, headerOf, type Replicable } from "../machine/program.ts";
import type { ReadSet } from "../machine/run/queries/read_set.ts";
import { PROTOCOL_VERSION } from "./protocol_version.ts";

export type { Snapshot };

/** The replicated state: members, sessions and the store. Nodes at the same instance agree on it. */
export class ChainState {
  /**
   * How far the host's latest step has come.
   *
   * @internal
   */
  stepStatus: StepStatus = undefined;
  /**
   * The keys and leases.
   *
   * @internal
   */
  readonly store: Store = new Store();
  /**
   * Removes duplicate updates.
   *
   * @internal
   */
  readonly sessions: Sessions;
  /**
   * Holds the state machine, if there is one.
   *
   * @internal
   */
  readonly runner: MachineRunner;
  /** The cluster time, in Unix milliseconds. */
  now = 0;
  /**
   * Measures the age of key leases.
   *
   * @internal
   */
  readonly leaseClock: LeaseClock = new LeaseClock();
  /**
   * See `Snapshot.changedIn`; -1 if there is none.
   *
   * @internal
   */
  changedIn: number = -1;
  #writer: DirectWriter;
  #saved: Snapshot | null = null;
  #summary: Snapshot | null = null;
  #version = PROTOCOL_VERSION;
  #quota = DEFAULT_QUOTA_BYTES;
  #clusterId: string | undefined;
  #leaseWindowMs: number | undefined;

  /** `maxSessions` must be the same on all nodes, and is only changed in simulations. */
  constructor(readonly members: Members, machine?: Replicable, maxSessions?: number) {
    const program = machine === undefined ? null : checkedProgramOf(machine);
    this.sessions = new Sessions(this, maxSessions);
    this.runner = new MachineRunner(program);
    this.#writer = this.#createWriter();
    if (program === null) return;
    program.readAtNode = (key) => {
      if (this.stepStatus === "interrupted") throw new Error(INTERRUPTED_STEP);
      if (isQuery(key)) return this.query(new Call("query", key));
      return key === ALL_VALUES ? this.store.readAll() : this.store.read(key);
    };
  }

  #createWriter(): DirectWriter {
    const { store, runner: { program, running } } = this;
    if (program === null) return new DirectWriter(store, this);
    return new CommandWriter(store, this, program, headerOf(running!));
  }

  get #commands(): CommandWriter | null {
    return this.#writer instanceof CommandWriter ? this.#writer : null;
  }

  /** Whether a state machine runs beside the key-value store. */
  get hasMachine(): boolean {
    return this.runner.program !== null;
  }

  /**
   * Whether an unfinished restore keeps the machine from running commands.
   *
   * @internal
   */
  get defersCommands(): boolean {
    return !!this.dataVersion?.isRestoring;
  }

  /**
   * How this node's file relates to the data; `null` without a machine.
   *
   * @internal
   */
  get dataVersion(): DataVersion | null {
    return this.#commands?.keyed.dataVersion() ?? null;
  }

  /**
   * This node's indexes, which are no part of the replicated state; `null` without a machine.
   *
   * @internal
   */
  get indexes(): DerivedIndexes | null {
    return this.#commands?.keyed.indexes ?? null;
  }

  /** The cluster ID, once the chain has chosen one. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /**
   * See `StoreLimits.usesOldRules`.
   *
   * @internal
   */
  get usesOldRules(): boolean {
    return this.#version < PROTOCOL_VERSION;
  }

  /** The limit on the size of the store, in bytes. */
  get quota(): number {
    return this.#quota;
  }

  /**
   * The keys and leases, which are saved and sent apart from the `summary`.
   *
   * @internal
   */
  get contents(): Contents {
    return this.store.contents;
  }

  /** Applies the entry that the instance chose. */
  apply(entry: Entry, instanceNumber: number): UpdateResult[] {
    const { members = [], updates = [], now = 0, idleUpTo, clusterId, lease } = entry;
    const { store } = this;
    this.#saved = this.#summary = null;
    this.#version = entry.version ?? this.#version;
    if (idleUpTo !== undefined) this.sessions.forget(idleUpTo);
    for (const change of members) this.members.apply(change, instanceNumber);
    // Proposers estimate the time independently, and cluster time must not go backwards.
    this.now = Math.max(now, this.now);
    if (this.#commands !== null) this.#commands.shortage = entry.shortage;
    store.beginEntry();
    const revisionOf = (position: number): number => this.revisionAt(instanceNumber, position);
    const results = new Batch(this, updates, instanceNumber, revisionOf, entry.outputs).apply(this.#writer);
    // Leases expire after the updates, so that a renewal in the same entry prevents the expiry.
    if (entry.expired !== undefined) this.#writer.expire(entry.expired, instanceNumber);
    if (entry.leaseClockMs !== undefined) {
      this.leaseClock.advance(entry.leaseClockMs, revisionAt(instanceNumber, POSITIONS - 1), store.leases);
    }
    if (store.leases.size === 0) this.leaseClock.dropMarks();
    store.endEntry(instanceNumber);
    this.#quota = results.findLast(isNewQuota)?.update.quota ?? this.#quota;
    this.#clusterId ??= clusterId;
    this.#leaseWindowMs = lease?.windowMs ?? this.#leaseWindowMs;
    if (this.#commands !== null && results.some(({ update }) => isCommand(update) || update.restores)) {
      this.changedIn = instanceNumber;
    }
    return results;
  }

  /** Returns the revision of the update at this position of an instance. */
  protected revisionAt(instanceNumber: number, position: number): number {
    return revisionAt(instanceNumber, position);
  }

  /**
   * Returns the answer to a query before this instance, at the time `now`, or throws what the machine has thrown.
   * `reads` records the rows that it reads. The state must have a machine.
   *
   * @internal
   */
  query(call: Call, instanceNumber = 0, now: number = this.now, reads?: ReadSet): string | null {
    return this.#commands!.keyed.query(call, { instanceNumber, position: 0, now }, reads);
  }

  /** Returns a snapshot with all keys, which is cached until the next `apply`. A host with its own `Store` saves it. */
  save(): Snapshot {
    return this.#saved ??= this.#snapshotOf(this.store.rows.list);
  }

  /**
   * Returns a snapshot in which a digest stands for `contents`. It is cached like that of `save`.
   *
   * @internal
   */
  summary(): Snapshot {
    return this.#summary ??= this.#snapshotOf(NO_ROWS, this.contents.digest);
  }

  #snapshotOf(machine: readonly Row[], digest?: Snapshot["digest"]): Snapshot {
    const { sessions, watermark, closedUpTo, refusalCodes, refusalData } = this.sessions.saveTable();
    const store = this.store.save(digest !== undefined);
    const runs = this.runner.running;
    const saved: Draft<Snapshot> = {
      members: this.members.save(),
      sessions,
      watermark,
      machine,
      version: this.#version,
      quota: this.#quota,
    };
    if (closedUpTo !== undefined) saved.closedUpTo = closedUpTo;
    if (store !== undefined) saved.store = store;
    if (this.now > 0) saved.now = this.now;
    if (runs !== undefined) saved.runs = runs;
    if (this.changedIn >= 0) saved.changedIn = this.changedIn;
    if (this.#clusterId !== undefined) saved.clusterId = this.#clusterId;
    if (this.#leaseWindowMs !== undefined) saved.leaseWindowMs = this.#leaseWindowMs;
    const leaseClock = this.leaseClock.save();
    if (leaseClock !== undefined) saved.leaseClock = leaseClock;
    if (digest !== undefined) saved.digest = digest;
    // These two fields are last because they come and go often, and a save rewrites the whole snapshot if a new field
    // appears anywhere but at its end.
    if (refusalCodes !== undefined) saved.refusalCodes = refusalCodes;
    if (refusalData !== undefined) saved.refusalData = refusalData;
    return saved;
  }

  /** Restores what `save` returned, or a summary that has what its digest stands for. */
  restore(snapshot: Snapshot): void {
    const { runner, store } = this;
    const { version = 1 } = snapshot.runs ?? {};
    if (runner.version !== version) {
      runner.version = version;
      this.#writer = this.#createWriter();
    }
    if (snapshot.digest !== undefined) this.#restoreContents(snapshot);
    else {
      store.contents = new Contents();
      store.rows.load(snapshot.machine);
    }
    store.restore(snapshot.store, snapshot.digest !== undefined);
    this.sessions.restoreTable(snapshot);
    this.members.restore(snapshot.members);
    this.now = snapshot.now ?? 0;
    this.changedIn = snapshot.changedIn ?? -1;
    this.#quota = snapshot.quota;
    this.#version = snapshot.version;
    this.leaseClock.restore(snapshot.leaseClock);
    this.#clusterId = snapshot.clusterId;
    this.#leaseWindowMs = snapshot.leaseWindowMs;
    this.#saved = snapshot.digest === undefined ? snapshot : null;
    this.#summary = null;
  }

  #restoreContents({ [MISSING]: missing }: Summary): void {
    const { store } = this;
    if (missing === undefined) throw new Error("the snapshot has only a digest of its keys, and cannot be restored");
    // A `Contents` is recognized by its shape, because `instanceof` would fail across copies of the library.
    if ("rows" in missing) store.contents = missing;
    else {
      for (const record of missing.filter(([instanceNumber]) => instanceNumber > store.history.latest)) {
        store.contents.replay(record[1]);
        store.contents.record(record);
      }
    }
  }
}

const NO_ROWS: readonly Row[] = [];

function isNewQuota({ update, applied, isNew }: UpdateResult): boolean {
  return update.quota !== undefined && applied && isNew;
}
