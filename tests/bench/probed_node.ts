// Runs `paxos` with a probe for event loop pauses. The line "start" on standard input starts a timer that fires every millisecond.
// Any other line stops it, and prints "pauses" and the times between its calls, as a JSON array.
import { run } from "../../src/cli/run.ts";
import { linesOf } from "../../src/cli/shared/lines.ts";
import { systemTerminal } from "../../src/cli/shared/terminal.ts";

async function probe(): Promise<void> {
  const gapsMs: number[] = [];
  let timer: ReturnType<typeof setInterval> | undefined;
  for await (const line of linesOf(Deno.stdin.readable)) {
    clearInterval(timer);
    if (line === "start") {
      let lastMs = performance.now();
      timer = setInterval(() => gapsMs.push(-lastMs + (lastMs = performance.now())), 1);
    } else console.log(`pauses ${JSON.stringify(gapsMs.splice(0).map((ms) => Math.round(10 * ms) / 10))}`);
  }
}

probe();
Deno.exit(await run(Deno.args, systemTerminal));
