// Runs `paxos serve` with fault injection. Each line on standard input is a partial `Controls` object in JSON, or
// has a `burst` of calls for the client that `runNode` would return. Each line of output is a node event or a report.
import { run } from "../../src/cli/run.ts";
import { linesOf } from "../../src/cli/shared/child.ts";
import { flushNotes, systemTerminal } from "../../src/cli/shared/terminal.ts";
import { openLocalClient } from "../../src/embed/own_node.ts";
import type { ClusterConfiguration } from "../../src/system/config/configuration.ts";
import { eventFields, logLine } from "../../src/server/http/event_json.ts";
import { platform } from "../../src/system/platform/platform.ts";
import type { NodeLog } from "../../src/server/host/log.ts";
import { Server } from "../../src/server/host/server.ts";
import { delaySave, type Faults, FaultySocket, NO_FAULTS } from "./faulty_socket.ts";
import { type Caller, embeddedCaller } from "./journal_caller.ts";
import { joinUplink } from "./slow_uplinks.ts";

/** Pass this as the `program` option of a `Cluster`. */
export const FAULTY_NODE: string = import.meta.url;

export interface Controls extends Faults {
  /** Whether to also print `applied` for each line of input, and `received OPERATION` for each client request. */
  acknowledges: boolean;
}

/** Prints every event at once. The command's own log is rate-limited, and a kill would lose what it has buffered. */
function completeLog(name: string, original: NodeLog | undefined, controls: Controls): NodeLog {
  return {
    get showsMessages() {
      return controls.acknowledges;
    },
    sent: () => {},
    received: (_from, message) => {
      if ("operation" in message) console.log(`received ${message.operation}`);
    },
    event: (event) => {
      original?.event(event);
      if (event.kind !== "saved") return console.log(logLine(name, event.kind, eventFields(event)));
      delaySave(controls);
    },
  };
}

if (import.meta.main) {
  joinUplink(Deno.args[1]!);
  const controls: Controls = { ...NO_FAULTS, acknowledges: false };
  const listen = platform.listen.bind(platform);
  const start = Server.start;
  // This includes any socket through which the HTTP service asks other nodes.
  platform.listen = (address) => new FaultySocket(listen(address), controls);
  const started = Promise.withResolvers<[Server, ClusterConfiguration]>();
  Server.start = async (options) => {
    const server = await start({ ...options, log: completeLog(options.name, options.log, controls) });
    started.resolve([server, options.configuration]);
    return server;
  };
  let caller: Promise<Caller> | undefined;
  (async () => {
    for await (const line of linesOf(Deno.stdin.readable)) {
      const { burst, ...changes } = JSON.parse(line);
      if (burst !== undefined) {
        caller ??= started.promise.then((node) => openLocalClient(...node)).then(embeddedCaller);
        caller.then((call) => call(burst));
      }
      Object.assign(controls, changes);
      if (controls.acknowledges) console.log("applied");
    }
  })();
  const code = await run([...Deno.args, "--quiet"], { ...systemTerminal, write: () => Promise.resolve(true) });
  await flushNotes();
  Deno.exit(code);
}
