// Each shipped strategy is swapped for a minimal one that uses only the public API.
import {
  type Constructor,
  DistinguishedLearner,
  type Entry,
  Following,
  LeadershipTransfer,
  MasterLease,
  type PaxosMessage,
  PlainNode,
  ReplicatedValue,
  Resolution,
  SingleRoundTrip,
  Synchronization,
} from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import RetryingNode from "./own_strategy.ts";

/** Pushes a snapshot to every peer periodically. */
class PushesSnapshots extends ReplicatedValue {
  override syncIntervalElapsed(): void {
    super.syncIntervalElapsed();
    for (const peer of this.peers) this.sendSnapshot(peer);
  }
}

/** Runs phase 1 of the next instance ahead of time instead of skipping it. */
class PreparesEarly extends PlainNode {
  override learn(entry: Entry): void {
    const hasProposed = this.paxos.proposer.accept !== null;
    super.learn(entry);
    if (hasProposed) this.drive();
  }
}

/** Sends votes only to the proposer. The other nodes learn from snapshots. */
class VotesToProposer extends PlainNode {
  override broadcast(message: PaxosMessage<Entry>, beforeSave?: boolean): void {
    if (message.type === "accepted") this.out.send(message.proposalId.node, this.addressed(message));
    else super.broadcast(message, beforeSave);
  }
}

/** Redirects all writes to A, without a lease. */
class FixedLeader extends PlainNode {
  override get otherMaster(): string | null {
    return this.name === "A" ? null : "A";
  }
}

/** Stops proposing before a shutdown, and lets its lease expire. */
class Abdicates extends MasterLease(PlainNode) {
  #isLeaving = false;

  override timerFired(name: string): void {
    super.timerFired(name);
    if (name === "leave") this.#isLeaving = true;
  }

  override nextEntry(): Entry | null {
    return this.#isLeaving ? null : super.nextEntry();
  }
}

type NodeClass = Constructor<ReplicatedValue>;

const CASES: readonly (readonly [strategy: string, shipped: NodeClass, replaced: NodeClass])[] = [
  ["Synchronization", Resolution(Synchronization(ReplicatedValue)), Resolution(PushesSnapshots)],
  ["Synchronization under a master", MasterLease(PlainNode), MasterLease(Resolution(PushesSnapshots))],
  ["Resolution", PlainNode, RetryingNode],
  ["SingleRoundTrip", SingleRoundTrip(PlainNode), PreparesEarly],
  ["DistinguishedLearner", DistinguishedLearner(PlainNode), VotesToProposer],
  ["MasterLease", MasterLease(PlainNode), FixedLeader],
  ["Following", Following(PlainNode), FixedLeader],
  ["LeadershipTransfer", LeadershipTransfer(MasterLease(PlainNode)), Abdicates],
];

function assertHeartbeats(cluster: VirtualCluster): void {
  // Long enough for the heartbeats sent at startup to expire.
  cluster.run(12_000);
  for (const { name, peers, membership: { heartbeats } } of cluster.nodes) {
    assert(peers.every((peer) => heartbeats.of(peer) !== null), `${name} misses heartbeats`);
  }
}

for (const [strategy, ...nodeClasses] of CASES) {
  Deno.test(`a cluster writes, catches up and reads with ${strategy} and with a replacement`, () => {
    for (const nodeClass of nodeClasses) {
      const cluster = new VirtualCluster({ nodeClass });
      assertHeartbeats(cluster);
      const stopped = cluster.masters[0] ?? "C";
      cluster.fire(stopped, "leave");
      cluster.run(100);
      cluster.crash(stopped);
      cluster.run(5000);
      const write = cluster.propose(cluster.masters[0] ?? "A", "x");
      assert(cluster.runUntil(() => write.length > 0));
      assertEquals(formatResult(write[0]!).split(" ")[0], "chosen");
      cluster.start(stopped);
      cluster.run(5000);
      const reads = [cluster.get(stopped, { local: true }), cluster.get(stopped)];
      cluster.run(5000);
      assertEquals(reads.flat().map(formatResult), ["value x", "value x"]);
    }
  });
}

Deno.test("heartbeats work without any synchronization strategy", () => {
  assertHeartbeats(new VirtualCluster({ nodeClass: Resolution(ReplicatedValue) }));
});
