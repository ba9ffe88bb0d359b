// The interactive demo: set values, kill nodes and restart them.
import type { PaxosClient } from "../../client/client.ts";
import type { LocalCluster } from "../shared/local_cluster.ts";
import { answersOf, askNodes } from "../shared/reports.ts";
import { summaryOf } from "../shared/summary.ts";

export interface Prompt {
  readonly cluster: LocalCluster;
  readonly client: PaxosClient;
  readonly lines: AsyncIterable<string>;
  readonly print: (line: string) => void;
  /** Prints the input prompt. */
  readonly prompt: () => void;
}

const HELP = [
  "hello        set the value to hello; so does any other text",
  "get [NODE]   read the value",
  "crash NODE   kill a node with SIGKILL",
  "wipe NODE    kill it, and delete its state",
  "restart NODE start it again",
  "status       show the cluster status",
  "quit         end the demo",
];

/** How long to wait for a restarted node to become a voter. */
const ADMISSION_TIMEOUT_MS = 5000;

/** Executes commands until `quit` or the end of input. */
export async function runPrompt(demo: Prompt): Promise<void> {
  const { cluster, lines, print, prompt } = demo;
  await cluster.start();
  print(
    `Nodes ${
      cluster.names.join(", ")
    } are running. Type a value to set it, then "crash C", another value, "restart C"; or "help".`,
  );
  prompt();
  for await (const line of lines) {
    const [word = "", node = ""] = line.trim().split(/ +/);
    if (word === "quit") return;
    if (word !== "") await execute(demo, line.trim(), word, node.toUpperCase());
    prompt();
  }
}

async function execute({ cluster, client, print }: Prompt, line: string, word: string, node: string): Promise<void> {
  if (["crash", "wipe", "restart"].includes(word) && !cluster.names.includes(node)) {
    return print(`Which node? ${word} ${cluster.names.join(" | ")}`);
  }
  switch (word) {
    case "help":
      return HELP.forEach((text) => print(text));
    case "crash":
    case "wipe":
      await cluster.kill(node);
      if (word === "wipe") cluster.deleteState(node);
      return print(`${node} was killed${word === "wipe" ? ", and its state is gone" : ""}`);
    case "restart":
      await cluster.start(node);
      return print(await awaitCatchUp(node, client));
    case "get": {
      const read = await client.get(cluster.names.includes(node) ? { node } : {});
      return print(read.outcome === "value" ? read.value ?? "(no value yet)" : `${read.outcome}: ${read.reason}`);
    }
    case "status":
      return summaryOf(await askNodes(client, { timeoutMs: 1000, reach: true })).forEach((text) => print(text));
    default: {
      const answer = await client.propose(line);
      const isChosen = answer.outcome === "chosen";
      return print(isChosen ? `chosen by instance ${answer.instanceNumber}` : `${answer.outcome}: ${answer.reason}`);
    }
  }
}

/** Waits for a restarted node to catch up, and describes its state. */
async function awaitCatchUp(node: string, client: PaxosClient): Promise<string> {
  const untilMs = performance.now() + ADMISSION_TIMEOUT_MS;
  for (;;) {
    const answers = answersOf(await askNodes(client, { timeoutMs: 500, reach: false }));
    const newest = Math.max(...answers.map(({ nodeInstanceNumber }) => nodeInstanceNumber));
    const status = answers.find(({ name }) => name === node);
    if (status?.votes && status.nodeInstanceNumber === newest) {
      return `${node} is back and has caught up: ${JSON.stringify(status.value)}`;
    }
    if (performance.now() > untilMs) return `${node} is running, but is still waiting to be admitted`;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
