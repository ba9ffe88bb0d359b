// Samples stand for bound clients, because nodes refuse an unbound call that a version has changed.
import { programOf, type Replicable } from "../../machine/program.ts";
import { bind, Call } from "../../machine/run/call.ts";
import { definitionOf, type TestedDefinition } from "./machine_definition.ts";

/** Returns the machine's `sample`, with each call bound to the machine's version. */
export function boundSampleOf(machine: Replicable): TestedDefinition["sample"] {
  const { sample, version } = definitionOf(machine);
  const sinceOf = (name: string) => programOf(machine)!.calls!.unchangedSince("commands", name, version);
  return (...given) => {
    const call = sample(...given);
    return bind(call, { since: Math.max(1, ...new Call("command", call).names.map(sinceOf)), version });
  };
}
