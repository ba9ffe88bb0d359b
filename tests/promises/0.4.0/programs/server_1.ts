import { runNode } from "@paxos/paxos/server";
import { PaxosClient } from "@paxos/paxos/client";

const at = (port: number) => ({ host: "127.0.0.1", port });
const config = { cluster: "embedded", nodes: { A: at(19451), B: at(19452) } };
const stateDir = await Deno.makeTempDir();
const nodes = await Promise.all(["A", "B"].map((name) => runNode({ name, config, stateDir })));

const client = await PaxosClient.open(config);
console.log((await client.propose("hello")).outcome); // chosen

client.close();
await Promise.all(nodes.map((node) => node.stop()));
await Deno.remove(stateDir, { recursive: true });
