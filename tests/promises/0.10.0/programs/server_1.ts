import { runNode } from "@paxos/paxos/server";

await using node = await runNode({ temporary: true });
console.log((await node.client.propose("hello")).outcome); // chosen
