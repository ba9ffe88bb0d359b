import { fromJson } from "../../node/state/json.ts";
import { MACHINE_PREFIX, programOf } from "../../node/state/keyed/program.ts";
import { MachineRunner } from "../../node/state/machine_runner.ts";
import type { Row } from "../../node/state/store/steps.ts";
import { Values } from "../../node/state/values.ts";
import type { Subject } from "./subject.ts";

/** Returns whether the newest version of the subject's state machine keeps its state in the store. */
export function isKeyed({ createMachine }: Subject): boolean {
  return programOf(createMachine?.() ?? null) !== null;
}

/** Turns a saved state into the arguments of `sample` and `check`. The default is the state of a new cluster. */
export type MachineView = (saved?: unknown, version?: number) => readonly [state: unknown, version: number];

export function machineView({ createMachine }: Subject): MachineView {
  const runner = new MachineRunner(createMachine?.() ?? new Values());
  const initial = runner.machine.save();
  return (saved = initial, version = runner.identity.oldest) => {
    runner.select(version);
    return [runner.program?.inspect(saved as Row[]) ?? fromJson(JSON.stringify(saved)), version];
  };
}

export function describeItems(rows: readonly Row[]): string {
  const items = rows.filter(([key]) => key !== MACHINE_PREFIX);
  return items.map(([key, value]) => `${key.replace(MACHINE_PREFIX, "")} = ${value}`).join(", ") || "no items";
}
