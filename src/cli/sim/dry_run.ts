// Dry-runs a state machine without a cluster: two replicas apply the same commands and must not diverge.
import { formatCommand } from "../../machine/calls.ts";
import { Random } from "../../machine/random.ts";
import { describeItems, type MachineView, machineView } from "../../sim/machine_view.ts";
import { PROGRAM } from "../../state/keyed/program.ts";
import { MachineRunner } from "../../state/machine_runner.ts";
import { NEWEST_VERSION, type Rules, rulesOf } from "../../state/rules.ts";
import { PLACE, type StateMachine } from "../../state/state_machine.ts";
import { APPLIED } from "../../state/store/transactions.ts";
import { withStubbedGlobals } from "../user_code/stubbed_globals.ts";
import { definitionOf, type TestedDefinition } from "./machine_definition.ts";
import { count, newTally, type Tally } from "./tallies.ts";

/** Commands per round. Each round starts afresh, since some bugs need an empty state and others a large one. */
const ROUNDS = [...Array<number>(10).fill(20), 1_800];
/** Maximum number of replays while shrinking a failing command sequence. */
const MAX_SHRINK_ATTEMPTS = 400;
/** Edge-case commands that any state machine should handle. */
const EDGE_CASES = ["", "abc", "{", "-1", "1e999", "null", "\u{1f600}", "x".repeat(2_000)];

/** Disables the runner's own restore, so that only the second replica's state round-trips through JSON. */
const NO_RESTORE: Rules = { ...rulesOf(NEWEST_VERSION), restoresState: false };
const UNLIMITED: Rules = { ...NO_RESTORE, maxStateBytes: Infinity };
/** A keyed machine's round ends at this size, because each step compares whole states. */
const MAX_KEYED_BYTES = 50_000;
/** Stands for the move to the next version in a list of commands. */
const UPGRADE = "upgrade";
const ASYNC_RULE = "Remove async and await: do the waiting in the client, and pass the result as the argument";
const UPGRADE_RULE = "must accept every state of the previous version, including its initial state";
/** Steps that advance a keyed machine's clock, in ms. They are round, so that some commands hit a deadline exactly. */
const PAUSES = new Map<string, number>(
  Object.entries({ ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 })
    .flatMap(([unit, ms]) => [1, 5, 50].map((count) => [`(${count} ${unit} later)`, count * ms] as const)),
);

/** A bug in a state machine, with the commands that reproduce it. */
export interface Failure {
  /** The last command triggers the bug. */
  readonly commands: readonly string[];
  /** The symptom. */
  readonly what: string;
  /** The likely cause or fix. */
  readonly why: string;
  /** An error whose stack leads to the mistake. */
  readonly cause?: unknown;
}

export interface DryRunResult {
  readonly mistake: Failure | null;
  /** Whether the failing commands were guessed, so that real clients might never send them. */
  readonly isGuessed: boolean;
  readonly tallies: ReadonlyMap<string, Tally>;
}

/** Tests a state machine with commands from its definition or, without one, with numbers and edge-case strings. */
export function dryRun(createMachine: () => StateMachine): DryRunResult {
  const definition = definitionOf(createMachine());
  const random = new Random(1, 6);
  const tallies = new Map<string, Tally>(Object.keys(definition?.commands ?? {}).map((name) => [name, newTally()]));
  const runner = upgraded(createMachine());
  if (runner.upgradeFailure !== null) {
    const why = `upgrade(old) ${UPGRADE_RULE}`;
    return { mistake: { commands: [UPGRADE], what: runner.upgradeFailure, why }, isGuessed: false, tallies };
  }
  for (const [round, length] of ROUNDS.entries()) {
    const pair = new ReplicaPair(createMachine);
    const commands: string[] = [];
    for (let step = 0; step < length && !pair.isLarge; step++) {
      if (runner.isKeyed() && random.chance(0.3)) {
        commands.push(random.pick([...PAUSES.keys()]));
        pair.run(commands.at(-1)!);
      }
      const isGuessed = definition === null ? round === ROUNDS.length - 1 : !definition.hasSample;
      // The first round upgrades the initial state.
      const upgrades = pair.isOld && (round === 0 || random.chance(0.1));
      const command = upgrades ? UPGRADE : definition?.sample(() => random.unit(), ...pair.view) ??
        (isGuessed && random.chance(0.2) ? random.pick(EDGE_CASES) : String(random.below(1_000)));
      commands.push(command);
      const mistake = pair.run(command, tallies);
      if (mistake === null) continue;
      const shrunk = shrink(createMachine, commands, mistake);
      return { mistake: shrunk, isGuessed: isGuessed && shrunk.why !== ASYNC_RULE, tallies };
    }
  }
  return { mistake: null, isGuessed: false, tallies };
}

/** Hides a keyed machine's program, so that it runs on its own store and is saved like any other. */
function standalone(machine: StateMachine): MachineRunner {
  return new MachineRunner(PROGRAM in machine ? Object.defineProperty(machine, PROGRAM, { value: null }) : machine);
}

/** Applies every upgrade in order, as a new cluster does. Those of a keyed machine are steps of each round instead. */
function upgraded(machine: StateMachine): MachineRunner {
  const runner = standalone(machine);
  if (runner.isKeyed()) return runner;
  while (runner.version < runner.identity.newest && runner.upgradeFailure === null) runner.upgrade(NO_RESTORE);
  return runner;
}

type Diagnosis = Pick<Failure, "what" | "why" | "cause">;

/** Two replicas of a state machine. The second is restored from JSON before each command, as after a restart. */
class ReplicaPair {
  readonly #definition: TestedDefinition | null;
  readonly #first: MachineRunner;
  readonly #view: MachineView;
  #second: MachineRunner;
  #count = 0;
  #now = 1_700_000_000_000;
  /** The global clocks and random sources that the last command called, each with the stack of its first call. */
  #nondeterministicCalls = new Map<string, Error>();

  constructor(readonly createMachine: () => StateMachine) {
    this.#definition = definitionOf(createMachine());
    this.#view = machineView({ createMachine });
    this.#first = upgraded(createMachine());
    this.#second = upgraded(createMachine());
  }

  get view(): ReturnType<MachineView> {
    return this.#view(this.#second.save(NO_RESTORE), this.#second.version);
  }

  get isOld(): boolean {
    return this.#first.version < this.#first.identity.newest;
  }

  get isLarge(): boolean {
    return !this.isOld && this.#first.isKeyed() && this.#first.bytes > MAX_KEYED_BYTES && this.#count >= ROUNDS[0]!;
  }

  /** Applies a command to both replicas. Returns the failure, if any. */
  run(command: string, tallies = new Map<string, Tally>()): Diagnosis | null {
    this.#now += PAUSES.get(command) ?? 0;
    if (PAUSES.has(command)) return null;
    this.#nondeterministicCalls.clear();
    const before = JSON.stringify(this.#second.save(NO_RESTORE));
    const restarted = standalone(this.createMachine());
    restarted.restore(JSON.parse(before), this.#first.version);
    this.#second = restarted;
    const wasOld = this.isOld;
    const [one, other] = [this.#apply(this.#first, command, 1), this.#apply(restarted, command, 2)];
    this.#count++;
    if (!restarted.isKeyed()) this.#now += 1_000;
    if (restarted.upgradeFailure !== null) return { what: restarted.upgradeFailure, why: `upgrade ${UPGRADE_RULE}` };
    if (!wasOld) count(tallies, command, other.isChosen ? null : other.response, before !== other.state);
    const where = this.#nondeterministicCalls.size > 0 || restarted.isKeyed()
      ? "on another node"
      : "once the state was saved and restored";
    const [cause] = this.#nondeterministicCalls.values();
    if (one.response !== other.response) {
      return { what: `${one.response}, but ${other.response} ${where}`, why: this.#reason, cause };
    }
    if (one.state !== other.state) {
      const [mine, theirs] = [this.#describe(one.state), this.#describe(other.state)];
      return { what: `leaves ${mine}, but ${theirs} ${where}`, why: this.#reason, cause };
    }
    if (this.isOld) return null;
    const isAsync = !other.isChosen && other.response.includes("must not be async");
    if (isAsync && restarted.isKeyed()) return { what: other.response, why: ASYNC_RULE };
    // A built-in error such as TypeError on a command from `sample` is a bug, not a deliberate refusal.
    const [fault] = this.#definition?.hasSample ? other.mistakes : [];
    if (fault !== undefined) {
      return { what: fault, why: "To refuse a command, throw an Error with a message for the client" };
    }
    return this.#checkState(other.state);
  }

  #apply(runner: MachineRunner, value: string, node: number) {
    const place = { instanceNumber: this.#count + 1, position: 0, now: this.#now };
    const calls = this.#nondeterministicCalls;
    return withStubbedGlobals(2 * this.#count + node, (what) => calls.has(what) || calls.set(what, new Error()), () => {
      const upgrades = value === UPGRADE && runner.version < runner.identity.newest;
      if (upgrades) {
        Object.assign(runner.machine, { [PLACE]: place });
        runner.upgrade(UNLIMITED);
      }
      const { applied, result } = upgrades ? APPLIED : runner.apply({ value }, place, NO_RESTORE);
      const stateError = runner.keep(runner.isKeyed(runner.version) ? UNLIMITED : NO_RESTORE);
      if (stateError !== null) runner.drop();
      const response = stateError ?? (applied ? result ?? "nothing" : `refused: ${result}`);
      const mistakes = runner.takeMistakes();
      return {
        response,
        isChosen: applied && stateError === null,
        state: JSON.stringify(runner.save(NO_RESTORE)),
        mistakes,
      };
    });
  }

  /** Checks that queries leave the state unchanged and that the user's invariant holds. */
  #checkState(state: string): Diagnosis | null {
    const place = this.#count + 1;
    // The queries of a keyed machine get read-only collections.
    for (const key of this.#first.isKeyed() ? [] : ["", ...Object.keys(this.#definition?.queries ?? {})]) {
      try {
        this.#first.read(key, { instanceNumber: place, position: 0, now: 0 });
      } catch {
        // This query needs an argument.
      }
      if (JSON.stringify(this.#first.save(NO_RESTORE)) === state) continue;
      const what = key === "" ? "read" : `the query ${key}`;
      return {
        what: `then ${what} changes the state`,
        why: "Only commands may change the state: copy an array before you sort or splice it",
      };
    }
    try {
      this.#definition?.check(...this.view);
      return null;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return {
        what: `leaves ${this.#describe(state)}`,
        why: `The state machine's check() failed: ${message}`,
        cause: error,
      };
    }
  }

  #describe(state: string): string {
    return this.#first.isKeyed(this.#first.version) ? describeItems(JSON.parse(state)) : state;
  }

  get #reason(): string {
    if (this.#nondeterministicCalls.size === 0) {
      if (this.#first.isKeyed()) return "All state must be in the collections: a variable outside is not replicated";
      return "The state must be plain data, and save() must return all of it";
    }
    const instead = this.#definition === null
      ? "a state machine must be deterministic"
      : "use now, id and random() from the third argument";
    return `The command called ${
      [...this.#nondeterministicCalls.keys()].join(" and ")
    }, which differs between nodes: ${instead}`;
  }
}

/** Shrinks a failing sequence by removing ever smaller chunks of commands (delta debugging). */
function shrink(createMachine: () => StateMachine, commands: readonly string[], found: Diagnosis): Failure {
  let best: Failure = { commands, ...found };
  let tries = 0;
  for (let size = Math.ceil(commands.length / 2); size >= 1;) {
    const before = best.commands.length;
    for (let at = 0; at < best.commands.length && tries < MAX_SHRINK_ATTEMPTS; tries++) {
      const shorter = firstFailure(createMachine, best.commands.toSpliced(at, size));
      if (shorter === null) at += size;
      else best = shorter;
    }
    // Repeat at size 1 until nothing changes, since one removal can enable another.
    if (size > 1) size = Math.ceil(size / 2);
    else if (best.commands.length === before) size = 0;
  }
  return best;
}

function firstFailure(createMachine: () => StateMachine, commands: readonly string[]): Failure | null {
  const pair = new ReplicaPair(createMachine);
  for (const [index, command] of commands.entries()) {
    const found = pair.run(command);
    if (found !== null) return { commands: commands.slice(0, index + 1), ...found };
  }
  return null;
}

/** Formats the failing commands, with the symptom next to the last one. */
export function failureLines({ commands, what, why }: Failure): string[] {
  const words = commands.map((command) => excerpt(formatCommand(command)));
  const last = words.pop()!;
  return [...words.map((text) => `  ${text}`), `  ${last}    ${excerpt(what, 300)}`, `${why}.`];
}

function excerpt(text: string, length = 100): string {
  return text.length <= length ? text : `${text.slice(0, length)}...`;
}
