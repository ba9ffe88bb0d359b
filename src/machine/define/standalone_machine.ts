import type { Output, Update } from "../../store/entry.ts";
import { runCommand } from "../run/commands/outputs.ts";
import { refusedOutput } from "../../store/refusals.ts";
import { createProgram } from "./create_program.ts";
import { CommandWriter } from "../run/commands/command_writer.ts";
import { headerOf, PROGRAM, type Program, type Replicable } from "../program.ts";
import { Call, isCommand, isQuery } from "../run/call.ts";
import { hasEnded, timersIn } from "../timers/timer_rows.ts";
import { DEFAULT_QUOTA_BYTES, jsonBytes, MAX_UPDATE_BYTES, queryTooLong } from "../../store/limits.ts";
import { describeThrown, refusalOf } from "../run/machine_errors.ts";
import { type Applied, type Command, type CommandPlace, PLACE } from "../../store/state_machine.ts";
import { revisionAt, type Row } from "../../store/steps.ts";
import { Store } from "../../store/store.ts";
import { Catalog } from "./catalog.ts";
import type { Schema } from "./collection_types.ts";
import type { KeyedDefinition } from "./option_types.ts";
import { dueWork, unavailable } from "../deploys/data_version.ts";
import { isMaintenance, maintenanceUpdate, migrationUpdate } from "../run/maintenance_updates.ts";
import { recurrenceUpdate } from "../timers/recurrences.ts";
import { describeIndexFailure } from "../indexes/derived_index.ts";
import { fromJson } from "../../common/json.ts";
import { misfitsIn } from "../indexes/derived_indexes.ts";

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
  readonly #writer: CommandWriter;

  constructor(readonly definition: KeyedDefinition<Schema, object, object>) {
    if (this.apply !== StandaloneMachine.prototype.apply || this.read !== StandaloneMachine.prototype.read) {
      throw new Error(`nodes would bypass a class around ${definition.name}: move its code into commands and queries`);
    }
    this.catalog = new Catalog(definition);
    this[PROGRAM] = createProgram(this.catalog);
    this.#writer = new CommandWriter(this.#store, this.limits, this[PROGRAM], headerOf(definition));
    this.apply(migrationUpdate(definition.version), 0);
  }

  do(...call: unknown[]): unknown {
    const value = JSON.stringify(call);
    if (this.hasNodeLimits) checkCommand(value);
    return fromJson(this.applyOrThrow({ value }) ?? "null");
  }

  ask(...call: unknown[]): unknown {
    const query = JSON.stringify(call);
    if (this.hasNodeLimits) checkQuery(query);
    const answer = this.read(query);
    if (this.hasNodeLimits) checkAnswer(answer);
    return fromJson(answer ?? "null");
  }

  /** Applies an update in an instance of its own, and returns its result. */
  applyOrThrow(command: Command): string | undefined {
    const { instanceNumber } = this[PLACE];
    this[PLACE] = { ...this[PLACE], instanceNumber: instanceNumber + 1 };
    const { applied, result } = this.apply(command, instanceNumber);
    if (!applied) throw new Error(result);
    return result;
  }

  /** Runs what nodes propose by themselves: the pages of migrations, and the start of recurrences. */
  runMaintenance(): void {
    for (let [update] = this.dueTimers(-Infinity); update !== undefined; [update] = this.dueTimers(-Infinity)) {
      this.applyOrThrow(update);
    }
  }

  /**
   * Returns the updates that a node would propose by itself at `now`. Maintenance is due whatever the time, and comes
   * first. That of a deploy, such as a migration's page, is returned alone.
   */
  dueTimers(now: number): Update[] {
    const { model, buildId, readAtNode, recurring } = this[PROGRAM];
    const data = this.#writer.keyed.dataVersion();
    if (data.blocker?.kind === "other") return [maintenanceUpdate(".migrate.handOver", buildId ?? null)];
    if (dueWork(data) !== null) return [migrationUpdate(model.version)];
    if (data.blocker !== null) throw new Error(unavailable(data.blocker).text);
    this.#writer.keyed.indexes.finish();
    for (const { definition, failure } of this.#writer.keyed.indexes.all) {
      if (failure !== null) throw new Error(describeIndexFailure(definition.name, failure));
    }
    const maintenance = readAtNode ? null : recurrenceUpdate(this.#store.rows, recurring);
    const due: Update[] = maintenance === null ? [] : [maintenance];
    for (const [at, update] of timersIn(this.#store.rows)) {
      if (at > now) break;
      due.push(update);
    }
    return due;
  }

  apply(command: Command, instanceNumber: number): Applied {
    if (this[PROGRAM].readAtNode) throw new Error("a node runs this machine: send the command through a client");
    const update: Update = { ...command, session: [0, "", 0] };
    if (!isMaintenance(update)) this.#writer.keyed.indexes.finish();
    if (hasEnded(this.#store.rows, update)) return { applied: false };
    const output = isCommand(update) ? this.#run(update) : undefined;
    this.#store.beginEntry();
    const revision = revisionAt(instanceNumber, this[PLACE].position);
    const { code: _, ...outcome } = this.#writer.apply(update, this[PLACE], revision, output);
    return outcome;
  }

  #run(update: Update): Output {
    const { keyed } = this.#writer;
    try {
      // Maintenance skips the check, because it is what brings the data to the file's version.
      if (!isMaintenance(update)) keyed.checkVersion();
      return runCommand(this[PROGRAM], keyed.open(true), update, this[PLACE]);
    } catch (error) {
      // A command's error is thrown to the caller. A timer's becomes a refusal, so that the writer still ends the
      // timer.
      if (update.timer === undefined) throw error;
      return refusedOutput({ ...refusalOf(error), text: describeThrown(error) });
    }
  }

  read(key: string): string | null {
    if (this[PROGRAM].readAtNode) return this[PROGRAM].readAtNode(key);
    this.#writer.keyed.indexes.finish();
    if (isQuery(key)) return this.#writer.keyed.query(new Call("query", key), this[PLACE]);
    return this.#writer.row(key)?.[1] ?? null;
  }

  /** Returns the collections as a query gets them, but without a limit on what it reads. */
  openCollections(): Record<string, object> {
    const { keyed } = this.#writer;
    const { blocker } = keyed.dataVersion();
    if (blocker !== null) throw new Error(unavailable(blocker).text);
    keyed.indexes.finish();
    return this.catalog.open(keyed.open(false, Infinity));
  }

  /** Throws if a stored item does not fit a schema or a unique index. */
  checkItems(): void {
    const { indexes } = this.#writer.keyed;
    indexes.finish(indexes.tasks);
    const [misfit] = misfitsIn(indexes);
    if (misfit !== undefined) throw new Error(`${misfit.summary} (${misfit.example}): ${misfit.next}`);
  }

  save(): readonly Row[] {
    return this.#store.rows.list;
  }

  restore(rows: unknown): void {
    this.#store.rows.load(rows as readonly Row[]);
  }
}

// The limits that clients and nodes check around a call. A machine checks all others itself.

/** A node counts the client's session as part of a command. This one is a little longer than a real one. */
const SESSION = "x".repeat(80);

export function checkCommand(value: string): void {
  checkSize("command", { value, session: SESSION }, "split its argument");
}

export function checkQuery(query: string): void {
  const problem = queryTooLong(query);
  if (problem !== null) throw new Error(problem);
}

export function checkAnswer(answer: string | null): void {
  checkSize("answer", answer, "return it in pages");
}

function checkSize(what: string, data: unknown, advice: string): void {
  const bytes = jsonBytes(data);
  if (bytes <= MAX_UPDATE_BYTES) return;
  throw new Error(`the ${what} takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit: ${advice}`);
}
