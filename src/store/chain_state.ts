import type { Draft } from "../common/draft.ts";
import { applyExpiry, applyOperation, isInstanceFull } from "./apply.ts";
import type { Entry } from "./entry.ts";
import { LeaseClock } from "./lease_clock.ts";
import { DEFAULT_QUOTA_BYTES } from "./limits.ts";
import type { Members } from "./members.ts";
import type { Operation, OperationResult } from "./operations.ts";
import { predecessorOf } from "./predecessors.ts";
import { REFUSALS } from "./refusals.ts";
import { PROTOCOL_VERSION } from "./protocol_version.ts";
import { Contents } from "./rows/contents.ts";
import { Sessions, type Tagged } from "./sessions.ts";
import { MISSING, type RunningMachine, type Snapshot, type Summary } from "./snapshot.ts";
import { POSITIONS, revisionAt, type Row } from "./steps.ts";
import { Store } from "./store.ts";

export type { Snapshot };

/** The replicated state: members, sessions and the store. Nodes at the same instance agree on it. */
export class ChainState {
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
   * See `Snapshot.runs`.
   *
   * @internal
   */
  runs: RunningMachine | undefined;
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
  /**
   * Called with each entry before it is applied.
   *
   * @internal
   */
  onApply: ((entry: Entry, instanceNumber: number) => void) | null = null;
  #saved: Snapshot | null = null;
  #summary: Snapshot | null = null;
  #version = PROTOCOL_VERSION;
  #quota = DEFAULT_QUOTA_BYTES;
  #clusterId: string | undefined;
  #leaseWindowMs: number | undefined;

  /** `maxSessions` must be the same on all nodes, and is only changed in simulations. */
  constructor(readonly members: Members, maxSessions?: number) {
    this.sessions = new Sessions(this.store, maxSessions);
  }

  /** Whether a state machine runs beside the key-value store. */
  get hasMachine(): boolean {
    return this.runs !== undefined;
  }

  /** The cluster ID, once the chain has chosen one. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /**
   * Whether no entry has been applied since the upgrade from the previous release.
   *
   * @internal
   */
  get awaitsUpgrade(): boolean {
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

  /** Applies the entry that the instance chose. Nothing else changes the state, apart from `restore`. */
  apply(entry: Entry, instanceNumber: number): OperationResult[] {
    const { store } = this;
    const lastRevision = revisionAt(instanceNumber, POSITIONS - 1);
    this.onApply?.(entry, instanceNumber);
    this.#saved = this.#summary = null;
    this.#version = entry.version ?? this.#version;
    if (entry.idleUpTo !== undefined) this.sessions.forget(entry.idleUpTo);
    for (const change of entry.members ?? []) this.members.apply(change, instanceNumber);
    // Proposers estimate the time independently, and cluster time must not go backwards.
    this.now = Math.max(entry.now ?? 0, this.now);
    store.beginEntry();
    const results = this.#applyOperations(entry.operations ?? [], instanceNumber);
    // Leases expire after the operations, so that a renewal in the same entry prevents the expiry.
    if (entry.expired !== undefined) applyExpiry(store, entry.expired, lastRevision);
    if (entry.leaseClockMs !== undefined) this.leaseClock.advance(entry.leaseClockMs, lastRevision, store.leases);
    if (store.leases.size === 0) this.leaseClock.dropMarks();
    store.endEntry(instanceNumber, entry.time);
    this.#clusterId ??= entry.clusterId;
    this.#leaseWindowMs = entry.lease?.windowMs ?? this.#leaseWindowMs;
    return results;
  }

  /** Returns the results of the first operations. The updates of the others stay pending for a later entry. */
  #applyOperations(operations: readonly Operation[], instanceNumber: number): OperationResult[] {
    const { store, sessions, quota } = this;
    const results: OperationResult[] = [];
    let position = -1;
    for (const operation of operations) {
      const { kind, session } = operation;
      position += 1 + (kind === "commit" ? operation.partEnds?.length ?? 0 : 0);
      // An operation after the last position would have no revision of its own.
      if (position >= POSITIONS - 1 || isInstanceFull(store)) break;
      if (kind === "commit" || (kind === "transaction" && operation.restores && this.hasMachine)) {
        this.changedIn = instanceNumber;
      }
      const known = session === undefined ? null : sessions.screen(operation as Tagged, instanceNumber);
      let isCommitted = false;
      if (known !== null) results.push({ operation, ...known });
      else {
        const allowed: Operation = sessions.allowsAfter(predecessorOf(operation), instanceNumber)
          ? operation
          : { kind: "rejection", session: session!, refusal: REFUSALS.outOfOrder() };
        const effect = applyOperation(store, allowed, this.revisionAt(instanceNumber, position), quota);
        if (session !== undefined) sessions.record(session, instanceNumber, effect.outcome);
        if (kind === "quota") this.#quota = operation.bytes;
        results.push({ operation, instanceNumber, isNew: true, ...effect.outcome });
        isCommitted = effect.isCommitted;
      }
      // The proposer has run the later calls on top of these writes.
      if (kind === "commit" && operation.writes.length > 0 && !isCommitted) break;
    }
    return results;
  }

  /** Returns the revision of the operation at this position of an instance. */
  protected revisionAt(instanceNumber: number, position: number): number {
    return revisionAt(instanceNumber, position);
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
    const { runs } = this;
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
    if (refusalCodes !== undefined) saved.refusalCodes = refusalCodes;
    if (refusalData !== undefined) saved.refusalData = refusalData;
    return saved;
  }

  /** Restores what `save` returned, or a summary that has what its digest stands for. */
  restore(snapshot: Snapshot): void {
    const { runs, store } = this;
    this.runs = runs && { name: runs.name, version: snapshot.runs?.version ?? 1 };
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
