// Requests to the store of a virtual cluster.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import type { ClientRequest, ClientResponse, ClientUpdate } from "../../../src/protocol/requests.ts";
import type { Step } from "../../../src/store/steps.ts";
import { assertEquals } from "../../assert.ts";
import { elect } from "../../support/masters.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

type Unnamed<Request = ClientRequest> = Request extends unknown ? Omit<Request, "requestId"> : never;

export const timeoutMs = 5000;
let count = 0;

export function send(cluster: VirtualCluster, request: Unnamed, name = cluster.masters[0] ?? "A"): Answers {
  return cluster.request(name, { ...request, requestId: `+${++count}` } as ClientRequest);
}

export function expect<Name extends ClientResponse["result"]>(cluster: VirtualCluster, result: Name, answers: Answers) {
  cluster.runUntil(() => answers.length > 0, timeoutMs);
  assertEquals(answers[0]?.result, result, JSON.stringify(answers));
  return answers[0] as Extract<ClientResponse, { result: Name }>;
}

export function proposal(command: Omit<ClientUpdate, "session">): Unnamed {
  return { operation: "propose", update: { ...command, session: [1, `s${++count}`, 1] }, timeoutMs };
}

export function transact(cluster: VirtualCluster, ...steps: Step[]) {
  return expect(cluster, "proposed", send(cluster, proposal({ value: null, steps })));
}

export function list(cluster: VirtualCluster, key: string, keysOnly = false) {
  return expect(
    cluster,
    "listed",
    send(cluster, { operation: "list", key, prefix: true, keysOnly, local: false, timeoutMs }),
  );
}

export function register(cluster: VirtualCluster, ttlMs: number): () => boolean {
  transact(cluster, { op: "grant", lease: "l", ttlMs }, { op: "set", key: "k", value: "v", lease: "l" });
  cluster.run(50);
  // A restarted node may not have the key yet.
  const { instanceNumber } = cluster.node("A");
  return () =>
    cluster.nodes.some((node) => node.instanceNumber >= instanceNumber && node.state.store.read("k") === null);
}

export function clusters(): VirtualCluster[] {
  const withMaster = new VirtualCluster({ nodeClass: MasterNode });
  elect(withMaster);
  return [new VirtualCluster({ nodeClass: FollowingNode }), withMaster];
}
