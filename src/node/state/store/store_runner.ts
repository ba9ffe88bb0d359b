import { CommandWriter } from "../../machine/replicated/command_writer.ts";
import { headerOf } from "../../machine/replicated/program.ts";
import type { MachineRunner } from "../../machine/replicated/machine_runner.ts";
import { backendOf, isPlain } from "../values.ts";
import { DirectWriter } from "./direct_writer.ts";
import { SubclassWriter } from "./subclass_writer.ts";
import type { StoreLimits, StoreRunner } from "./writer.ts";

/**
 * Returns the runner that the machine needs, which may be the `current` one; `null` if it has no store. Ask before each
 * entry, because a program may replace a method of a running machine.
 */
export function storeRunnerFor(
  state: StoreLimits & { readonly runner: MachineRunner },
  current: StoreRunner | null,
): StoreRunner | null {
  if (current instanceof SubclassWriter) return current;
  const { runner, runner: { machine, program } } = state;
  if (program !== null) {
    const header = headerOf({ name: runner.identity.name, version: runner.version });
    if (current instanceof CommandWriter && current.program === program && current.header === header) return current;
    return new CommandWriter(
      backendOf(machine)!.store,
      state,
      program,
      header,
      (error) => runner.refusalFor(error, state.rules),
    );
  }
  if (isPlain(machine)) return current ?? new DirectWriter(backendOf(machine)!.store, state);
  const backend = backendOf(machine);
  return backend && new SubclassWriter(backend, runner, state);
}
