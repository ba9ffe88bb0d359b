// A wrapper that takes its types from the function, omits the name, and uses the client.
import { runNode } from "@paxos/paxos/server";

function start(options: Parameters<typeof runNode>[0]): ReturnType<typeof runNode> {
  return runNode({ ...options, log: () => {} });
}

export async function propose(value: string): Promise<string> {
  await using node = await start({ master: true });
  return (await node.client.propose(value)).outcome;
}
