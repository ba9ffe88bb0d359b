// One scripted round of torture, which shows that its clients and checkers detect planted bugs. Every step waits for an
// event, so the result does not depend on the speed of the host.
import { PaxosClient } from "../../src/client/client.ts";
import { Random } from "../../src/machine/define/random.ts";
import { writeAddress } from "../../src/system/net/addresses.ts";
import { Cluster } from "../support/cluster.ts";
import { HANG_MS, until } from "../support/until.ts";
import { ChainChecker } from "./chain_checker.ts";
import { libraryClient } from "./clients.ts";
import { type Controls, FAULTY_NODE } from "./node.ts";
import { isSuccess, Round } from "./round.ts";

/**
 * Isolates node C, overwrites a key through the majority, and then asks C to read or write that key. A correct node
 * answers only after the partition has healed. `nodeFile` exports the class that C runs. Returns the violations.
 */
export async function askIsolatedNode(type: "read" | "write", nodeFile?: string): Promise<readonly string[]> {
  let checker: ChainChecker | null = null;
  await using cluster = await Cluster.create({
    program: FAULTY_NODE,
    printed: (name, line) => checker?.printed(name, line),
  });
  checker = new ChainChecker(cluster.names.map((name) => [name, writeAddress(cluster.nodes[name]!)]));
  await cluster.start();
  await cluster.founded();

  using client = await PaxosClient.open({ cluster: cluster.cluster, nodes: cluster.nodes });
  const random = new Random(0);
  const round = new Round("partition", cluster, checker, [libraryClient(client, random)], random);
  const ask = (node: string, type: "read" | "write") =>
    round.perform(0, type, round.keys[0]!, { node, timeoutMs: HANG_MS });
  const complete = (node: string, type: "read" | "write") =>
    until(`node ${node} completes a ${type}`, () => ask(node, type), { holds: isSuccess });

  await complete("A", "write");
  await complete("C", "read");
  // The bug is planted only now, because it could break the bootstrap.
  await cluster.kill(["C"]);
  await cluster.startWith("C", ...nodeFile === undefined ? [] : ["--node", nodeFile]);
  await cluster.until("C", "it votes", ({ votes }) => votes, HANG_MS);

  await cutLinks(cluster, { A: ["C"], B: ["C"], C: ["A", "B"] });
  await complete("A", "write");
  const received = cluster.running.get("C")!.line(type === "read" ? /^received get$/ : /^received propose$/);
  const answered = ask("C", type);
  await Promise.race([received, answered]);
  // Once C has also polled its peers in vain for a later request, it has done all that it can do alone.
  await cluster.client.status("C", { reach: true, timeoutMs: HANG_MS });
  await cutLinks(cluster, {});
  await answered;
  // Nodes that disagree may never recover.
  if (checker.violations.length === 0) await round.finish();
  return checker.violations;
}

/** Sets the peers to which each node cannot send. When it returns, the nodes' earlier events have been read too. */
async function cutLinks(cluster: Cluster, peers: Readonly<Record<string, readonly string[]>>): Promise<void> {
  await Promise.all([...cluster.running].flatMap(([name, process]) => {
    const cuts = (peers[name] ?? []).map((peer) => cluster.addresses[peer]!.port);
    const controls: Partial<Controls> = { cuts, acknowledges: true };
    return [process.line(/^applied$/), process.tell(JSON.stringify(controls))];
  }));
}
