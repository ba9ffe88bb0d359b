// Reaches the rows of a machine without a cluster, as a deploy, a repair or a single page of a migration does.
import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import type { Key } from "../../src/machine/machine.ts";
import { migrationUpdate } from "../../src/machine/run/maintenance_updates.ts";
import type { Row } from "../../src/store/steps.ts";
import type { AnyMachine } from "./machines.ts";
import type { Update } from "../../src/store/entry.ts";

export function rowsOf(machine: AnyMachine): [key: string, value: string][] {
  return (machine.save() as Row[]).map(([key, value]) => [key, value]);
}

export function keyOf(collection: string, key: Key): string {
  return `_machine/${collection}/${encodeKey(key)}`;
}

/** Gives a machine the rows that another file has written. Unlike `migrate`, it neither converts nor checks them. */
export function takeOver<M extends AnyMachine>(machine: M, from: AnyMachine): M {
  machine.restore(from.save());
  return machine;
}

function apply(machine: AnyMachine, update: Update): void {
  const { applied, result } = machine.apply(update, 1);
  if (!applied) throw new Error(result);
}

export function repair(machine: AnyMachine, key: string, item: unknown): void {
  const value = JSON.stringify([".repair", { key, value: JSON.stringify(item) }]);
  apply(machine, { value, session: [0, "", 0] });
}

export function runPage(machine: AnyMachine, version: number): void {
  apply(machine, migrationUpdate(version));
}
