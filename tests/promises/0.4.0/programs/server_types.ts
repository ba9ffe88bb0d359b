// A wrapper that takes the type of its options from the function, and relies on their name.
import { runNode } from "@paxos/paxos/server";

export function start(options: Parameters<typeof runNode>[0]): ReturnType<typeof runNode> {
  console.log(`starting ${options.name.toLowerCase()}`);
  return runNode(options);
}
