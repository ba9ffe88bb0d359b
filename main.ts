#!/usr/bin/env -S deno run --unstable-lazy-dynamic-imports --v8-flags=--max-semi-space-size=4,--heap-growing-percent=25 --unstable-net --allow-net --allow-read --allow-write --allow-env=PAXOS_CONFIG,HOME,XDG_STATE_HOME,LOCALAPPDATA,NO_COLOR --allow-run
import { run } from "./src/cli/run.ts";
import { systemTerminal } from "./src/cli/shared/terminal.ts";

// All output has been written already, because nothing is buffered.
if (import.meta.main) Deno.exit(await run(Deno.args, systemTerminal));
