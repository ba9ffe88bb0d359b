// For tests that take any machine, or derive one from the options of another.
import type { CommandsOf, MachineDefinition, QueriesOf, Schema } from "../../src/machine/machine.ts";
import type { NodeOptions } from "../../src/node/ports.ts";

export type AnyMachine = ReturnType<NonNullable<NodeOptions["createMachine"]>>;
export type AnyMachineClass = new () => AnyMachine;

/**
 * Returns the options unchanged, with the types that `machine` would infer for them. The type leaves out `recurring`,
 * which would keep a spread from replacing the commands.
 */
export function machineOptions<
  S extends Schema,
  Calls extends CommandsOf<S, Actions>,
  Asks extends QueriesOf<S>,
  Actions = unknown,
>(
  options: MachineDefinition<S, Calls, Asks, Actions>,
): Omit<MachineDefinition<S, Calls, Asks, Actions>, "recurring"> {
  return options;
}

/** Returns the `calls` of a version that has not changed these. */
export function sameCalls(...names: string[]): Record<string, "same"> {
  return Object.fromEntries(names.map((name) => [name, "same"]));
}
