import { PaxosClient } from "../../client/client.ts";
import { integerInRange } from "../shared/arguments.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { openBrowser, serveLab } from "../lab/serving.ts";
import { Consoles } from "./consoles.ts";
import { runPrompt } from "./prompt.ts";
import { runTour, TourError } from "./tour.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { linesOf } from "../shared/child.ts";
import { LocalCluster } from "../shared/local_cluster.ts";
import { onStopSignal } from "../shared/signals.ts";

/** A short lease, so that the next master is elected quickly. */
const LEASE_WINDOW_MS = 1000;

export const demo: Command = command({
  name: "demo",
  summary: "run a cluster in this terminal: set values, kill and restart nodes",
  options: {
    "nodes N": "number of nodes, 3 to 7 (default: 3)",
    master: "elect one node as master, with a lease of one second",
    lab: "also show the nodes and their messages on a page in your browser",
  },
  help: [
    'Type a value to set it and see the messages, "crash C" to kill a node, "restart C" to start it again, "help" or "exit". If standard input is not a terminal, you ' +
    "see a guided tour of a few seconds.",
    "The nodes are real processes on free local ports. Their state is deleted on exit.",
  ],
  examples: {
    "paxos demo": "three nodes, and a prompt",
    "paxos demo --lab": "also watch the nodes in a browser",
    "paxos demo --nodes 5 < /dev/null": "the guided tour, with five nodes",
  },
}, async (given, terminal) => {
  const count = given.nodes === undefined ? 3 : integerInRange("--nodes", given.nodes, 3, 7);
  const isTour = !Deno.stdin.isTerminal();
  const print = (line: string) => void terminal.print(escapeForTerminal(line));
  const consoles = new Consoles();
  await using cluster = new LocalCluster({
    count,
    http: given.lab,
    ...(given.master && { serveArgs: ["--master"], settings: { leaseWindowMs: LEASE_WINDOW_MS } }),
    printed: consoles.add,
  });
  const removeListeners = onStopSignal(() => void cluster[Symbol.asyncDispose]().finally(() => Deno.exit(EXIT.done)));
  using client = await PaxosClient.open(cluster);
  const page = given.lab
    ? await serveLab(0, Object.values(cluster.nodes).map(({ port }) => `http://127.0.0.1:${port}`))
    : null;
  try {
    if (page !== null) {
      print(`Watch the nodes at ${page.url}#live`);
      if (!isTour) openBrowser(`${page.url}#live`);
    }
    if (isTour) await runTour({ cluster, client, consoles, print });
    else {
      const prompt = () => void terminal.print("> ", "");
      await runPrompt({ cluster, client, consoles, lines: linesOf(Deno.stdin.readable), print, prompt });
    }
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof TourError)) throw error;
    terminal.note(escapeForTerminal(`The demo failed: ${error.message}`));
    return EXIT.no;
  } finally {
    removeListeners();
    await page?.close();
  }
});
