import { formatCommand } from "../../store/entry_text.ts";
import { bulkLimitMs, describeItems, type MachineView, machineView } from "../../sim/storms/machine_view.ts";
import type { Replicable } from "../../machine/program.ts";
import { type Outcome, PAUSES, runWorker, WORKERS } from "./steps.ts";
import { OVERLONG_ADVICE } from "../../store/refusals.ts";
import { utf8Bytes } from "../../store/limits.ts";
import { nameOf } from "../../machine/run/call_names.ts";
import { definitionOf, type TestedDefinition } from "./machine_definition.ts";
import type { DeployCheck } from "./deploy_check.ts";
import { accidentalRefusal, CHECK_FAILED, type Diagnosis, libraryRefusal, timerRule } from "./diagnosis.ts";
import { FailedWrites, indexFunctionCheck, OLD_ITEM_RULE } from "./index_functions.ts";
import type { SingleCall } from "../../store/operations.ts";
import { commandCall, Replica } from "./replica.ts";
import { count, type Tally, tallyOf } from "./tallies.ts";
import { endsInTime } from "./time_limit.ts";
import { Call } from "../../machine/run/call.ts";

/** The number of commands in a short round. */
export const MIN_ROUND = 20;
/** How often a command is repeated on one state, to find out whether it is random. */
const REPETITIONS = 20;
/** A round ends at this size, because each step compares whole states. */
const MAX_STATE_BYTES = 50_000;
/** Stands for the deploy of the new build in a list of commands. */
export const UPGRADE = "upgrade";
const DEPLOY_RULE = "The new build must take over all data that the deployed one can write";
const DIVERGENCE_RULE = "All state must be in the collections: a variable outside is not replicated";

/** Two replicas of a state machine. The second is restored from JSON before each command, as after a restart. */
export class ReplicaPair {
  readonly #definition: TestedDefinition;
  readonly #checkIndexes: (state: string, rule?: string) => Diagnosis | null;
  /** Creates the running build. */
  #create: () => Replicable;
  #view: MachineView;
  #first: Replica;
  #second: Replica;
  /** The rows of the second replica, as JSON. */
  #state: string;
  #count = 0;
  #migrated: string | undefined;
  #lastOutcome: Outcome = { response: "", refusal: null };
  #now = 1_700_000_000_000;

  /** The replicas run the deployed build until the command `UPGRADE`. */
  constructor(
    readonly createMachine: () => Replicable,
    createDeployed: () => Replicable = createMachine,
    private readonly writes: FailedWrites = new FailedWrites(),
    private readonly deployCheck?: DeployCheck,
  ) {
    this.#definition = definitionOf(createMachine());
    this.#checkIndexes = indexFunctionCheck(createMachine());
    this.#create = createDeployed;
    this.#view = machineView({ createMachine: createDeployed });
    this.#first = new Replica(createDeployed);
    this.#second = new Replica(createDeployed);
    this.#state = JSON.stringify(this.#second.rows);
  }

  /** The collections, as `sample` and `check` get them. */
  get view(): object {
    return this.#view(this.#second.rows)!;
  }

  get state(): string {
    return this.#state;
  }

  get isOld(): boolean {
    return this.#create !== this.createMachine;
  }

  get isLarge(): boolean {
    return !this.isOld && utf8Bytes(this.#state) > MAX_STATE_BYTES && this.#count >= MIN_ROUND;
  }

  /** Returns whether the deployed build has had its half of a round of this length. */
  hasDataFor(length: number): boolean {
    return this.#count >= length / 2 || utf8Bytes(this.#state) > MAX_STATE_BYTES / 2;
  }

  /** Applies a command to both replicas, or a pause with the timers that are then due. Returns the failure, if any. */
  run(command: string, tallies = new Map<string, Tally>()): Diagnosis | null {
    const found = this.#run(command, tallies);
    return found && this.#migrated !== undefined ? { ...found, migrated: this.#migrated } : found;
  }

  #run(command: string, tallies: Map<string, Tally>): Diagnosis | null {
    if (command === UPGRADE && this.isOld) return this.#deploy();
    if (WORKERS.includes(command)) return this.#work(command, tallies);
    if (!PAUSES.has(command)) return this.#step(commandCall(command), tallies);
    this.#now += PAUSES.get(command)!;
    return this.#runTimers(tallies);
  }

  #work(worker: string, tallies: Map<string, Tally>): Diagnosis | null {
    return runWorker(worker, this.#create, (value) => this.#step(commandCall(value), tallies) ?? this.#lastOutcome) ??
      this.#runTimers(tallies);
  }

  #runTimers(tallies: Map<string, Tally>): Diagnosis | null {
    for (;;) {
      const timer = this.#first.nextTimer(this.#now);
      if (timer === undefined) return null;
      const failure = this.#step(timer, tallies);
      if (failure !== null) return { ...failure, what: `the timer ${formatCommand(timer.text)}: ${failure.what}` };
    }
  }

  /** The number of commands and timers so far. */
  get count(): number {
    return this.#count;
  }

  /** Migrates the data once, as a proposer does, and restarts both replicas with the new build. */
  #deploy(): Diagnosis | null {
    const migrating = new Replica(this.createMachine);
    const place = { instanceNumber: this.#count + 1, position: 0, now: this.#now };
    try {
      const limitMs = bulkLimitMs(this.createMachine());
      const start = { ...place };
      const migrate = (): void => {
        migrating.restart(this.#state);
        place.instanceNumber = migrating.runMaintenance(start);
      };
      if (!endsInTime(limitMs, migrate)) throw new Error(`it was stopped after ${limitMs} ms`);
    } catch (error) {
      const ofIndex = this.#checkIndexes(JSON.stringify(migrating.rows), OLD_ITEM_RULE);
      return { what: (error as Error).message, why: DEPLOY_RULE, ...ofIndex, failsForAnyArgument: true };
    }
    const state = JSON.stringify(migrating.rows);
    const breakage = this.#checkIndexes(state, OLD_ITEM_RULE) ?? this.deployCheck?.run(this.#state, state, place);
    if (breakage) return breakage;
    this.#migrated = this.#state = state;
    this.#count = place.instanceNumber;
    this.#create = this.createMachine;
    this.#view = machineView({ createMachine: this.createMachine });
    this.#first = this.#restarted(state);
    this.#second = this.#restarted(state);
    return this.#checkInvariant();
  }

  #restarted(state: string): Replica {
    const replica = new Replica(this.#create);
    replica.restore(state);
    return replica;
  }

  #step(call: SingleCall, tallies: Map<string, Tally>): Diagnosis | null {
    const command = call.text;
    const before = this.#state;
    const restarted = this.#second = this.#restarted(before);
    const limitMs = restarted.timeLimitMs;
    let one = this.#apply(this.#first, before, call);
    const other = one && this.#apply(restarted, before, call);
    const ofWrite = this.writes.unfinished && this.writes.diagnose(this.createMachine(), limitMs);
    if (one === null || other === null) {
      return ofWrite ??
        { what: `it was stopped after ${limitMs} ms`, why: `A node would refuse it: ${OVERLONG_ADVICE}` };
    }
    this.#state = other.state;
    // This comes first, because an impure index can also make the replicas differ.
    const ofIndex = this.isOld ? null : this.#checkIndexes(other.state);
    if (ofIndex !== null) return ofIndex;
    const differs = (from: typeof one) => from?.response !== other.response || from.state !== other.state;
    for (let again = 0; differs(one) && again < REPETITIONS; again++) {
      if (!differs(this.#apply(this.#restarted(before), before, call))) continue;
      // The output varies even without a restore, as with node:crypto. That is no bug, because replicas apply whatever
      // the proposer's output is.
      this.#first.restore(other.state);
      one = other;
      Object.assign(tallyOf(tallies, command) ?? {}, { varies: true });
    }
    this.#count++;
    this.#lastOutcome = other;
    if (!this.isOld) count(tallies, command, other.refusal, before !== other.state);
    if (one.response !== other.response) {
      return { what: `${one.response}, but ${other.response} on another node`, why: DIVERGENCE_RULE };
    }
    if (one.state !== other.state) {
      const [mine, theirs] = [this.#first, restarted].map(({ rows }) => describeItems(rows));
      return { what: `leaves ${mine}, but ${theirs} on another node`, why: DIVERGENCE_RULE };
    }
    if (this.isOld) return null;
    const name = nameOf(new Call("command", command));
    if (call.kind !== "command" && other.refusal !== null) {
      return ofWrite ?? { what: other.response, why: timerRule(other.state !== before) };
    }
    // The command may have caught the error of `set`, and thrown another.
    const ofSet = String(ofWrite?.cause) === String(restarted.thrown) ? ofWrite : null;
    const { hasSample } = this.#definition;
    const accident = accidentalRefusal(command, restarted, other.response, hasSample);
    if (accident !== null) return { ...accident, ...ofSet };
    const bug = hasSample ? libraryRefusal(restarted) : null;
    if (bug !== null) return ofSet ?? bug;
    if (hasSample && ofSet !== null) this.writes.refusals.getOrInsert(name, ofSet);
    return this.#checkInvariant();
  }

  /** Returns `null` if the call has exceeded its time limit. */
  #apply(replica: Replica, state: string, call: SingleCall): (Outcome & { readonly state: string }) | null {
    const place = { instanceNumber: this.#count + 1, position: 0, now: this.#now };
    this.writes.unfinished = null;
    // A command runs only on the proposer, and may use any clock or random source. So both replicas get the same
    // readings from them.
    const seed = 2 * this.#count + 1;
    const outcome = replica.applyInTime(call, place, { state, limitMs: replica.timeLimitMs, seed });
    if (outcome === null) return null;
    const { applied, result } = outcome;
    return {
      response: applied ? result ?? "nothing" : `refused: ${result}`,
      refusal: applied ? null : String(result),
      state: JSON.stringify(replica.rows),
    };
  }

  #checkInvariant(): Diagnosis | null {
    try {
      this.#definition.check(this.view);
      return null;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return { what: `leaves ${describeItems(this.#second.rows)}`, why: `${CHECK_FAILED}: ${message}`, cause: error };
    }
  }
}
