import { type EmbeddedNode, runNode } from "@paxos/paxos/server";

const node: EmbeddedNode = await runNode({ temporary: true });
console.log((await node.health()).status); // 200
console.log((await (await node.metrics()).text()).includes("paxos_quorum 1")); // true
await node.stop();
console.log((await node.health()).status); // 503
