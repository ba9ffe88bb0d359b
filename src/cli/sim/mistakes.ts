// Looks for common mistakes in a `--node` file. They are only warnings, because each may be harmless or deliberate.
import type { Effect } from "../../node/ports.ts";
import { runStorm } from "../../sim/storms/storm.ts";
import type { Genes, Subject } from "../../sim/storms/subject.ts";
import type { NodeClass } from "../../sim/world/host.ts";
import { withStubbedTimers, withWatchedGlobals } from "../../server/user_code/stubbed_globals.ts";
import { blameUserFile, realTimeHint } from "../../server/user_code/user_file.ts";
import { formatPlace, userFrame, withPlaceFirst } from "../../server/user_code/user_sources.ts";
import { nextTurn } from "./job.ts";

/** Maximum number of stacks to take for each global function. A node may read the clock in every step. */
const MAX_STACKS = 200;

/**
 * Calls `run`, and turns an error of the user's code into a plain one. That includes an `async` method's error, which
 * nobody awaits: it aborts the signal.
 */
export async function blamingUserFile<T>(path: string, run: (failed: AbortSignal) => Promise<T>): Promise<T> {
  const failure = new AbortController();
  const onRejection = (event: PromiseRejectionEvent) => {
    event.preventDefault();
    failure.abort(event.reason);
  };
  addEventListener("unhandledrejection", onRejection);
  try {
    const result = await run(failure.signal).finally(nextTurn);
    failure.signal.throwIfAborted();
    return result;
  } catch (error) {
    throw blameUserFile(error, path);
  } finally {
    removeEventListener("unhandledrejection", onRejection);
  }
}

/** Repeats a storm, and returns the lines that used real time, real randomness or an invalid delay in it. */
export function runWarnings(genes: Genes, subject: Subject, path: string): string[] {
  const warnings = new Set<string>();
  const counts = new Map<string, number>();
  const isMachine = subject.createMachine !== undefined;
  const onUse = (what: string) => {
    const count = counts.get(what) ?? 0;
    counts.set(what, count + 1);
    const place = count < MAX_STACKS ? userFrame(new Error(), path) : null;
    if (place === null) return;
    warnings.add(`${formatPlace(place, path)}: ${isMachine ? machineHint(what) : realTimeHint(what)}`);
  };
  if (isMachine) {
    // For a machine, watch only the timers. A command runs only on the proposer, so it may use any clock or random
    // source.
    withStubbedTimers(() => runStorm(genes, subject), onUse);
    return [...warnings];
  }
  const nodeClass = reportingTrouble(subject.nodeClass!, (text) => {
    const warning = withPlaceFirst(text, path);
    if (warning !== null) warnings.add(warning);
  });
  withStubbedTimers(() => withWatchedGlobals(onUse, () => runStorm(genes, { ...subject, nodeClass })), onUse);
  return [...warnings];
}

function machineHint(timer: string): string {
  return `${timer} runs outside any command, so what it changes is not replicated. Use timers from the third ` +
    "parameter of a command, or store a deadline in the state and compare it with the time in a later command.";
}

function reportingTrouble(Base: NodeClass, report: (text: string) => void): NodeClass {
  return class extends Base {
    override takeEffects(): Effect[] {
      const effects = super.takeEffects();
      for (const effect of effects) if (effect.kind === "trouble") report(effect.text);
      return effects;
    }
  };
}
