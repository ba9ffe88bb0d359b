import { ConfigurationError, PaxosClient, WatchGapError, WatchRefusedError } from "@paxos/paxos/client";

const at = (port: number) => ({ host: "127.0.0.1", port });
const client = await PaxosClient.open({ cluster: "local", nodes: { A: at(1234), B: at(1235), C: at(1236) } });
const turned = await client.propose("on", { key: "dark-mode", expect: "off", timeoutMs: 200 });
// Without running nodes: unknown no answer from A, B, C in 0.2 s; the value may still be chosen
console.log(turned.outcome, turned.outcome === "chosen" ? turned.instanceNumber : turned.reason);

try {
  for await (const event of client.watch({ key: "dark-mode", signal: AbortSignal.timeout(200) })) {
    if (event.kind === "update") console.log("the flag is now", event.value);
    else console.log("may have missed a change, and reads:", await client.get({ key: "dark-mode" }));
  }
} catch (error) {
  // Only `kv.watch` with `from` throws a WatchGapError.
  if (error instanceof WatchGapError || !(error instanceof WatchRefusedError)) throw error;
}
const failure = await client.get({ node: "nobody" }).catch((error) => error);
console.log(failure instanceof ConfigurationError); // true: there is no such node
client.close();
