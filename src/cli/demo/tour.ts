// The non-interactive demo. Each step reports its actual result, and a failed step aborts the tour.
import { awaitBootstrap, awaitStatus, formatLine, isMessage, type Line, roundOf } from "./consoles.ts";
import type { Prompt } from "./prompt.ts";

const STEP_TIMEOUT_MS = 20_000;
/** The pause in the nodes' output that ends a step. A node reports changes of the cluster up to 250 ms late. */
const STEP_PAUSE_MS = 350;

export class TourError extends Error {}

type Tour = Pick<Prompt, "cluster" | "client" | "consoles" | "print">;

export async function runTour(tour: Tour): Promise<void> {
  try {
    await runSteps(tour);
  } catch (error) {
    // Print the nodes' last lines, which may explain the failure.
    printNews(tour);
    throw error;
  }
}

function printNews({ consoles, print }: Tour): void {
  for (const line of consoles.take()) if (isNews(line)) print(formatLine(line));
}

function isNews(line: Line): boolean {
  return !isMessage(line) && !line.text.startsWith("waits ");
}

async function runSteps(tour: Tour): Promise<void> {
  const { cluster, client, consoles, print } = tour;
  const { names } = cluster;
  const first = names[0]!;
  const second = names[1]!;
  const last = names.at(-1)!;
  /** Ends a step: waits for the lines that it caused, and prints them node by node. */
  const printLines = async (showsRound = false) => {
    await consoles.settle(STEP_PAUSE_MS);
    const lines = consoles.take();
    const round = showsRound ? roundOf(lines) : [];
    const shown = lines.filter((line) => isNews(line) || round.includes(line));
    for (const name of names) for (const line of shown) if (line.node === name) print(formatLine(line));
  };
  const start = async (...nodes: readonly string[]) => {
    await cluster.start(...nodes);
    if (!await consoles.ready(nodes, STEP_TIMEOUT_MS)) {
      throw new TourError(`${nodes.join(", ")} did not become ready within ${STEP_TIMEOUT_MS / 1000} s`);
    }
  };
  const kill = async (node: string) => {
    await cluster.kill(node);
    printNews(tour);
  };
  const propose = async (node: string, value: string, showsRound = false) => {
    const startMs = performance.now();
    const answer = await client.propose(value, { node, timeoutMs: STEP_TIMEOUT_MS });
    if (answer.outcome !== "chosen") {
      throw new TourError(`${JSON.stringify(value)} is ${answer.outcome}: ${answer.reason}`);
    }
    const tookMs = (performance.now() - startMs).toFixed(1);
    if (!await consoles.learned([...cluster.pids.keys()], answer.instanceNumber, STEP_TIMEOUT_MS)) {
      throw new TourError(`not all nodes learned ${JSON.stringify(value)} within ${STEP_TIMEOUT_MS / 1000} s`);
    }
    await printLines(showsRound);
    print(`   The client has its answer after ${tookMs} ms: chosen by instance ${answer.instanceNumber}.`);
  };

  print(`1. ${names.length} nodes start, each in a process of its own, with its state in ${cluster.directory}.`);
  await start(...names);
  const next = await awaitBootstrap(client, names, STEP_TIMEOUT_MS);
  if (next === null) throw new TourError(`not all nodes were admitted within ${STEP_TIMEOUT_MS / 1000} s`);
  await printLines();
  print(
    `2. A client asks ${first} to set the value "hello". "-> B" is a message to B, and "@${next}" is instance ${next}.`,
  );
  await propose(first, "hello", true);

  print(`3. ${last} is killed, and its state is deleted, as if its disk had failed. The others go on.`);
  await kill(last);
  cluster.deleteState(last);
  await propose(second, "world");

  print(`4. ${last} starts again, with nothing. The others admit it, and it catches up.`);
  await start(last);
  if (!await awaitStatus(client, [last], STEP_TIMEOUT_MS, ([status]) => !!status?.votes && status.value === "world")) {
    throw new TourError(`${last} was not admitted within ${STEP_TIMEOUT_MS / 1000} s`);
  }
  await printLines();

  const statuses = await Promise.all(names.map((name) => client.status(name, { timeoutMs: STEP_TIMEOUT_MS })));
  const victim = statuses.find((status) => status?.master != null)?.master ?? first;
  const survivor = names.find((name) => name !== victim && name !== last)!;
  const role = victim === first ? "" : ", the master";
  print(`5. Now ${victim} is killed${role}. ${last} has a vote again, so the others still decide.`);
  await kill(victim);
  await propose(survivor, "again");

  print(`6. ${victim} comes back. Any node can be asked for the value, and none returns a stale one.`);
  await start(victim);
  const read = await client.get({ node: victim, timeoutMs: STEP_TIMEOUT_MS });
  if (read.outcome !== "value" || read.value !== "again") {
    throw new TourError(`${victim} was asked for the value and answered ${JSON.stringify(read)}`);
  }
  await printLines();
  print(`   ${victim} answers: ${JSON.stringify(read.value)}.`);
  print(`Done: ${names.length} nodes, one chain, one value. Run the demo in a terminal to try this interactively.`);
}
