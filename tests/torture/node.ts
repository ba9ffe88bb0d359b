// Runs a node like `paxos serve`, with fault injection. Each line on standard input is a partial `Faults` object in
// JSON; each line of output is a node event.
import { linesOf } from "../../src/cli/shared/lines.ts";
import { loadConfiguration } from "../../src/config/configuration.ts";
import { openSocket } from "../../src/net/datagram_socket.ts";
import { ReportedError } from "../../src/platform/errors.ts";
import { eventFields, logLine } from "../../src/http/event_json.ts";
import { loadComposition } from "../../src/cli/shared/node_file.ts";
import { Server } from "../../src/server/server.ts";
import { FaultySocket, NO_FAULTS } from "./faulty_socket.ts";

/** Pass this as the `program` option of a `Cluster`. */
export const FAULTY_NODE: string = import.meta.url;

function option(name: string): string | undefined {
  const at = Deno.args.indexOf(`--${name}`);
  return at < 0 ? undefined : Deno.args[at + 1];
}

async function serve(name: string): Promise<number> {
  const configuration = loadConfiguration({ configFile: option("config") });
  const faults = { ...NO_FAULTS };
  const server = await Server.start({
    ...{ name, configuration, stateDir: configuration.stateDir ?? ".", join: Deno.args.includes("--join") },
    composition: await loadComposition(option("node"), Deno.args.includes("--master")),
    listen: (address) => new FaultySocket(openSocket(address), faults),
    log: {
      showsMessages: false,
      sent: () => {},
      received: () => {},
      event: (event) => {
        if (event.kind !== "saved") return console.log(logLine(name, event.kind, eventFields(event)));
        // A slow disk blocks the whole process before the step's messages are sent.
        if (faults.saveMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, faults.saveMs);
      },
    },
  });
  (async () => {
    for await (const line of linesOf(Deno.stdin.readable)) Object.assign(faults, JSON.parse(line));
  })();
  Deno.addSignalListener("SIGTERM", () => server.stop());
  const error = await server.finished;
  if (error === null) return 0;
  console.error(error.message);
  return error instanceof ReportedError ? error.exitCode : 70;
}

if (import.meta.main) {
  try {
    Deno.exit(await serve(Deno.args[1]!));
  } catch (error) {
    console.error(error instanceof ReportedError ? error.message : error);
    Deno.exit(error instanceof ReportedError ? error.exitCode : 70);
  }
}
