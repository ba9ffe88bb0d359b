// A votes in its open seat, turns to another cluster before it is admitted, and returns. `VirtualCluster` throws if an
// instance chooses two values.
import type { PeerMessage } from "../../../../src/node/protocol/messages.ts";
import { assert, assertEquals } from "../../../assert.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

function withoutA(): VirtualCluster {
  const cluster = new VirtualCluster({ founded: false });
  for (const name of "BC") cluster.start(name);
  cluster.run(20_000);
  return cluster;
}

const isProposal = ({ type }: PeerMessage) => type === "prepare" || type === "accept";

/** A starts late, and its vote completes the quorum for B's request. C hears nothing of it, and B then crashes. */
function chooseWithA(cluster: VirtualCluster, request: () => unknown): void {
  cluster.isLost = (from, to, message) => [from, to].includes("C") || (from === "A" && isProposal(message));
  request();
  cluster.run(100);
  cluster.start("A");
  assert(cluster.runUntil(() => cluster.node("A").instanceNumber > cluster.node("C").instanceNumber));
  cluster.crash("B");
}

/** Another cluster invites A, but never admits it. A then restarts. */
function turnAway(cluster: VirtualCluster): void {
  const other = new VirtualCluster({ nodes: ["D", "E", "F"] });
  const { instanceNumber } = other.node("D");
  const snapshot = other.node("D").state.save();
  const { clusterId } = snapshot;
  const { identity, voter, state } = cluster.node("A");
  assert(cluster.runUntil(() => identity.isSearching));
  const answers = voter.storageId;
  cluster.send("D", "A", { type: "snapshot", instanceNumber, snapshot, lease: "none", clusterId: clusterId!, answers });
  assert(cluster.runUntil(() => state.clusterId === clusterId, 1000));
  cluster.crash("A");
  cluster.start("A");
}

/** A and C are a majority, but neither knows of the last decision. */
function assertWaitsWithC(cluster: VirtualCluster): void {
  cluster.propose("C", "w", {}, 60_000);
  cluster.run(60_000);
  const { voter, state } = cluster.node("A");
  assertEquals([voter.status, state.members.seatOf("A")], ["joining", "open"]);
}

Deno.test("a node that returns to a cluster waits for admission instead of claiming its open seat (M13)", () => {
  const cluster = withoutA();
  chooseWithA(cluster, () => cluster.propose("B", "v", {}, 60_000));
  turnAway(cluster);
  cluster.heal();
  assertWaitsWithC(cluster);
  cluster.start("B");
  assert(cluster.runUntil(() => cluster.node("A").voter.isMember));
});

Deno.test("a node that has voted for its own removal does not claim the seat that a peer still lists (M13)", () => {
  const cluster = withoutA();
  const removal = {
    operation: "remove",
    requestId: "r",
    member: "A",
    memory: null,
    force: true,
    timeoutMs: 60_000,
  } as const;
  chooseWithA(cluster, () => cluster.request("B", removal));
  assertEquals(cluster.node("A").state.members.names, ["B", "C"]);
  turnAway(cluster);
  cluster.heal();
  assertWaitsWithC(cluster);
});
