import { runNode } from "@paxos/paxos/server";

await using node = await runNode();
console.log((await node.client.propose("hello")).outcome); // chosen
