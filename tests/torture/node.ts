// Runs `paxos serve` with fault injection. Each line on standard input is a partial `Faults` object in JSON; each line
// of output is a node event.
import { run } from "../../src/cli/run.ts";
import { linesOf } from "../../src/cli/shared/lines.ts";
import { flushNotes, systemTerminal } from "../../src/cli/shared/terminal.ts";
import { eventFields, logLine } from "../../src/http/event_json.ts";
import { platform } from "../../src/platform/platform.ts";
import type { NodeLog } from "../../src/server/log.ts";
import { Server } from "../../src/server/server.ts";
import { type Faults, FaultySocket, NO_FAULTS } from "./faulty_socket.ts";

/** Pass this as the `program` option of a `Cluster`. */
export const FAULTY_NODE: string = import.meta.url;

/** Prints every event at once. The command's own log is rate-limited, and a kill would lose what it has buffered. */
function completeLog(name: string, original: NodeLog | undefined, faults: Faults): NodeLog {
  return {
    showsMessages: false,
    sent: () => {},
    received: () => {},
    event: (event) => {
      original?.event(event);
      if (event.kind !== "saved") return console.log(logLine(name, event.kind, eventFields(event)));
      // A slow disk blocks the whole process before the step's messages are sent.
      if (faults.saveMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, faults.saveMs);
    },
  };
}

if (import.meta.main) {
  const faults = { ...NO_FAULTS };
  const [listen, start] = [platform.listen.bind(platform), Server.start];
  // This includes any socket through which the HTTP service asks other nodes.
  platform.listen = (address) => new FaultySocket(listen(address), faults);
  Server.start = (options) => start({ ...options, log: completeLog(options.name, options.log, faults) });
  (async () => {
    for await (const line of linesOf(Deno.stdin.readable)) Object.assign(faults, JSON.parse(line));
  })();
  const code = await run([...Deno.args, "--quiet"], { ...systemTerminal, write: () => Promise.resolve(true) });
  await flushNotes();
  Deno.exit(code);
}
