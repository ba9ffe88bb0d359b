// A wrapper that takes its result type from the function, omits the name, and uses the client.
import { runNode, type RunOptions } from "@paxos/paxos/server";

function start(options: Partial<RunOptions>): ReturnType<typeof runNode> {
  return runNode({ ...options, log: () => {} });
}

export async function propose(value: string): Promise<string> {
  await using node = await start({ master: true });
  return (await node.client.propose(value)).outcome;
}
