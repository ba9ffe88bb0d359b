import type { Replicable } from "../../machine/program.ts";
import { excerpt } from "../../protocol/describe_messages.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { withStubbedTimers } from "../../server/user_code/stubbed_globals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { formatPlace, userFrame, withPlaceFirst } from "../../server/user_code/user_sources.ts";
import { definitionOf } from "./machine_definition.ts";
import { dryRun, type Failure, failureLines } from "./dry_run.ts";
import { FailedWrites } from "./index_functions.ts";
import { findingLostChanges, lateWriteWarning, type LostChange, lostChangeWarning } from "./lost_changes.ts";
import { MigrationWatch } from "./migrations.ts";
import { tallyLines } from "./tallies.ts";

const VARIES = "gave another result when it ran again on the same state. That is fine for random values, " +
  "but a variable outside the state differs between nodes, and is lost in a restart";
const NO_OLD_DATA = "The build of --from already has that version, or its sample makes no data for a step";
const NO_SAMPLE =
  "note: the state machine has no sample(random, state) to generate commands, so their arguments are guessed";

/** Dry-runs the state machine and prints the result. Returns a failure that makes running storms pointless, if any. */
export function reportDryRun(
  createMachine: () => Replicable,
  path: string,
  terminal: Terminal,
  { json, seed }: { readonly json: boolean; readonly seed?: string | undefined },
  createDeployed?: () => Replicable,
  finishPromises?: () => void,
): Failure | null {
  const lostChanges = new Map<string, LostChange>();
  const late = new Set<string>();
  const onLateWrite = (command: string, origin: Error): void => {
    if (!late.has(command)) terminal.note(escapeForTerminal(lateWriteWarning(command, origin, path)));
    late.add(command);
  };
  const writes = new FailedWrites();
  const migrations = new MigrationWatch(findingLostChanges(createMachine, lostChanges, onLateWrite, writes));
  const { mistake, isGuessed, tallies } = withStubbedTimers(() =>
    dryRun(migrations.createMachine, createDeployed, writes)
  );
  // Endless promises are a bug too, so they must show before the verdict.
  finishPromises?.();
  if (mistake === null && migrations.untried.length > 0) {
    const why = createDeployed ? NO_OLD_DATA : "Name the deployed build with --from OLD.ts";
    terminal.note(`note: migrations not tested: ${migrations.untried.join(", ")}. ${why}`);
  }
  for (const change of lostChanges.values()) terminal.note(escapeForTerminal(lostChangeWarning(change, path)));
  for (const [name, refusal] of writes.refusals) {
    const { what, why } = withPlace({ commands: [], ...refusal }, path);
    terminal.note(escapeForTerminal(`warning: ${name} was refused, because ${excerpt(what, 300)}. ${why}.`));
  }
  for (const [name, { varies }] of tallies) if (varies) terminal.note(escapeForTerminal(`note: ${name} ${VARIES}`));
  if (!definitionOf(createMachine()).hasSample) terminal.note(NO_SAMPLE);
  const lines = mistake === null
    ? []
    : failureLines(withPlace({ cause: migrations.thrown, ...mistake }, path)).map(escapeForTerminal);
  // Real clients may never send a guessed command, so only warn. With --seed, the storm decides the exit code.
  if ((mistake !== null && isGuessed) || seed !== undefined) {
    const where = isGuessed ? "on a guessed command" : "even without a cluster";
    if (mistake !== null) terminal.note([`note: the state machine fails ${where}:`, ...lines].join("\n"));
    return null;
  }
  if (json) {
    if (mistake === null) return null;
    const { what, commands, why } = mistake;
    const violation = { seed: null, kind: "error", message: what, commands, why };
    terminal.print(JSON.stringify({ seeds: 0, events: 0, virtual_ms: 0, wall_ms: 0, violations: [violation] }));
    return mistake;
  }
  if (mistake !== null) {
    terminal.print(`A dry run without a cluster found a bug in the state machine:\n`);
    for (const line of lines) terminal.print(line);
    return mistake;
  }
  terminal.print("A dry run without a cluster found no bugs:");
  for (const line of tallyLines(tallies)) terminal.print(escapeForTerminal(line));
  const untried = [...tallies].filter(([, { chosen, refused }]) => chosen + refused === 0).map(([name]) => name);
  if (untried.length > 0) {
    terminal.note(escapeForTerminal(`note: not tested, because sample never returns it: ${untried.join(", ")}`));
  }
  return null;
}

/** Adds the file and line of the mistake, where they are known. */
function withPlace(failure: Failure, path: string): Failure {
  const { what, why, cause } = failure;
  const place = cause instanceof Error ? userFrame(cause, path) : null;
  return {
    ...failure,
    what: withPlaceFirst(what, path) ?? what,
    why: place === null ? why : `${formatPlace(place, path)}: ${why}`,
  };
}
