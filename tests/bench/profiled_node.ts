// Runs `paxos`, with a CPU profiler that SIGUSR2 starts and stops. See profile.ts.
import { Session } from "node:inspector";
import { run } from "../../src/cli/run.ts";
import { systemTerminal } from "../../src/cli/shared/terminal.ts";
import { profilePath } from "./profile.ts";

const session = new Session();
session.connect();
session.post("Profiler.enable");
let isRunning = false;

function report(profile: object): void {
  const path = profilePath(Deno.pid);
  Deno.writeTextFileSync(`${path}.tmp`, JSON.stringify(profile));
  Deno.renameSync(`${path}.tmp`, path);
}

Deno.addSignalListener("SIGUSR2", () => {
  isRunning = !isRunning;
  if (isRunning) session.post("Profiler.start", () => report({ nodes: [] }));
  else session.post("Profiler.stop", (_, { profile }) => report(profile));
});
Deno.exit(await run(Deno.args, systemTerminal));
