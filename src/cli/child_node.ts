import { type Command, command } from "./shared/command.ts";
import { serve } from "./serve/serve.ts";

/** `paxos child-node`: a node that exits with its parent process. */
export const childNode: Command = command({
  name: "child-node",
  summary: "run `paxos serve` until standard input ends",
  parameters: ["-- ARGUMENTS..."],
}, (given, terminal) => {
  terminal.readInput(0).then(() => Deno.exit());
  // Hide the PAXOS_ variables, which describe the user's own cluster and not this temporary one.
  const env = (name: string) => name.startsWith("PAXOS_") ? undefined : terminal.env(name);
  // The parent shows this output to the user, so use the interactive log format.
  return serve.run(given.ARGUMENTS, { ...terminal, env, isInteractive: true, hasTemporaryState: true });
});
