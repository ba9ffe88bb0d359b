// A short run in which every hook of a node has a reason to be called.
import type { Chain, Constructor } from "@paxos/paxos";
import { checkEqual, Cluster, NAMES } from "./cluster.ts";

export function runFaults<Node extends Chain>(nodeClass: Constructor<Node>): Cluster<Node> {
  const cluster = new Cluster((options) => new nodeClass(options));
  for (const name of NAMES) {
    // The isolated node loses its quorum, and falls behind.
    cluster.isolated.add(name);
    const update = { value: "stranded", session: [0, `stranded${name}`, 1] } as const;
    const request = { operation: "propose", requestId: name, update, timeoutMs: 2000 } as const;
    cluster.loops.get(name)!.push({ kind: "request", from: "client", request });
    cluster.run(8000);
    for (const other of NAMES) if (other !== name) cluster.write(other, `without ${name}`);
    cluster.isolated.clear();
    cluster.run(4000);
    cluster.restart(name);
    cluster.run(4000);
    cluster.write(name, `from ${name}`);
    for (const reader of NAMES) checkEqual(cluster.read(reader), `from ${name}`, `the value at ${reader}`);
    cluster.ask(name, { operation: "status", requestId: "s", reach: true });
  }
  return cluster;
}
