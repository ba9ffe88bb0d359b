import { ConfigurationError, PaxosClient } from "@paxos/paxos/client";
import { runNode } from "@paxos/paxos/server";

await using node = await runNode({ temporary: true });
using client = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
console.log((await client.kv.put("dark-mode", "on")).outcome); // chosen

const failure = await client.get({ node: "nobody" }).catch((error) => error);
console.log(failure instanceof ConfigurationError); // true: there is no such node
