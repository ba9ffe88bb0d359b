import type { StateMachine } from "../../node/state/state_machine.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { definitionOf } from "./own_machine.ts";
import { type Mistake, mistakeLines, rehearse, tallyLines } from "./rehearsal.ts";

const NO_SAMPLE =
  "note: the machine has no sample(random, state), which returns a command, so its commands are guesses";

/** Tries the machine without a cluster, and reports it. Returns the mistake that makes the storms useless; `null` if there is none. */
export function rehearseFirst(createMachine: () => StateMachine, terminal: Terminal, json: boolean): Mistake | null {
  const { mistake, isOdd, tallies } = rehearse(createMachine);
  const definition = definitionOf(createMachine());
  if (definition?.makesCommands === false) terminal.note(NO_SAMPLE);
  const lines = mistake === null ? [] : mistakeLines(mistake).map(escapeForTerminal);
  // Clients of a cluster may never send an odd text, so this is only a hint.
  if (mistake !== null && isOdd) {
    terminal.note(["note: an odd command shows a weakness of the machine:", ...lines].join("\n"));
    return null;
  }
  if (json) {
    if (mistake === null) return null;
    const violation = {
      seed: null,
      kind: "error",
      message: mistake.what,
      commands: mistake.commands,
      why: mistake.why,
    };
    terminal.print(JSON.stringify({ seeds: 0, events: 0, virtual_ms: 0, wall_ms: 0, violations: [violation] }));
    return mistake;
  }
  if (mistake !== null) {
    terminal.print(`The rehearsal, without a cluster, has found a mistake in the machine:\n`);
    for (const line of lines) terminal.print(line);
    return mistake;
  }
  if (definition === null) return null;
  terminal.print("The rehearsal, without a cluster, has found no mistake:");
  for (const line of tallyLines(tallies)) terminal.print(line);
  const untried = [...tallies].filter(([, { chosen, refused }]) => chosen + refused === 0).map(([name]) => name);
  if (untried.length > 0) {
    terminal.note(escapeForTerminal(`note: not tested, because sample never returns it: ${untried.join(", ")}`));
  }
  return null;
}
