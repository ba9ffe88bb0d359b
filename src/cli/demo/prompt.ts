// The demo on a terminal: type values, kill nodes, start them again.
import type { PaxosClient } from "../../client/client.ts";
import type { LocalCluster } from "../shared/local_cluster.ts";
import { answersOf, askNodes } from "../shared/reports.ts";
import { summaryOf } from "../shared/summary.ts";

export interface Prompt {
  readonly cluster: LocalCluster;
  readonly client: PaxosClient;
  readonly lines: AsyncIterable<string>;
  readonly say: (line: string) => void;
  /** Shows that the next line can be typed. */
  readonly prompt: () => void;
}

const HELP = [
  "hello        set the value to hello; so does any other text",
  "get [NODE]   read the value",
  "crash NODE   kill a node with SIGKILL",
  "wipe NODE    kill it, and delete its state",
  "restart NODE start it again",
  "status       how the nodes are",
  "quit         end the demo",
];

/** How long a started node may take to get its vote, in milliseconds. */
const ADMITTED_MS = 5000;

/** Processes lines until the end, or until one says `quit`. */
export async function runPrompt(demo: Prompt): Promise<void> {
  const { cluster, lines, say, prompt } = demo;
  await cluster.start();
  say(
    `Nodes ${
      cluster.names.join(", ")
    } run. Type a value to set it, then "crash C", another value, "restart C"; or "help".`,
  );
  prompt();
  for await (const line of lines) {
    const [word = "", node = ""] = line.trim().split(/ +/);
    if (word === "quit") return;
    if (word !== "") await obey(demo, line.trim(), word, node.toUpperCase());
    prompt();
  }
}

async function obey({ cluster, client, say }: Prompt, line: string, word: string, node: string): Promise<void> {
  if (["crash", "wipe", "restart"].includes(word) && !cluster.names.includes(node)) {
    return say(`Which node? ${word} ${cluster.names.join(" | ")}`);
  }
  switch (word) {
    case "help":
      return HELP.forEach((text) => say(text));
    case "crash":
    case "wipe":
      await cluster.kill(node);
      if (word === "wipe") cluster.deleteState(node);
      return say(`${node} was killed${word === "wipe" ? ", and its state is gone" : ""}`);
    case "restart":
      await cluster.start(node);
      return say(await whereIs(node, client));
    case "get": {
      const read = await client.get(cluster.names.includes(node) ? { node } : {});
      return say(read.outcome === "value" ? read.value ?? "(no value yet)" : `${read.outcome}: ${read.reason}`);
    }
    case "status":
      return summaryOf(await askNodes(client, { timeoutMs: 1000, reach: true })).forEach((text) => say(text));
    default: {
      const answer = await client.propose(line);
      const isChosen = answer.outcome === "chosen";
      return say(isChosen ? `chosen by instance ${answer.instanceNumber}` : `${answer.outcome}: ${answer.reason}`);
    }
  }
}

/** Waits until a started node has caught up, and says so. */
async function whereIs(node: string, client: PaxosClient): Promise<string> {
  const untilMs = performance.now() + ADMITTED_MS;
  for (;;) {
    const answers = answersOf(await askNodes(client, { timeoutMs: 500, reach: false }));
    const newest = Math.max(...answers.map(({ nodeInstanceNumber }) => nodeInstanceNumber));
    const status = answers.find(({ name }) => name === node);
    if (status?.votes && status.nodeInstanceNumber === newest) {
      return `${node} is back and has caught up: ${JSON.stringify(status.value)}`;
    }
    if (performance.now() > untilMs) return `${node} runs and waits for the others: it has no vote yet`;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
