import { fromJson } from "../../node/state/json.ts";
import { MACHINE_PREFIX, programOf } from "../../node/state/keyed/program.ts";
import { MachineRunner } from "../../node/state/machine_runner.ts";
import type { Row } from "../../node/state/store/steps.ts";
import { Values } from "../../node/state/values.ts";
import type { Subject } from "./subject.ts";

/** The header, and the rows of indexes and migrations. */
const BOOKKEEPING = new RegExp(`^${MACHINE_PREFIX}($|\\.(layout$|index/|indexed/|converted/))`);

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
    const { program } = runner;
    if (program === null) return [fromJson(JSON.stringify(saved)), version];
    return [program.inspect(saved as Row[]), program.build?.version ?? version];
  };
}

export function describeItems(rows: readonly Row[]): string {
  const items = rows.filter(([key]) => !BOOKKEEPING.test(key));
  return items.map(([key, value]) => `${key.replace(MACHINE_PREFIX, "")} = ${value}`).join(", ") || "no items";
}
