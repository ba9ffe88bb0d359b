import { applyOperation } from "../../store/apply.ts";
import type { Operation, Output, SessionTag, SingleCall } from "../../store/operations.ts";
import { failed, runCommand, withinLimit } from "../run/commands/outputs.ts";
import { createProgram } from "./create_program.ts";
import { Commits, refusalOfWrite } from "../run/commands/commits.ts";
import { MachineData } from "../run/machine_data.ts";
import { PROGRAM, type Program, refuseAtNode, type Replicable } from "../program.ts";
import { argumentError, Call, isQuery, withoutUndefined } from "../run/call.ts";
import { timersIn } from "../timers/timer_rows.ts";
import { DEFAULT_QUOTA_BYTES, jsonBytes, MAX_UPDATE_BYTES, queryTooLong } from "../../store/limits.ts";
import { describeThrown, refusalOf } from "../run/machine_errors.ts";
import { type Applied, type Command, type CommandPlace, PLACE } from "../../store/state_machine.ts";
import { invalidArgument, RefusalError, REFUSALS } from "../../store/refusals.ts";
import { revisionAt, type Row } from "../../store/steps.ts";
import { Store } from "../../store/store.ts";
import { Catalog } from "./catalog.ts";
import type { Schema } from "./collection_types.ts";
import type { KeyedDefinition } from "./option_types.ts";
import { dueWork, unavailable } from "../deploys/data_version.ts";
import { migrationCall } from "../run/maintenance_updates.ts";
import { recurrenceCall } from "../timers/recurrences.ts";
import { describeIndexFailure } from "../indexes/derived_index.ts";
import { fromJson } from "../../common/json.ts";
import { misfitsIn } from "../indexes/misfits.ts";
import { isNewMisfit } from "../deploys/build_record.ts";

/** No update is retried here. */
const NO_SESSION: SessionTag = [0, "", 0];

/**
 * Runs a machine on a store of its own, as in a unit test. A node takes only the program, and uses the replicated
 * store.
 */
export class StandaloneMachine implements Replicable {
  [PLACE]: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };
  readonly [PROGRAM]: Program;
  readonly catalog: Catalog;
  readonly limits: { quota: number } = { quota: DEFAULT_QUOTA_BYTES };
  /** Set by `enforceLimits`. */
  hasNodeLimits = false;
  readonly #store = new Store();
  readonly #data: MachineData;

  constructor(readonly definition: KeyedDefinition<Schema, object, object>) {
    if (this.apply !== StandaloneMachine.prototype.apply || this.read !== StandaloneMachine.prototype.read) {
      throw new Error(`nodes would bypass a class around ${definition.name}: move its code into commands and queries`);
    }
    this.catalog = new Catalog(definition);
    this[PROGRAM] = createProgram(this.catalog);
    this.#data = new MachineData(this.#store, this[PROGRAM], () => definition.version);
    this.run(migrationCall(definition.version), 0);
  }

  do(...call: unknown[]): unknown {
    const value = encodeCall(call);
    if (this.hasNodeLimits) checkCommand(value);
    return fromJson(this.runOrThrow({ kind: "command", session: NO_SESSION, text: value }) ?? "null");
  }

  ask(...call: unknown[]): unknown {
    const query = encodeCall(call);
    if (this.hasNodeLimits) checkQuery(query);
    return fromJson(this.read(query, this.hasNodeLimits) ?? "null");
  }

  /** Runs a call in an instance of its own, and returns its result. */
  runOrThrow(call: SingleCall): string | undefined {
    const { instanceNumber } = this[PLACE];
    this[PLACE] = { ...this[PLACE], instanceNumber: instanceNumber + 1 };
    const { applied, result } = this.run(call, instanceNumber);
    if (!applied) throw new Error(result);
    return result;
  }

  /** Runs what nodes propose by themselves: the pages of migrations, and the start of recurrences. */
  runMaintenance(): void {
    for (let [call] = this.dueTimers(-Infinity); call !== undefined; [call] = this.dueTimers(-Infinity)) {
      this.runOrThrow(call);
    }
  }

  /**
   * Returns the calls that a node would propose by itself at `now`. Maintenance is due whatever the time, and comes
   * first. That of a deploy, such as a migration's page, is returned alone.
   */
  dueTimers(now: number): SingleCall[] {
    const { model, recurring } = this[PROGRAM];
    const data = this.#data.version();
    if (dueWork(data) !== null) return [migrationCall(model.version)];
    if (data.blocker !== null) throw new Error(unavailable(data.blocker).text);
    this.#data.indexes.finish();
    for (const { definition, failure } of this.#data.indexes.all) {
      if (failure !== null) throw new Error(describeIndexFailure(definition.name, failure));
    }
    const maintenance = recurrenceCall(this.#store.rows, recurring);
    const due: SingleCall[] = maintenance === null ? [] : [maintenance];
    for (const [at, timer] of timersIn(this.#store.rows)) {
      if (at > now) break;
      due.push(timer);
    }
    return due;
  }

  apply({ key = "", value, ...conditions }: Command, instanceNumber: number): Applied {
    const isCall = key === "" && value !== null && conditions.expect === undefined &&
      conditions.expectInstance === undefined;
    if (isCall) return this.run({ kind: "command", session: NO_SESSION, text: value }, instanceNumber);
    refuseAtNode(this[PROGRAM]);
    const put = { kind: "put", session: NO_SESSION, key, value, ...conditions } as const;
    const refusal = refusalOfWrite(put, this.#data);
    if (refusal !== null && key === "") throw new RefusalError(refusal);
    return refusal === null ? this.#commit(put, instanceNumber) : { applied: false, result: refusal.text };
  }

  /** Runs a call, and commits its output. A command's error is thrown to the caller. */
  run(call: SingleCall, instanceNumber: number): Applied {
    refuseAtNode(this[PROGRAM]);
    this.#data.indexes.finish();
    if (call.kind === "timer" && this.#store.rows.get(call.key) === undefined) return { applied: false };
    const commits = new Commits(this.#data, this.limits.quota, this[PLACE].now);
    return this.#commit(commits.add(call, this.#outputOf(call)), instanceNumber);
  }

  #outputOf(call: SingleCall): Output {
    const place = this[PLACE];
    try {
      if (this.#data.version().isRestoring) return failed(REFUSALS.restoring());
      // Maintenance skips the check, because it is what brings the data to the build's version.
      if (call.kind !== "maintenance") this.#data.checkVersion();
      return withinLimit(runCommand(this[PROGRAM], this.#data.open(true), call, place), call, place);
    } catch (error) {
      if (call.kind === "command") throw error;
      return failed({ ...refusalOf(error), text: describeThrown(error) });
    }
  }

  #commit(operation: Operation, instanceNumber: number): Applied {
    this.#store.beginEntry();
    const revision = revisionAt(instanceNumber, this[PLACE].position);
    const { outcome } = applyOperation(this.#store, operation, revision, this.limits.quota);
    if (outcome.kind === "refused") {
      return { applied: false, result: outcome.text, ...(outcome.data && { data: outcome.data }) };
    }
    return outcome.result === undefined ? { applied: true } : { applied: true, result: outcome.result };
  }

  read(key: string, isLimited = false): string | null {
    refuseAtNode(this[PROGRAM]);
    this.#data.indexes.finish();
    if (isQuery(key)) return this.#data.query(Object.assign(new Call("query", key), { isLimited }), this[PLACE]);
    return this.#store.rows.get(key)?.[1] ?? null;
  }

  /** Returns the collections as a query gets them, but without a limit on what it reads. */
  openCollections(): Record<string, object> {
    const { blocker } = this.#data.version();
    if (blocker !== null) throw new Error(unavailable(blocker).text);
    this.#data.indexes.finish();
    return this.catalog.open(this.#data.open(false, Infinity));
  }

  /** Returns the data once all of it has been checked, as at a node's start. */
  checkedData(): MachineData {
    const { indexes } = this.#data;
    indexes.finish(indexes.tasks);
    return this.#data;
  }

  /**
   * Throws if a stored item does not fit a schema or a unique index, or has a field that the schema ignores. With
   * `isBackup`, it accepts the fields that a node would: those that the backup's own build has ignored too.
   */
  checkItems(isBackup = false): void {
    const { indexes } = this.checkedData();
    const record = this.#data.version().layout.deploy?.build;
    const misfit = misfitsIn(indexes.tasks).find((found) =>
      !found.isUnknownField || !isBackup || (record !== undefined && isNewMisfit(record, found))
    );
    if (misfit !== undefined) throw new Error(`${misfit.summary} (${misfit.example}): ${misfit.next}`);
  }

  save(): readonly Row[] {
    refuseAtNode(this[PROGRAM]);
    return this.#store.rows.list;
  }

  restore(rows: unknown): void {
    refuseAtNode(this[PROGRAM]);
    this.#store.rows.load(rows as readonly Row[]);
  }
}

function encodeCall(call: readonly unknown[]): string {
  const problem = argumentError(call[1], Infinity);
  if (problem !== null) throw invalidArgument(problem.reason);
  return JSON.stringify(withoutUndefined(call));
}

// The limits that clients and nodes check around a call. A machine checks all others itself.

/** A node counts the client's session as part of a command. This one is a little longer than a real one. */
const SESSION = "x".repeat(80);

function checkCommand(value: string): void {
  const bytes = jsonBytes({ value, session: SESSION });
  if (bytes <= MAX_UPDATE_BYTES) return;
  throw new Error(`the command takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit: split its argument`);
}

function checkQuery(query: string): void {
  const problem = queryTooLong(query);
  if (problem !== null) throw new Error(problem);
}
