// In a deploy of a file with `calls`, the samples of both files stand for bound clients. So does that of a file with
// `machine()`, whose nodes refuse an unbound call that a version has changed.
import { programOf } from "../../node/machine/replicated/program.ts";
import { bind, Call } from "../../node/state/calls.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";
import { definitionOf, type TestedDefinition } from "./machine_definition.ts";

/** Returns the machine's `sample`, which is bound to its version if it must be, or if `newest` has `calls`. */
export function sampleInDeploy(machine: StateMachine, newest: StateMachine): TestedDefinition["sample"] {
  const { sample, version, isStrict } = definitionOf(machine)!;
  if (!isStrict && !definitionOf(newest)!.hasCalls) return sample;
  const sinceOf = (name: string) => programOf(machine)!.calls?.unchangedSince("commands", name, version) ?? version;
  return (...given) => {
    const call = sample(...given);
    return bind(call, { since: Math.max(1, ...new Call("command", call).names.map(sinceOf)), version });
  };
}
