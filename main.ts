#!/usr/bin/env -S deno run --unstable-lazy-dynamic-imports --v8-flags=--max-semi-space-size=4,--heap-growing-percent=25 --unstable-net --allow-net --allow-read --allow-write --allow-env=PAXOS_CONFIG,HOME,XDG_STATE_HOME,LOCALAPPDATA,NO_COLOR --allow-run
import { run } from "./src/cli/run.ts";
import { flushNotes, systemTerminal } from "./src/cli/shared/terminal.ts";

if (import.meta.main) {
  const code = await run(Deno.args, systemTerminal);
  await flushNotes();
  Deno.exit(code);
}
