import { formatCommand } from "../../node/state/entry_text.ts";
import { DUE } from "../../machine/timers/due.ts";
import type { Versions } from "../../machine/versions.ts";
import { runMaintenance } from "../../machine/migrations/migrate.ts";
import { describeItems, type MachineView, machineView, type View } from "../../sim/storms/machine_view.ts";
import { type Outcome, runWorker, WORKERS } from "./action_steps.ts";
import type { Update } from "../../node/state/entry.ts";
import { markOf, OVERLONG_ADVICE } from "../../node/state/refusals.ts";
import type { Rules } from "../../node/state/rules.ts";
import { type Applied, PLACE, type StateMachine } from "../../node/state/state_machine.ts";
import { APPLIED } from "../../node/state/store/transactions.ts";
import { withStubbedGlobals } from "../../server/user_code/stubbed_globals.ts";
import { nameOf } from "../../node/machine/calls/call_names.ts";
import type { AlteredResults } from "./altered_results.ts";
import { definitionOf, type TestedDefinition } from "./machine_definition.ts";
import type { DeployCheck } from "./deploy_check.ts";
import { CHECK_FAILED, type Diagnosis, divergenceAdvice } from "./diagnosis.ts";
import { FailedWrites } from "./failed_writes.ts";
import { indexFunctionCheck, OLD_ITEM_RULE } from "./index_functions.ts";
import { PAUSES } from "./pauses.ts";
import { accidentalRefusal, libraryRefusal, timerRule } from "./refusals.ts";
import { NO_RESTORE, Replica, upgraded } from "./replica.ts";
import { count, type Tally, tallyOf } from "./tallies.ts";
import { bulkLimitMs, endsInTime } from "./time_limit.ts";
import { writingQuery } from "./writing_queries.ts";
import { fromJson } from "../../node/state/json.ts";
import { Call } from "../../node/state/calls.ts";

/** The number of commands in a short round. */
export const MIN_ROUND = 20;
/** How often a command is repeated on one state, to find out whether it is random. */
const REPETITIONS = 20;
const UNLIMITED: Rules = { ...NO_RESTORE, maxStateBytes: Infinity };
/** A keyed machine's round ends at this size, because each step compares whole states. */
const MAX_KEYED_BYTES = 50_000;
/** Stands for the move to the next version in a list of commands. */
export const UPGRADE = "upgrade";
const DEPLOY_RULE = "The new file must take over all data that the deployed one can write";
export const UPGRADE_RULE = "must accept every state of the previous version, including its initial state";

type Step = Pick<Update, "value" | "timer">;

/** Two replicas of a state machine. The second is restored from JSON before each command, as after a restart. */
export class ReplicaPair {
  readonly #definition: TestedDefinition | null;
  readonly #checkIndexes: (state: string, rule?: string) => Diagnosis | null;
  /** Creates the running build. */
  #create: () => StateMachine;
  #view: MachineView;
  #first: Replica;
  #second: Replica;
  #count = 0;
  #migrated: string | undefined;
  #lastOutcome: Outcome = { response: "", refusal: null };
  #now = 1_700_000_000_000;
  /** The global clocks and random sources that the last command called, each with the stack of its first call. */
  #nondeterministicCalls = new Map<string, Error>();

  /** The replicas run the deployed build until the command `UPGRADE`. */
  constructor(
    readonly createMachine: () => StateMachine,
    createDeployed: () => StateMachine = createMachine,
    private readonly altered?: AlteredResults,
    private readonly writes: FailedWrites = new FailedWrites(),
    private readonly deployCheck?: DeployCheck,
  ) {
    this.#definition = definitionOf(createMachine());
    this.#checkIndexes = indexFunctionCheck(createMachine());
    this.#create = createDeployed;
    this.#view = machineView({ createMachine: createDeployed });
    this.#first = upgraded(createDeployed());
    this.#second = upgraded(createDeployed());
  }

  get view(): View {
    return this.#view(this.#second.save(NO_RESTORE), this.#second.runner.version)!;
  }

  get state(): string {
    return JSON.stringify(this.#second.save(NO_RESTORE));
  }

  get isOld(): boolean {
    return this.#create !== this.createMachine || this.#first.runner.version < this.#first.runner.identity.newest;
  }

  get isLarge(): boolean {
    return !this.isOld && this.#first.runner.isKeyed() && this.#first.bytes > MAX_KEYED_BYTES &&
      this.#count >= MIN_ROUND;
  }

  /** Returns whether the deployed build has had its half of a round of this length. */
  hasDataFor(length: number): boolean {
    return this.#count >= length / 2 || this.#first.bytes > MAX_KEYED_BYTES / 2;
  }

  /** Applies a command to both replicas, or a pause with the timers that are then due. Returns the failure, if any. */
  run(command: string, tallies = new Map<string, Tally>()): Diagnosis | null {
    const found = this.#run(command, tallies);
    return found && this.#migrated !== undefined ? { ...found, migrated: this.#migrated } : found;
  }

  #run(command: string, tallies: Map<string, Tally>): Diagnosis | null {
    if (command === UPGRADE && this.#create !== this.createMachine) return this.#deploy();
    if (WORKERS.includes(command)) return this.#work(command, tallies);
    if (!PAUSES.has(command)) return this.#step({ value: command }, tallies);
    this.#now += PAUSES.get(command)!;
    return this.#runTimers(tallies);
  }

  #work(worker: string, tallies: Map<string, Tally>): Diagnosis | null {
    return runWorker(worker, this.#create, (value) => this.#step({ value }, tallies) ?? this.#lastOutcome) ??
      this.#runTimers(tallies);
  }

  #runTimers(tallies: Map<string, Tally>): Diagnosis | null {
    for (;;) {
      const [timer] = (this.#first.runner.machine as Partial<Versions>)[DUE]?.(this.#now) ?? [];
      if (timer === undefined) return null;
      const failure = this.#step(timer, tallies);
      if (failure !== null) return { ...failure, what: `the timer ${formatCommand(timer.value!)}: ${failure.what}` };
    }
  }

  /** The number of commands and timers so far. */
  get count(): number {
    return this.#count;
  }

  /** Checks the results of the queries on a copy of the state, which these commands have built. */
  tryQueries(commands: readonly string[]): void {
    const names = Object.keys(this.#definition?.queries ?? {});
    if (this.isOld || names.length === 0) return;
    const copy = this.#restarted(this.state, this.#second.runner.version);
    this.altered?.tryQueries(copy, names, commands, { instanceNumber: this.#count + 1, position: 0, now: this.#now });
  }

  /** Nobody gets the result of a timer. */
  #checkResult({ timer }: Step, subject: string, value: unknown): void {
    if (timer === undefined && !this.isOld) this.altered?.check(subject, value, !this.#definition?.hasSample);
  }

  /** Migrates the data once, as a proposer does, and restarts both replicas with the new build. */
  #deploy(): Diagnosis | null {
    const machine = this.createMachine() as Versions;
    machine.restore(this.#first.save(NO_RESTORE));
    machine[PLACE] = { instanceNumber: this.#count + 1, position: 0, now: this.#now };
    try {
      const limitMs = bulkLimitMs(machine);
      if (!endsInTime(limitMs, () => runMaintenance(machine))) throw new Error(`it was stopped after ${limitMs} ms`);
    } catch (error) {
      const ofIndex = this.#checkIndexes(JSON.stringify(machine.save()), OLD_ITEM_RULE);
      return { what: (error as Error).message, why: DEPLOY_RULE, ...ofIndex, failsForAnyArgument: true };
    }
    const state = JSON.stringify(machine.save());
    const breakage = this.#checkIndexes(state, OLD_ITEM_RULE) ??
      this.deployCheck?.run(this.state, state, machine[PLACE]);
    if (breakage) return breakage;
    this.#migrated = state;
    this.#count = machine[PLACE].instanceNumber;
    this.#create = this.createMachine;
    this.#view = machineView({ createMachine: this.createMachine });
    this.#first = this.#restarted(state, 1);
    this.#second = this.#restarted(state, 1);
    return this.#checkState(state);
  }

  #restarted(state: string, version: number): Replica {
    const replica = new Replica(this.#create());
    replica.restore(fromJson(state), version);
    return replica;
  }

  #step(call: Step, tallies: Map<string, Tally>): Diagnosis | null {
    this.#nondeterministicCalls.clear();
    const command = call.value!;
    const before = this.state;
    const { version } = this.#first.runner;
    const restarted = this.#second = this.#restarted(before, version);
    const wasOld = this.isOld;
    const policy = restarted.runner.policyOf(command === UPGRADE && wasOld ? version + 1 : version);
    // A command that runs only on the proposer may use any clock or random source, so both replicas get the same
    // readings from them.
    const limitMs = policy?.everyNode === false ? policy.timeLimitMs : null;
    let one = this.#apply(this.#first, call, 1, limitMs);
    const other = one && this.#apply(restarted, call, limitMs === null ? 2 : 1, limitMs);
    const ofWrite = this.writes.unfinished && limitMs ? this.writes.diagnose(this.createMachine(), limitMs) : null;
    if (one === null || other === null) {
      return ofWrite ??
        { what: `it was stopped after ${limitMs} ms`, why: `A node would refuse it: ${OVERLONG_ADVICE}` };
    }
    // This comes first, because an impure index can also make the replicas differ.
    const ofIndex = wasOld ? null : this.#checkIndexes(other.state);
    if (ofIndex !== null) return ofIndex;
    const differs = (from: typeof one) => from?.response !== other.response || from.state !== other.state;
    if (limitMs !== null) this.#nondeterministicCalls.clear();
    for (let again = 0; limitMs !== null && differs(one) && again < REPETITIONS; again++) {
      if (!differs(this.#apply(this.#restarted(before, version), call, 1, limitMs))) continue;
      // The output varies even without a restore, as with node:crypto. That is no bug, because replicas apply whatever
      // the proposer's output is.
      this.#first.restore(fromJson(other.state), restarted.runner.version);
      one = other;
      Object.assign(tallyOf(tallies, command) ?? {}, { varies: true });
    }
    this.#count++;
    this.#lastOutcome = other;
    if (!restarted.runner.isKeyed()) this.#now += 1_000;
    if (restarted.runner.upgradeFailure !== null) {
      return { what: restarted.runner.upgradeFailure, why: `upgrade ${UPGRADE_RULE}` };
    }
    if (!wasOld) count(tallies, command, other.refusal, before !== other.state);
    const where = this.#nondeterministicCalls.size > 0 || restarted.runner.isKeyed()
      ? "on another node"
      : "once the state was saved and restored";
    const [cause] = this.#nondeterministicCalls.values();
    if (one.response !== other.response) {
      return { what: `${one.response}, but ${other.response} ${where}`, why: this.#divergenceAdvice, cause };
    }
    if (one.state !== other.state) {
      const mine = this.#describe(one.state);
      const theirs = this.#describe(other.state);
      return { what: `leaves ${mine}, but ${theirs} ${where}`, why: this.#divergenceAdvice, cause };
    }
    if (this.isOld) return null;
    const subject = this.#definition === null ? "a Refusal" : `a Refusal of ${nameOf(new Call("command", command))}`;
    this.#checkResult(call, subject, markOf(restarted.runner.thrown).original);
    if (call.timer !== undefined && other.refusal !== null) {
      return ofWrite ?? { what: other.response, why: timerRule(other.state !== before) };
    }
    // The command may have caught the error of `set`, and thrown another.
    const ofSet = String(ofWrite?.cause) === String(restarted.runner.thrown) ? ofWrite : null;
    const { hasSample = false, isStrict = false } = this.#definition ?? {};
    const accident = accidentalRefusal(command, restarted, other, hasSample);
    if (accident !== null) return { ...accident, ...ofSet };
    const bug = hasSample ? libraryRefusal(restarted) : null;
    // With `defineMachine`, such a run has passed in 0.8, so it only gets a warning.
    if (bug !== null && isStrict) return ofSet ?? bug;
    const refusal = hasSample ? ofSet ?? bug : null;
    if (refusal !== null) this.writes.refusals.getOrInsert(nameOf(new Call("command", command)), refusal);
    return this.#checkState(other.state);
  }

  /** Returns `null` if the call has exceeded the limit. */
  #apply(replica: Replica, call: Step, node: number, limitMs: number | null) {
    const onResult = (name: string, result: unknown) => this.#checkResult(call, `the result of ${name}`, result);
    const place = { instanceNumber: this.#count + 1, position: 0, now: this.#now, onResult };
    const calls = this.#nondeterministicCalls;
    this.writes.unfinished = null;
    return withStubbedGlobals(2 * this.#count + node, (what) => calls.has(what) || calls.set(what, new Error()), () => {
      const upgrades = call.value === UPGRADE && replica.runner.version < replica.runner.identity.newest;
      if (upgrades) Object.assign(replica.runner.machine, { [PLACE]: place });
      let outcome: Applied = APPLIED;
      const run = () => upgrades ? replica.upgrade(UNLIMITED) : outcome = replica.apply(call, place, NO_RESTORE);
      if (limitMs === null) run();
      else if (!endsInTime(limitMs, run)) return null;
      const { applied, result } = outcome;
      const stateError = replica.keep(replica.runner.isKeyed(replica.runner.version) ? UNLIMITED : NO_RESTORE);
      if (stateError !== null) replica.drop();
      const response = stateError?.text ?? (applied ? result ?? "nothing" : `refused: ${result}`);
      const mistakes = replica.runner.takeMistakes();
      return {
        response,
        refusal: stateError?.text ?? (applied ? null : String(result)),
        state: JSON.stringify(replica.save(NO_RESTORE)),
        mistakes,
      };
    });
  }

  /** Checks that queries leave the state unchanged and that the user's invariant holds. */
  #checkState(state: string): Diagnosis | null {
    const ofQuery = writingQuery(this.#first, Object.keys(this.#definition?.queries ?? {}), state, this.#count + 1);
    if (ofQuery !== null) return ofQuery;
    try {
      this.#definition?.check(...this.view);
      return null;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return {
        what: `leaves ${this.#describe(state)}`,
        why: `${CHECK_FAILED}: ${message}`,
        cause: error,
      };
    }
  }

  #describe(state: string): string {
    return this.#first.runner.isKeyed(this.#first.runner.version) ? describeItems(fromJson(state)) : state;
  }

  get #divergenceAdvice(): string {
    const globals = [...this.#nondeterministicCalls.keys()];
    return divergenceAdvice(globals, this.#first.runner.isKeyed(), this.#definition === null);
  }
}
