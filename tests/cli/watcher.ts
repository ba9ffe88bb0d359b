// A program that runs one handler, as `paxos watch` does. Its argument is JSON with the command and the scope.
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { runHandler } from "../../src/cli/watch/handler.ts";

const stop = new AbortController();
Deno.addSignalListener("SIGTERM", () => stop.abort());
const terminal = { note: (line: string) => console.error(line) } as Terminal;
Deno.exit(await runHandler({ env: {}, input: "", signal: stop.signal, terminal, ...JSON.parse(Deno.args[0]!) }));
