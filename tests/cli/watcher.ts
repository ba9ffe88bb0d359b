// A program that runs handlers one after another, as `paxos watch` does. Each argument is JSON with a command and a
// scope. It notes each exit code, and exits with the last.
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { runHandler } from "../../src/cli/watch/handler.ts";

const stop = new AbortController();
Deno.addSignalListener("SIGTERM", () => stop.abort());
const terminal = { note: (line: string) => console.error(line) } as Terminal;
for (const options of Deno.args) {
  Deno.exitCode = await runHandler({ env: {}, input: "", signal: stop.signal, terminal, ...JSON.parse(options) });
  terminal.note(`[exit ${Deno.exitCode}]`);
}
Deno.exit();
