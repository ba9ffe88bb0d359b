// Runs `paxos sim` once for each fault kind, in one process, because compiling the simulator takes as long as 50
// storms:
//
//   sweeps.ts KIND... -- OPTION...
import { run } from "../../../src/cli/run.ts";
import { flushNotes, systemTerminal } from "../../../src/cli/shared/terminal.ts";

const split = Deno.args.indexOf("--");
if (split < 1) {
  console.error("Usage: deno task fault sweeps KIND... -- [OPTION of paxos sim]...");
  Deno.exit(2);
}
const failed: string[] = [];
for (const kind of Deno.args.slice(0, split)) {
  const args = ["sim", "--faults", kind, ...Deno.args.slice(split + 1)];
  const line = `deno task paxos ${args.join(" ")}`;
  console.log(`$ ${line}`);
  if (await run(args, systemTerminal) !== 0) failed.push(line);
  await flushNotes();
}
for (const line of failed) console.log(`Failed: ${line}`);
Deno.exit(failed.length === 0 ? 0 : 1);
