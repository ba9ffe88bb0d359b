import { Batch } from "../state/batch.ts";
import type { KeyChange } from "../state/store/changes.ts";
import { Contents } from "../state/store/contents.ts";
import { INTERRUPTED_STEP, STEP, type StepStatus } from "../state/step_status.ts";
import type { Draft } from "../state/draft.ts";
import type { Entry, Output, Update } from "../state/entry.ts";
import { CommandWriter } from "../machine/replicated/command_writer.ts";
import type { DataVersion } from "../machine/deploys/replicated/data_version.ts";
import { Call, isCommand, isQuery } from "../state/calls.ts";
import { LeaseClock } from "../state/store/lease_clock.ts";
import type { Listing, Selection } from "../state/store/listing.ts";
import { MachineRunner } from "../machine/replicated/machine_runner.ts";
import type { Members } from "../state/members.ts";
import { type Rules, rulesOf } from "../state/rules.ts";
import { type Head, MISSING, type Snapshot } from "../state/snapshot.ts";
import { Sessions, type SessionsState, type UpdateResult } from "../state/sessions.ts";
import { OLDER_KINDS, type StateMachine, USUAL_MACHINE } from "../state/state_machine.ts";
import { POSITIONS, revisionAt, type Row } from "../state/store/steps.ts";
import type { Store } from "../state/store/store.ts";
import type { StoreRunner } from "../state/store/writer.ts";
import { isCustomized, isPlain, storeOf, Values } from "../state/values.ts";
import type { DerivedIndexes } from "../machine/indexes/derived/derived_indexes.ts";
import { OlderKinds } from "../machine/older/replicated/older_kinds.ts";
import { DirectWriter } from "../state/store/direct_writer.ts";
import { headerOf } from "../machine/replicated/program.ts";
import type { Refusal } from "../state/refusals.ts";
import type { ReadSet } from "../machine/replicated/read_set.ts";

export type { Snapshot };

/** @internal */
export const DEFERS_UPGRADE: unique symbol = Symbol("defers upgrade");
/** @internal */
export const DEFERS_COMMANDS: unique symbol = Symbol("defers commands");
/** @internal */
export const DATA_VERSION: unique symbol = Symbol("data version");
/** @internal */
export const INDEXES: unique symbol = Symbol("indexes");
/** @internal */
export const CHANGED_IN: unique symbol = Symbol("changed in");

/**
 * The replicated state: members, sessions, state machine and protocol version. Nodes at the same instance agree on it.
 */
export class ChainState {
  /**
   * How far the host's latest step has come.
   *
   * @internal
   */
  [STEP]: StepStatus = undefined;
  /** The state machine, or the `Values` that holds the collections of a keyed one. */
  readonly machine: StateMachine;
  /** Removes duplicate updates. */
  readonly sessions: Sessions;
  /**
   * Knows the name and the versions of the state machine.
   *
   * @internal
   */
  readonly runner: MachineRunner;
  /** @internal */
  readonly [OLDER_KINDS]: OlderKinds;
  /** The rules of the current protocol version. */
  rules: Rules = rulesOf(1);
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
  [CHANGED_IN]: number = -1;
  /** The outputs of the entry that is being applied. */
  #outputs: Entry["outputs"];
  #storeRunner: StoreRunner | null = null;
  #hasCustomValues: boolean;
  #announced: readonly KeyChange[] | null = null;
  #saved: Snapshot | null = null;
  #head: Snapshot | null = null;
  #version = 1;
  #quota: number | undefined;
  #clusterId: string | undefined;
  #leaseWindowMs: number | undefined;

  /**
   * `machine` applies the commands. `maxSessions` must be the same on all nodes, and is only changed in simulations.
   */
  constructor(readonly members: Members, machine: StateMachine | Sessions = new Values(), maxSessions?: number) {
    // Programs for 0.1 to 0.3 pass the machine inside the sessions.
    this.machine = machine instanceof Sessions ? machine.machine : machine;
    this.sessions = machine instanceof Sessions ? machine.attachTo(this) : new Sessions(this, maxSessions);
    this.runner = new MachineRunner(this.machine);
    this[OLDER_KINDS] = new OlderKinds(this);
    this.#adoptVersion();
    this.#hasCustomValues = this.#isCustomized;
  }

  /** Call this when the machine's active version may have changed. */
  #adoptVersion(): void {
    const { machine, program } = this.runner;
    this.#storeRunner = this.#selectWriter();
    (this as Draft<ChainState>).machine = machine;
    if (program === null) return;
    program.readAtNode = (key) => {
      if (this[STEP] === "interrupted") throw new Error(INTERRUPTED_STEP);
      return this.read(key);
    };
  }

  /**
   * Returns the store's writer for the active machine; `null` if it has no store. Call this before each entry, because
   * a program may replace a method of a running machine.
   */
  #selectWriter(): StoreRunner | null {
    const { runner, runner: { machine, program } } = this;
    const current = this.#storeRunner;
    if (program === null && !isPlain(machine)) return this[OLDER_KINDS].writerFor(current);
    if (program === null) return current ?? new DirectWriter(storeOf(machine)!, this);
    const header = headerOf({ name: runner.identity.name, version: runner.version });
    if (current instanceof CommandWriter && current.program === program && current.header === header) return current;
    const refusalFor = (error: unknown): Refusal => runner.refusalFor(error, this.rules);
    return new CommandWriter(storeOf(machine)!, this, program, header, refusalFor);
  }

  get #commands(): CommandWriter | null {
    return this.#storeRunner instanceof CommandWriter ? this.#storeRunner : null;
  }

  /**
   * Whether the machine's next version is keyed, and the upgrade to it must wait for a protocol version with the store,
   * or for the end of a restore. Once `migrations` are in use, the upgrade waits for ever.
   *
   * @internal
   */
  get [DEFERS_UPGRADE](): boolean {
    return this.runner.isKeyed(this.runner.version + 1) &&
      (!this.rules.hasTransactions || !!this.#commands?.defersUpgrade);
  }

  /**
   * Whether an unfinished restore keeps the machine from running commands.
   *
   * @internal
   */
  get [DEFERS_COMMANDS](): boolean {
    return !!this[DATA_VERSION]?.isRestoring;
  }

  /**
   * How this node's file relates to the data; `null` without a keyed machine.
   *
   * @internal
   */
  get [DATA_VERSION](): DataVersion | null {
    return this.#commands?.keyed.dataVersion() ?? null;
  }

  /**
   * This node's indexes, which are no part of the replicated state; `null` without a keyed machine.
   *
   * @internal
   */
  get [INDEXES](): DerivedIndexes | null {
    return this.#commands?.keyed.indexes ?? null;
  }

  /** The protocol version under which the next entry is applied. */
  get version(): number {
    return this.#version;
  }

  /** The cluster ID, once the chain has chosen one. */
  get clusterId(): string | undefined {
    return this.#clusterId;
  }

  /**
   * The limit on the size of the built-in store, in bytes, once the chain has chosen one. Until then,
   * `rules.maxStateBytes` applies.
   */
  get quota(): number | undefined {
    return this.#quota;
  }

  /**
   * The keys and leases, if they can be saved and sent apart from the `head`.
   *
   * @internal
   */
  get contents(): Contents | null {
    return this.#quota === undefined || this.runner.hasOwnState ? null : this.store?.contents ?? null;
  }

  /**
   * The built-in store; `null` for a custom state machine, and before protocol version 3.
   *
   * @internal
   */
  get store(): Store | null {
    return this.rules.hasTransactions && !this.hasCustomValues ? this.#storeRunner?.store ?? null : null;
  }

  /**
   * The last entry's plain writes that have changed no row; `null` if it was applied without `store`.
   *
   * @internal
   */
  get announced(): readonly KeyChange[] | null {
    return this.#announced;
  }

  /**
   * Whether a subclass of `Values` keeps the cluster from having a store under protocol version 3. Before that version,
   * the flag describes this node's own class. Under version 3, it describes the class that all members had at the
   * upgrade.
   *
   * @internal
   */
  get hasCustomValues(): boolean {
    return this.#hasCustomValues && !this.rules.routesEveryWrite;
  }

  get #isCustomized(): boolean {
    return this.runner.identity === USUAL_MACHINE && isCustomized(this.machine);
  }

  /** The size of the state machine's state that counts towards its limit. */
  get stateBytes(): number {
    return this.store?.bytes ?? this[OLDER_KINDS].checkpoints.bytes;
  }

  /** Applies the entry that the instance chose. */
  apply(entry: Entry, instanceNumber: number): UpdateResult[] {
    const { members = [], updates = [], version = 1, now = 0, machineVersion, idleUpTo, clusterId, lease } = entry;
    if (idleUpTo !== undefined) {
      this.sessions.forget(idleUpTo);
      this.#saved = null;
    }
    if (entry.initial !== undefined && this.runner.hasOwnState) this[OLDER_KINDS].checkpoints.load(entry.initial);
    const before = this.#saved ?? undefined;
    this.#saved = this.#head = null;
    for (const change of members) this.members.apply(change, instanceNumber);
    // Proposers estimate the time independently, and cluster time must not go backwards.
    this.now = Math.max(now, this.now);
    const upgrades = machineVersion === this.runner.version + 1 && !this[DEFERS_UPGRADE];
    // The changes of an instance must fit in a message, so updates and expiries stay pending during a migration.
    const migrates = upgrades && this.runner.isKeyed(machineVersion);
    if (this.#commands !== null) this.#commands.shortage = entry.shortage;
    this.#outputs = entry.outputs;
    const results = this.applyUpdates(migrates ? [] : updates, instanceNumber, before);
    this.#outputs = undefined;
    if (migrates) this.#migrate(instanceNumber, entry.migration);
    // Leases expire after the updates, so that a renewal in the same entry prevents the expiry.
    const { store } = this;
    if (store !== null && entry.expired !== undefined && !migrates) {
      this.#storeRunner!.expire(entry.expired, instanceNumber, this.now);
    }
    if (store !== null && entry.leaseClockMs !== undefined && this.rules.hasLeaseClock) {
      this.leaseClock.advance(entry.leaseClockMs, revisionAt(instanceNumber, POSITIONS - 1), store.leases);
    }
    if (store?.leases.size === 0) this.leaseClock.dropMarks();
    store?.endEntry(instanceNumber);
    this.runner.warnings = this.#storeRunner?.takeWarnings?.() ?? [];
    this.#setVersion(Math.max(version, this.#version));
    this.#setQuota(results.findLast(isNewQuota)?.update.quota ?? this.#quota ?? entry.quota);
    this.#clusterId ??= clusterId;
    this.#leaseWindowMs = lease?.windowMs ?? this.#leaseWindowMs;
    if (upgrades && !migrates) this[OLDER_KINDS].upgrade(undefined, entry.migration);
    if (this.rules.carriesOutputs && this.runner.wantsTime) {
      const isCalled = ({ update }: UpdateResult) => store === null || isCommand(update) || update.restores;
      if (upgrades || results.some(isCalled)) this[CHANGED_IN] = instanceNumber;
    }
    return results;
  }

  #migrate(instanceNumber: number, output?: Output): void {
    this[OLDER_KINDS].upgrade((old) => {
      this.#adoptVersion();
      this.#commands!.upgrade(old, { instanceNumber, now: this.now }, output);
    });
    this.#adoptVersion();
  }

  /**
   * Applies the updates of an entry, unless they were applied before. `before` is the state before them, if it is at
   * hand.
   *
   * @internal
   */
  applyUpdates(updates: readonly Update[], instanceNumber: number, before?: SessionsState): UpdateResult[] {
    const { store } = this;
    this.#storeRunner &&= this.#selectWriter();
    this.#announced = store?.beginEntry() ?? null;
    // The updates for a keyed machine stay pending until a new cluster has a protocol version with the store.
    if (updates.length === 0 || (store === null && this.runner.program !== null)) return [];
    const revisionAt = (position: number) => this.revisionAt(instanceNumber, position);
    const batch = new Batch(this, updates, instanceNumber, revisionAt, this.#outputs);
    const writer = store && this.#storeRunner;
    return writer instanceof DirectWriter ? batch.apply(writer) : this[OLDER_KINDS].apply(batch, writer, before);
  }

  /** Returns the revision of the update at this position of an instance. */
  protected revisionAt(instanceNumber: number, position: number): number {
    return revisionAt(instanceNumber, position);
  }

  /**
   * Returns the value for a key before this instance. Throws if the state machine cannot read it. `now` is the time of
   * a query, and `reads` records the rows that a keyed machine's query reads. A node passes the query as `parsed` too.
   */
  read(key: string, instanceNumber = 0, now: number = this.now, reads?: ReadSet, parsed?: object): string | null {
    const place = { instanceNumber, position: 0, now };
    if (this.#commands !== null && isQuery(key)) {
      // A subclass that overrides `read` may pass on another key than the one from which `query` was parsed.
      const call = parsed instanceof Call && parsed.text === key ? parsed : new Call("query", key);
      return this.#commands.keyed.query(call, place, reads);
    }
    return isPlain(this.machine) ? this.machine.read(key) : this[OLDER_KINDS].read(key, place);
  }

  /**
   * Returns a page of a key or prefix in `store`. Throws like `read`.
   *
   * @internal
   */
  list(selection: Selection, maxBytes: number, instanceNumber: number): Listing {
    return this.#storeRunner!.list(selection, maxBytes, { instanceNumber, position: 0, now: this.now });
  }

  /**
   * Returns a snapshot with all keys, which is cached until the next `apply`. Nodes save and send it only without a
   * quota: under protocol versions 1 to 3, or with a state machine that saves its own state. So does a host with its
   * own `Store`.
   */
  save(): Snapshot {
    return this.#saved ??= this.#snapshotOf(this.saveContent());
  }

  /**
   * Returns a snapshot in which a digest stands for `contents`, or the full snapshot if `contents` is `null`. It is
   * cached like that of `save`.
   *
   * @internal
   */
  head(): Snapshot {
    const { contents } = this;
    if (contents === null) return this.save();
    return this.#head ??= this.#snapshotOf(this.#contentOf(NO_ROWS, true), contents.digest);
  }

  #snapshotOf(content: SessionsState, digest?: Snapshot["digest"]): Snapshot {
    const { sessions, watermark, machine, closedUpTo, store, refusalCodes, refusalData } = content;
    const runs = this.runner.running(this.rules);
    const saved: Draft<Snapshot> = { members: this.members.save(), sessions, watermark, machine };
    // Omit default values, so that protocol version 1 nodes can read the snapshot until the cluster upgrades.
    if (closedUpTo !== undefined) saved.closedUpTo = closedUpTo;
    if (this.#version > 1) saved.version = this.#version;
    if (store !== undefined) saved.store = store;
    if (this.now > 0) saved.now = this.now;
    if (runs !== undefined) saved.runs = runs;
    if (this[CHANGED_IN] >= 0) saved.changedIn = this[CHANGED_IN];
    if (this.rules.hasTransactions && this.hasCustomValues) saved.customValues = true;
    if (this.#clusterId !== undefined) saved.clusterId = this.#clusterId;
    if (this.#leaseWindowMs !== undefined) saved.leaseWindowMs = this.#leaseWindowMs;
    const leaseClock = this.leaseClock.save();
    if (leaseClock !== undefined) saved.leaseClock = leaseClock;
    if (this.#quota !== undefined) saved.quota = this.#quota;
    if (digest !== undefined) saved.digest = digest;
    // These two fields are last because they come and go often, and a save rewrites the whole snapshot if a new field
    // appears anywhere but at its end.
    if (refusalCodes !== undefined) saved.refusalCodes = refusalCodes;
    if (refusalData !== undefined) saved.refusalData = refusalData;
    return saved;
  }

  /** Restores what `save` returned. */
  restore(snapshot: Snapshot): void {
    if (this.runner.isKeyed()) {
      this.runner.select(snapshot.runs?.version ?? this.runner.identity.oldest);
      this.#adoptVersion();
    }
    const store = this.#storeRunner?.store;
    if (snapshot.digest !== undefined) this.#restoreHead(snapshot, store!);
    else {
      if (store !== undefined) store.contents = new Contents(snapshot.quota !== undefined);
      this.restoreContent(snapshot, snapshot.runs?.version);
    }
    this.members.restore(snapshot.members);
    this.now = snapshot.now ?? 0;
    this[CHANGED_IN] = snapshot.changedIn ?? -1;
    this.#quota = snapshot.quota;
    this.#setVersion(snapshot.version ?? 1);
    this.#hasCustomValues = this.rules.hasTransactions ? snapshot.customValues ?? false : this.#isCustomized;
    this.leaseClock.restore(snapshot.leaseClock);
    this.#clusterId = snapshot.clusterId;
    this.#leaseWindowMs = snapshot.leaseWindowMs;
    this.#saved = snapshot.digest === undefined ? snapshot : null;
    this.#head = null;
  }

  #restoreHead(head: Head, store: Store): void {
    const missing = head[MISSING];
    if (missing === undefined) throw new Error("the snapshot has only a digest of its keys, and cannot be restored");
    // A `Contents` is recognized by its shape, because `instanceof` would fail across copies of the library.
    if ("rows" in missing) store.contents = missing;
    else {
      for (const record of missing.filter(([instanceNumber]) => instanceNumber > store.history.latest)) {
        store.contents.replay(record[1]);
        store.contents.record(record);
      }
    }
    this.sessions.restoreTable(head);
    store.restore(head.store, true);
    if (this.runner.hasOwnState) this[OLDER_KINDS].checkpoints.restore(store.rows.list);
  }

  /**
   * Returns what updates change: the sessions and the state machine's state.
   *
   * @internal
   */
  saveContent(): SessionsState {
    const { runner, rules } = this;
    return this.#contentOf(
      runner.hasOwnState ? this[OLDER_KINDS].checkpoints.save(rules) : runner.machine.save(),
      false,
    );
  }

  #contentOf(machine: unknown, isHead: boolean): SessionsState {
    const { sessions, watermark, closedUpTo, refusalCodes, refusalData } = this.sessions.saveTable();
    const content: Draft<SessionsState> = { sessions, watermark, machine };
    const store = this.#storeRunner?.store.save(isHead);
    if (closedUpTo !== undefined) content.closedUpTo = closedUpTo;
    if (store !== undefined) content.store = store;
    if (refusalCodes !== undefined) content.refusalCodes = refusalCodes;
    if (refusalData !== undefined) content.refusalData = refusalData;
    return content;
  }

  /**
   * Restores what `saveContent` returned, for this version of the state machine.
   *
   * @internal
   */
  restoreContent(content: SessionsState, machineVersion?: number): void {
    this.sessions.restoreTable(content);
    this.runner.select(machineVersion ?? this.runner.version);
    if (this.runner.program === null) this[OLDER_KINDS].checkpoints.restore(content.machine);
    else this.runner.machine.restore(content.machine);
    this.#storeRunner?.store.restore(content.store);
  }

  #setVersion(version: number): void {
    this.rules = rulesOf(version);
    this.#version = version;
  }

  #setQuota(quota: number | undefined): void {
    if (quota === this.#quota || this.store === null || this.rules.defaultQuota === 0) return;
    if (this.#quota === undefined) this.store.sort();
    this.#quota = quota;
  }
}

const NO_ROWS: readonly Row[] = [];

function isNewQuota({ update, applied, isNew }: UpdateResult): boolean {
  return update.quota !== undefined && applied && isNew;
}
