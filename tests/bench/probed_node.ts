// Runs `paxos` with a probe for event loop pauses. The line "start" on standard input starts a timer that fires every
// millisecond. Any other line stops it, and prints "pauses" and a JSON array: the time between each two calls, and the
// part of it spent in syncs.
import { run } from "../../src/cli/run.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { systemTerminal } from "../../src/cli/shared/terminal.ts";

let syncMs = 0;
const { syncDataSync } = Deno.FsFile.prototype;
Deno.FsFile.prototype.syncDataSync = function () {
  const startMs = performance.now();
  syncDataSync.call(this);
  syncMs += performance.now() - startMs;
};

async function probe(): Promise<void> {
  const pauses: number[][] = [];
  let timer: ReturnType<typeof setInterval> | undefined;
  for await (const line of linesOf(Deno.stdin.readable)) {
    clearInterval(timer);
    if (line !== "start") {
      console.log(`pauses ${JSON.stringify(pauses.splice(0))}`);
      continue;
    }
    let lastMs = performance.now();
    syncMs = 0;
    timer = setInterval(() => {
      pauses.push([-lastMs + (lastMs = performance.now()), syncMs].map((ms) => Math.round(10 * ms) / 10));
      syncMs = 0;
    }, 1);
  }
}

probe();
Deno.exit(await run(Deno.args, systemTerminal));
