// The non-interactive demo. Each step reports its actual result, and a failed step aborts the tour.
import type { PaxosClient, StatusResult } from "../../client/client.ts";
import type { LocalCluster } from "../shared/local_cluster.ts";
import type { Prompt } from "./prompt.ts";

const STEP_TIMEOUT_MS = 20_000;
const POLL_MS = 50;

export class TourError extends Error {}

export async function runTour(cluster: LocalCluster, client: PaxosClient, print: Prompt["print"]): Promise<void> {
  const { names } = cluster;
  const [first, second, last] = [names[0]!, names[1]!, names.at(-1)!];
  const propose = async (node: string, value: string) => {
    const startMs = performance.now();
    const answer = await client.propose(value, { node, timeoutMs: STEP_TIMEOUT_MS });
    if (answer.outcome !== "chosen") {
      throw new TourError(`${JSON.stringify(value)} is ${answer.outcome}: ${answer.reason}`);
    }
    const tookMs = (performance.now() - startMs).toFixed(1);
    print(`   ${node} answers after ${tookMs} ms: chosen by instance ${answer.instanceNumber}.`);
  };

  print(`1. ${names.length} nodes start, each in a process of its own, with its state in ${cluster.directory}.`);
  await cluster.start();
  print(`2. A client asks ${first} to set the value "hello".`);
  await propose(first, "hello");
  await waitForAll(client, names, "know the value", ({ value, votes }) => votes && value === "hello");

  print(`3. ${last} is killed, and its state is deleted, as if its disk had failed. The others go on.`);
  await cluster.kill(last);
  cluster.deleteState(last);
  await propose(second, "world");

  print(`4. ${last} starts again, with nothing. The others admit it, and it catches up.`);
  await cluster.start(last);
  await waitForAll(client, [last], "be admitted", ({ value, votes }) => votes && value === "world");

  const victim = await masterOf(client, names) ?? first;
  const survivor = names.find((name) => name !== victim && name !== last)!;
  print(
    `5. Now ${victim} is killed${
      victim === first ? "" : ", the master"
    }. ${last} has a vote again, so the others still decide.`,
  );
  await cluster.kill(victim);
  await propose(survivor, "again");

  print(`6. ${victim} comes back. Any node can be asked for the value, and none returns a stale one.`);
  await cluster.start(victim);
  const read = await client.get({ node: victim, timeoutMs: STEP_TIMEOUT_MS });
  if (read.outcome !== "value" || read.value !== "again") {
    throw new TourError(`${victim} was asked for the value and answered ${JSON.stringify(read)}`);
  }
  print(`   ${victim} answers: ${JSON.stringify(read.value)}.`);
  print(`Done: ${names.length} nodes, one chain, one value. Run the demo in a terminal to try this interactively.`);
}

async function masterOf(client: PaxosClient, names: readonly string[]): Promise<string | null> {
  const reports = await Promise.all(names.map((name) => client.status(name, { timeoutMs: STEP_TIMEOUT_MS })));
  return reports.find((status) => status?.master != null)?.master ?? null;
}

/** Polls the nodes until each one's status satisfies the condition. */
async function waitForAll(
  client: PaxosClient,
  names: readonly string[],
  what: string,
  condition: (status: StatusResult) => boolean,
): Promise<void> {
  const untilMs = performance.now() + STEP_TIMEOUT_MS;
  for (const name of names) {
    for (;;) {
      const status = await client.status(name, { timeoutMs: STEP_TIMEOUT_MS });
      if (status !== null && condition(status)) break;
      if (performance.now() >= untilMs) {
        throw new TourError(`${name} did not ${what} within ${STEP_TIMEOUT_MS / 1000} s`);
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }
}
