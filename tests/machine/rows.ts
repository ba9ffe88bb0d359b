// Reaches the rows of a machine without a cluster, as a deploy, a repair or a single page of a migration does.
import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import type { Key } from "../../src/machine/machine.ts";
import { migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import type { Row } from "../../src/store/steps.ts";
import type { AnyMachine } from "./machines.ts";
import { standaloneOf } from "../../src/machine/define/standalone.ts";
import type { SingleCall } from "../../src/store/operations.ts";

export function rowsOf(machine: AnyMachine): [key: string, value: string][] {
  return (machine.save() as Row[]).map(([key, value]) => [key, value]);
}

export function keyOf(collection: string, key: Key): string {
  return `_machine/${collection}/${encodeKey(key)}`;
}

/** Gives a machine the rows that another build has written. Unlike `migrate`, it neither converts nor checks them. */
export function takeOver<M extends AnyMachine>(machine: M, from: AnyMachine): M {
  machine.restore(from.save());
  return machine;
}

function apply(machine: AnyMachine, call: SingleCall): void {
  const { applied, result } = standaloneOf(machine).run(call, 1);
  if (!applied) throw new Error(result);
}

export function repair(machine: AnyMachine, key: string, item: unknown): void {
  const expect = new Map(rowsOf(machine)).get(key) ?? null;
  const value = JSON.stringify([".repair", { key, value: JSON.stringify(item), expect }]);
  apply(machine, { kind: "command", text: value, session: [0, "", 0] });
}

export function runPage(machine: AnyMachine, version: number): void {
  apply(machine, migrationCall(version));
}
