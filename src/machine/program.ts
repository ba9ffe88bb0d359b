// How a node calls a machine. The user's file may import another copy of the library, so the node and the machine
// share only these interfaces.
import type { AnswerOptions } from "./run/call.ts";
import type { SingleCall } from "../store/operations.ts";
import type { Applied, Command, CommandPlace } from "../store/state_machine.ts";
import type { RunningMachine } from "../store/snapshot.ts";
import type { Row } from "../store/steps.ts";

export function headerOf({ name, version }: RunningMachine): string {
  return JSON.stringify({ name, version });
}

export type Item = readonly [key: string, value: string, ...rest: unknown[]];

/** An old call, and a later version that does not list it. The call must not use what that version has converted. */
export type UnlistedCall = Readonly<{ name: string; version: number }>;

/** The store as one call sees it, with its own writes. */
export interface Keys {
  get(key: string): string | null;
  set(key: string, value: string | null): void;
  /** Returns the items from `start` up to just before `end`. */
  scan(start: string, end: string, limit?: number, reverse?: boolean): readonly Item[];
  /**
   * Like `get`, but does not count towards the call's limit, so that the extra reads during a migration do not reduce
   * how much a call may read.
   */
  peek(key: string): string | null;
  /** Returns whether a migration must leave the rest of its work to another call. */
  isPageFull(): boolean;
  /** Ends the call, even if it catches the error. With `unavailable`, the default, a timer waits and does not fail. */
  defer(reason: string, code?: "unavailable" | "outdated_call"): never;
  /** Set for a client's call of an earlier version, with an element for each command of a list. */
  readonly unlisted: readonly UnlistedCall[][] | undefined;
  /**
   * Undoes the writes of `write` if it throws, because the machine's code may catch the error and go on. A single `set`
   * is atomic by itself.
   */
  atomically(write: () => void): void;
  /** Returns how many keys are within the bounds. */
  count(bounds: Bounds): number;
  /** Like `scan`, for the first item and a few short ones after it. */
  scanAhead(start: string, end: string): readonly Item[];
  /**
   * Returns the entries that the node has computed for an index, or why they cannot be read now. With `mayBePartial`,
   * it leaves out the items on which the function has thrown.
   */
  openIndex(index: IndexFunction, mayBePartial?: boolean): IndexReader | IndexOutage;
  /** For a migration: what the node's own checks say about the items with this prefix, unless the call has set one. */
  verdictOn(prefix: string): Verdict;
  /** What the call has written so far. */
  readonly writes: readonly (readonly [key: string, value: string | null])[];
  /** Set if the store would take another small row. */
  readonly hasSpace: boolean;
  /** Only a query has one. */
  readonly cache: ItemCache | undefined;
  /** Has the effects of `get`, for an item that was found in the cache. `length` includes the key. */
  noteRead(key: string, length: number): void;
}

/** Whether the items of a collection have only the misfits and duplicates that are recorded. */
export type Verdict = "fits" | "unknown" | Readonly<{ problem: string }>;

/** The part of `RowCache` that a library may rely on. */
export interface ItemCache {
  readonly wantsRow: boolean;
  begin(scope: string): void;
  find(name: string): Readonly<{ key: string; length: number; derived: unknown }> | undefined;
  add(name: string, key: string, length: number, derived: unknown, bytes: number): void;
}

/** Selects the keys or entries from `start` up to just before `end`. */
export type Bounds = Readonly<{ start: string; end: string; limit: number; reverse: boolean }>;

export interface IndexReader {
  scan(bounds: Bounds): readonly string[];
  count(bounds: Bounds): number;
}

export type IndexOutage = "building" | "failed";

/** The `code` of an error from an `IndexFunction` if a migration's conversion has thrown, not the index's function. */
export const CONVERSION_FAILED = "conversion_failed";

/** What a node needs to compute an index. The node only sorts the entries, so their format is up to the library. */
export interface IndexFunction {
  /** `COLLECTION.INDEX`. */
  readonly name: string;
  /** The prefix of the keys of its items. */
  readonly prefix: string;
  /**
   * Returns a function from a stored item to its unique entry, or to `null` if the index leaves it out. It indexes the
   * item as the build's conversions will leave it, and throws what the machine's code throws.
   */
  open(keys: Pick<Keys, "peek">): (key: string, text: string) => string | null;
  /** Set for a check that is needed only until the build has taken over. Its migration then checks each item. */
  readonly isForMigration?: boolean;
  /** Present if the index is unique. Splits an entry into the start that no other may have, and its item. */
  readonly splitUnique?: (entry: string) => readonly [indexKey: string, id: string];
}

/** A step of a migration. It is stored until it has finished. */
export interface PlannedStep {
  /** The ID changes if the step's migration gains, loses or reorders steps. */
  readonly id: string;
  readonly version: number;
  /** `run` is a plain function. */
  readonly kind: "run" | "walk" | "eachTimer" | "each";
  /** The name of its collection or command. */
  readonly target: string;
  /** The collections that calls cannot use until a `walk` has finished, which may include `TIMERS`. By default, all. */
  readonly uses?: readonly string[];
}

/** Stands for the timers in a list of collection names. It cannot collide, because those names start with a letter. */
export const TIMERS = ".timers";

export type CallTable = "commands" | "queries";

/** A kind of misfit that the recorded build has found in the data. */
export interface KnownMisfit {
  /** The name of a check or a unique index. */
  readonly check: string;
  /** A hash of the `kind` of a `Misfit`. */
  readonly kind: number;
  /** How many items have it. A field that the schema ignores has no count, because commands may store it anywhere. */
  readonly count?: number;
  /** Set if a later build has written it, and was rolled back. */
  readonly isForeign?: true;
}

/** The build that runs the machine's calls. The numbers are those of an `OwnBuild`. */
export interface BuildRecord {
  /** There are several if each host has a bundle of its own. */
  readonly ids: readonly number[];
  readonly outline: number;
  readonly source: number;
  /** Those numbers of the builds that it has replaced, the latest last. */
  readonly former: readonly number[];
  /** The stored names of its collections. */
  readonly collections: readonly string[];
  readonly misfits: readonly KnownMisfit[];
}

/** What past deploys have recorded in the layout row. Any part may be absent. */
export interface DeployRecord {
  readonly build?: BuildRecord;
  /** Set while items from a backup without a `build` wait for one that fits them. That build may not be theirs. */
  readonly mustFit?: boolean | undefined;
  /** For each version, a hash of the IDs of the steps with which it has taken effect. */
  readonly applied?: Readonly<Record<number, number>>;
  /** `CallHistory.oldest` of the build that made the last version switch. */
  readonly oldestCaller?: number;
  /**
   * The version that is assumed for timers that do not state one. While this field is absent, the data's version is
   * assumed, and new timers state none.
   */
  readonly timerVersion?: number | undefined;
  /**
   * While the assumed version equals `version`, the assumption is certain for the timers written from `revision` on.
   * Earlier timers may be from an older version.
   */
  readonly timersSince?: Readonly<{ version: number; revision: number }>;
  /**
   * The latest versions that have changed calls. A timer from before such a version must not run in a build whose
   * `calls` no longer lists that version's changes.
   */
  readonly changedCalls?: readonly number[];
}

/** What the `calls` of a definition say about earlier versions. */
export interface CallHistory {
  /** The oldest version whose calls can all run. */
  readonly oldest: number;
  /** The latest version that has changed a call, or 0. */
  readonly lastChange: number;
  /** Returns the version since which a call of this version has meant the same. */
  unchangedSince(table: CallTable, name: string, version: number): number;
  /** Returns the latest version that lists a call of this name as changed, renamed or removed. */
  changedIn(table: CallTable, name: string): number | undefined;
  /** Converts a call of an earlier version, passes it to `run`, and converts its result back. */
  convert(
    table: CallTable,
    call: string,
    version: number,
    run: (call: string, unlisted: readonly UnlistedCall[][]) => string | undefined,
  ): string | undefined;
  /** Names the calls of this version that seem to use what a later one converts without listing them. */
  suspicion(version: number): string | undefined;
  /** Returns whether the build can run a timer once these steps have finished. */
  canRunTimer(value: string, deploy: DeployRecord, steps: readonly PlannedStep[]): boolean;
  /** Returns whether a timer that is assumed to have this version would run differently if it were in fact older. */
  changesOlderTimers(command: string, version: number): boolean;
}

/** What a build declares about its actions. */
export interface DeclaredActions {
  readonly names: readonly string[];
  /**
   * Throws unless a worker of this version may claim now. Returns a function from a stored call to its argument, which
   * collects the `ignored` of a `ClaimAnswer`.
   */
  open(keys: Keys, name: string, version: number, ignored?: Set<number>): (call: unknown) => unknown;
  /** Like `CallHistory.canRunTimer`, for the stored call of an action. */
  canRun(call: unknown, deploy: DeployRecord, steps: readonly PlannedStep[]): boolean;
}

/** What a build declares about its data. */
export interface DataModel {
  readonly version: number;
  /** The oldest version of the data that it can migrate. */
  readonly oldest: number;
  /** The hash of each index's source text, by `COLLECTION.INDEX`. Only the status shows it. */
  readonly indexes: Readonly<Record<string, number>>;
  readonly steps: readonly PlannedStep[];
}

/** An instance of a class that `machine` has returned. On its own, it runs on a store of its own. */
export interface Replicable {
  /** Runs a command, given as JSON in `value`. */
  apply(command: Command, instanceNumber: number): Applied;
  /** Runs a query, given as JSON, or returns the value of a key. */
  read(key: string): string | null;
  /** Returns all rows as plain data. */
  save(): unknown;
  /** Restores what `save` returned. */
  restore(state: unknown): void;
}

/** Raise this with each change of these interfaces. A node refuses a copy of the library that has another number. */
export const PROGRAM_INTERFACE = 1;

export const PORTING_ADVICE =
  'port it to machine(), as "Port a state machine" in src/docs/reference/upgrading.md describes';

/** The property that holds the `Program` of a `Replicable`. */
export const PROGRAM: unique symbol = Symbol.for("paxos.program") as never;

/** The recurring commands of a machine. */
export type Periods = readonly (readonly [name: string, everyMs: number])[];

/** A machine as a node calls it. Results are JSON. */
export interface Program {
  /** The `PROGRAM_INTERFACE` of the machine's copy of the library. */
  readonly interface: number;
  readonly name: string;
  readonly timeLimitMs: number;
  readonly idempotencyTtlMs: number;
  /** The current names of its calls. */
  readonly names: Readonly<Record<CallTable, readonly string[]>>;
  /** Set by the node that runs the machine, if any. That node has the data, and only its clients reach it. */
  hasNode?: true;
  /** Set by the host, if any. Gets the error for code that has outlived its call, before that error is thrown. */
  onLateUse?: (error: Error) => void;
  readonly recurring: Periods;
  /** The former names of renamed calls count, here and in `code`. */
  hasCommand(name: string): boolean;
  /** The sorted names of the calls, and the source text of all its functions. */
  readonly code: Readonly<{ commands: readonly string[]; queries: readonly string[]; source: string }>;
  /** Replaces or deletes one item, by its key in the store. */
  repair(keys: Keys, key: string, value: string | null): void;
  readonly model: DataModel;
  readonly calls: CallHistory;
  readonly actions: DeclaredActions;
  /** That of the definition. */
  readonly buildId: string | undefined;
  /** Switches the data to the build's version if need be, and runs one page of the pending steps. */
  migrate(keys: Keys, place: CommandPlace): void;
  readonly indexes: readonly IndexFunction[];
  /** The stored names of its collections. */
  readonly collections: readonly string[];
  /** The schemas, each as an index without entries, whose function throws a `misfitError` for an item. */
  readonly checks: readonly IndexFunction[];
  /** Returns text that changes with the fields of its schemas. It runs the machine's code. */
  describeSchemas(): string;
  command(keys: Keys, call: SingleCall, place: CommandPlace): string | undefined;
  /** Returns `null` if the `taker` has accepted the answer. */
  query(keys: Keys, key: string, place: CommandPlace, options?: AnswerOptions): string | null;
  /** Returns saved rows as read-only collections. */
  inspect(rows: readonly Row[]): unknown;
}

export function programOf(machine: object | null): Program | null {
  return (machine as { readonly [PROGRAM]?: Program } | null)?.[PROGRAM] ?? null;
}

/** Like `programOf`, but throws unless a node can run the machine. */
export function checkedProgramOf(machine: object): Program {
  const program = programOf(machine);
  if (program === null) throw new Error(`the state machine was not made by machine(): ${PORTING_ADVICE}`);
  if (program.interface === PROGRAM_INTERFACE) return program;
  throw new Error(
    "the state machine imports another release of the library than this node has: install the same release in its " +
      `project, and bundle it again. If it uses defineMachine, ${PORTING_ADVICE}`,
  );
}

/** A direct read of a node's replica could be stale, or show half of an interrupted step. */
export function refuseAtNode({ hasNode }: Program): void {
  if (hasNode) throw new Error("a node runs this machine and has its data: use a client, or a new instance");
}
