#!/usr/bin/env -S deno run --no-prompt --unstable-lazy-dynamic-imports --v8-flags=--max-semi-space-size=8,--heap-growing-percent=25 --unstable-net -NRW -S=statfs,systemMemoryInfo -E=PAXOS_*,HOME,XDG_STATE_HOME,LOCALAPPDATA,NO_COLOR,NODE_ENV --allow-run
// The short flags keep the line above within the 255 characters that Linux reads.
import { main } from "./src/cli/run.ts";

if (import.meta.main) await main();
