// The interactive demo: set values, kill nodes and restart them.
import type { PaxosClient } from "../../client/client.ts";
import { describeText } from "../../store/entry_text.ts";
import { explainInstance } from "../explain/explain.ts";
import type { LocalCluster } from "../shared/local_cluster.ts";
import { askNodes } from "../../client/diagnosis/reports.ts";
import { summaryOf } from "../../client/diagnosis/summary.ts";
import { awaitBootstrap, awaitStatus, type Consoles, formatLine, newestInstance, roundOf } from "./consoles.ts";
import { HELP, type Input, parseInput } from "./input.ts";

export interface Prompt {
  readonly cluster: LocalCluster;
  readonly client: PaxosClient;
  /** Receives what the cluster's nodes print. */
  readonly consoles: Consoles;
  readonly lines: AsyncIterable<string>;
  readonly print: (line: string) => void;
  readonly prompt: () => void;
}

/** How long to wait for a node that has started to become a voter. */
const ADMISSION_TIMEOUT_MS = 5000;
/** The pause in the nodes' output that ends a round. */
const ROUND_PAUSE_MS = 80;

/** Executes commands until `quit` or the end of input. */
export async function runPrompt(demo: Prompt): Promise<void> {
  const { cluster, client, lines, print, prompt } = demo;
  await cluster.start();
  await awaitBootstrap(client, cluster.names, ADMISSION_TIMEOUT_MS);
  const names = cluster.names.join(", ");
  print(`Nodes ${names} are running. Type a value to set it, then "crash C", another value, "restart C"; or "help".`);
  prompt();
  for await (const line of lines) {
    if (line.trim() !== "") {
      const input = parseInput(line.trim(), cluster.names);
      if (input.command === "quit") return;
      for (const text of await execute(demo, input)) print(text);
    }
    prompt();
  }
}

/** Returns the lines to print. */
async function execute({ cluster, client, consoles }: Prompt, input: Input): Promise<readonly string[]> {
  consoles.take();
  const afterRound = async (answer: string) => {
    await consoles.settle(ROUND_PAUSE_MS);
    return [...roundOf(consoles.take()).map(formatLine), answer];
  };
  switch (input.command) {
    case "hint":
      return [input.text];
    case "crash":
      if (!cluster.pids.has(input.node)) return [`${input.node} is not running`];
      await cluster.kill(input.node);
      return [`${input.node} was killed`];
    case "wipe":
      await cluster.kill(input.node);
      cluster.deleteState(input.node);
      return [`${input.node} was killed, and its state is gone`];
    case "restart":
      if (cluster.pids.has(input.node)) {
        return [`${input.node} is running; to stop it first, type: crash ${input.node}`];
      }
      await cluster.start(input.node);
      return awaitCatchUp(input.node, cluster.names, client);
    case "get": {
      const read = await client.get(input.node === undefined ? {} : { node: input.node });
      if (read.outcome !== "value") return afterRound(`${read.outcome}: ${read.reason}`);
      return afterRound(read.value === null ? "(no value yet)" : describeText(read.value));
    }
    case "set": {
      const answer = await client.propose(input.value);
      if (answer.outcome === "chosen") return afterRound(`chosen by instance ${answer.instanceNumber}`);
      return afterRound(`${answer.outcome.replace("_", " ")}: ${answer.reason}`);
    }
    case "explain":
      return explainInstance(client, input.instanceNumber);
    case "status":
      return summarize(client);
    default:
      return HELP;
  }
}

/** Waits for a restarted node to catch up, and describes its state. */
async function awaitCatchUp(node: string, names: readonly string[], client: PaxosClient): Promise<string[]> {
  const at = names.indexOf(node);
  const statuses = await awaitStatus(client, names, ADMISSION_TIMEOUT_MS, (all) => {
    return !!all[at]?.votes && all[at].nodeInstanceNumber === newestInstance(all);
  });
  // If all nodes have crashed, their status may lack the last value until a read completes its instance.
  const read = statuses === null ? null : await client.get({ node });
  if (read?.outcome === "value") return [`${node} is back and has caught up: ${JSON.stringify(read.value)}`];
  return [`${node} is running, but has not rejoined the cluster`, ...await summarize(client)];
}

async function summarize(client: PaxosClient): Promise<string[]> {
  return summaryOf(await askNodes(client, { timeoutMs: 1000, reach: true }));
}
