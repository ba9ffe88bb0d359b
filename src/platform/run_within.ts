// Interrupts synchronous code, for the time limit of a state machine's calls.
import process from "node:process";
import vm from "node:vm";
import type { NodeOptions } from "../node/ports.ts";

/** A process that has had less of a processor than this was paused, or has slept. A loop on a crowded host gets more. */
const PAUSED_SHARE = 0.05;

const globals: { run?: (() => void) | undefined } = {};
const [context, script] = [vm.createContext(globals), new vm.Script("run()")];

/** `paxos sim` replaces the global clock while a machine runs. */
const now = performance.now.bind(performance);

export const runWithin: NonNullable<NodeOptions["runWithin"]> = (limitMs, run) => {
  const [startMs, before] = [now(), process.cpuUsage()];
  const elapsedMs = (): number => now() - startMs;
  let hasEnded = false;
  globals.run = () => {
    run(elapsedMs);
    hasEnded = true;
  };
  try {
    script.runInContext(context, { timeout: Math.ceil(limitMs) });
  } catch (error) {
    if (Object(error).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
  } finally {
    globals.run = undefined;
  }
  if (hasEnded) return elapsedMs();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000 < PAUSED_SHARE * limitMs ? null : Infinity;
};
