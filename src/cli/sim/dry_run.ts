// Dry-runs a state machine without a cluster: two replicas apply the same commands and must not diverge.
import { formatCommand } from "../../store/entry_text.ts";
import { Random } from "../../machine/define/random.ts";
import { excerpt } from "../../protocol/describe_messages.ts";
import type { Replicable } from "../../machine/program.ts";
import { actionSamples } from "../../sim/storms/action_samples.ts";
import { LONGEST_PAUSE, PAUSES, WORKERS } from "./steps.ts";
import { boundSampleOf, definitionOf } from "./machine_definition.ts";
import { DeployCheck } from "./deploy_check.ts";
import type { Diagnosis, Failure } from "./diagnosis.ts";
import type { FailedWrites } from "./index_functions.ts";
import { oldDataAdvice } from "./old_data.ts";
import { MIN_ROUND, ReplicaPair, UPGRADE } from "./replica_pair.ts";
import { newTally, type Tally } from "./tallies.ts";
import { resetTimeLimit } from "./time_limit.ts";
import { Call } from "../../machine/run/call.ts";

export type { Failure };

/** Commands per round. Each round starts afresh, since some bugs need an empty state and others a large one. */
const ROUNDS = [...Array<number>(10).fill(MIN_ROUND), 1_800];
/** Maximum number of replays while shrinking a failing command sequence. */
const MAX_SHRINK_ATTEMPTS = 400;
const OLD_CALL_HINT = "A command with @ comes from the deployed build: if it has changed, convert it in calls.";

interface DryRunResult {
  readonly mistake: Failure | null;
  /** Whether the failing commands were guessed, so that real clients might never send them. */
  readonly isGuessed: boolean;
  readonly tallies: ReadonlyMap<string, Tally>;
  /** The state after each round, as JSON, if the run has passed. */
  readonly states?: readonly string[];
}

/** Tests a state machine with commands from its `sample` or, without one, with guessed arguments. */
export function dryRun(
  createMachine: () => Replicable,
  createDeployed?: () => Replicable,
  writes?: FailedWrites,
  rounds: readonly number[] = ROUNDS,
): DryRunResult {
  resetTimeLimit();
  const definition = definitionOf(createMachine());
  const random = new Random(1, 6);
  const tallies = new Map<string, Tally>(Object.keys(definition.commands).map((name) => [name, newTally()]));
  const isGuessed = !definition.hasSample;
  const deployCheck = createDeployed && new DeployCheck(createMachine, createDeployed);
  const createPair = () => new ReplicaPair(createMachine, createDeployed, writes, deployCheck);
  const deployed = createDeployed && definitionOf(createDeployed());
  const oldCall = createDeployed && boundSampleOf(createDeployed());
  const hasActions = actionSamples({ createMachine }).length > 0;
  const interludes = [...PAUSES.keys(), ...hasActions ? WORKERS : []];
  const states: string[] = [];
  const failureOf = (commands: readonly string[], found: Diagnosis, length: number): Failure => {
    const failure = shrink(createPair, commands, found);
    if (failure.migrated === undefined) return failure;
    // The deploy is to blame only if the new build alone passes rounds that are as long.
    const alone = dryRun(createMachine, undefined, undefined, rounds.filter((n) => n <= length));
    return alone.states ? { ...failure, why: oldDataAdvice(failure, alone.states, definition, deployed!) } : failure;
  };
  for (const [round, length] of rounds.entries()) {
    const pair = createPair();
    const commands: string[] = [];
    /** The old build cannot read migrated data, so its callers go on with the last state that they saw. */
    let oldView: object | undefined;
    while ((pair.count < length && !pair.isLarge) || pair.isOld) {
      // In every other round, the old timers meet the old items before new commands have replaced them.
      const waits = commands.at(-1) === UPGRADE && round % 2 === 1;
      if (waits || random.chance(0.3)) {
        commands.push(waits ? LONGEST_PAUSE : random.pick(interludes));
        const mistake = pair.run(commands.at(-1)!, tallies);
        if (mistake !== null) return { mistake: failureOf(commands, mistake, length), isGuessed, tallies };
      }
      // The first round upgrades the empty state.
      const upgrades = pair.isOld && (round === 0 || pair.hasDataFor(length));
      const source = pair.isOld ? deployed! : definition;
      if (upgrades) oldView = pair.view;
      const late = oldView && !upgrades && random.chance(0.3) ? oldCall!(() => random.unit(), oldView) : null;
      const command = upgrades ? UPGRADE : late ?? source.sample(() => random.unit(), pair.view);
      commands.push(command);
      const mistake = pair.run(command, tallies);
      if (mistake === null) continue;
      const shrunk = failureOf(commands, mistake, length);
      return { mistake: shrunk, isGuessed: isGuessed && !shrunk.failsForAnyArgument, tallies };
    }
    states.push(pair.state);
  }
  return { mistake: null, isGuessed: false, tallies, states };
}

/** Shrinks a failing sequence by removing ever smaller chunks of commands (delta debugging). */
function shrink(createPair: () => ReplicaPair, commands: readonly string[], found: Diagnosis): Failure {
  let best: Failure = { commands, ...found };
  let tries = 0;
  for (let size = Math.ceil(commands.length / 2); size >= 1;) {
    const before = best.commands.length;
    for (let at = 0; at < best.commands.length && tries < MAX_SHRINK_ATTEMPTS; tries++) {
      const shorter = firstFailure(createPair, best.commands.toSpliced(at, size));
      if (shorter === null) at += size;
      else best = shorter;
    }
    // Repeat at size 1 until nothing changes, since one removal can enable another.
    if (size > 1) size = Math.ceil(size / 2);
    else if (best.commands.length === before) size = 0;
  }
  return best;
}

function firstFailure(createPair: () => ReplicaPair, commands: readonly string[]): Failure | null {
  const pair = createPair();
  for (const [index, command] of commands.entries()) {
    const found = pair.run(command);
    if (found !== null) return { commands: commands.slice(0, index + 1), ...found };
  }
  return null;
}

/** Formats the failing commands, with the symptom next to the last one. */
export function failureLines({ commands, what, why }: Failure): string[] {
  const words = commands.map((command) => excerpt(formatCommand(command), 100));
  const last = words.pop()!;
  const hint = commands.some((command) => new Call("command", command).binding !== null) ? [OLD_CALL_HINT] : [];
  return [...words.map((text) => `  ${text}`), `  ${last}    ${excerpt(what, 300)}`, `${why}.`, ...hint];
}
