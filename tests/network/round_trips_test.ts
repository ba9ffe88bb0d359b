// The real client and nodes at a range of network latencies, on a virtual clock.
import { MasterLease, MasterNode, PlainNode } from "../../src/mod.ts";
import { REACH_MS } from "../../src/node/status/health.ts";
import { assert, assertEquals } from "../assert.ts";
import { scaledTest } from "../permissions.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { VirtualClient } from "./virtual_client.ts";

const ROUND_TRIPS_MS = [0.1, 1, 20, 45, 80, 100, 200, 300];
/** Without it, a distant node that learns a decision answers in the same instant as the local one that proposed it. */
const TIE_BREAK_MS = 0.001;

function stableCluster(hasMaster: boolean, roundTripMs: number, seed = 1, masterClass = MasterNode): VirtualCluster {
  const cluster = new VirtualCluster({
    nodeClass: hasMaster ? masterClass : PlainNode,
    latencyMs: roundTripMs / 2,
    seed,
  });
  cluster.run(6000);
  return cluster;
}

for (const hasMaster of [false, true]) {
  for (const isNear of [false, true]) {
    const who = `a ${isNear ? "local" : "remote"} client ${hasMaster ? "with" : "without"} a master`;
    scaledTest(`commits by ${who} take the minimum round trips and few datagrams at any latency`, async (scale) => {
      const commits = 60;
      let fastDatagrams: number | undefined;
      for (const roundTripMs of [0.1, ...scale([0.1, 200], ROUND_TRIPS_MS)]) {
        // The first run is the baseline. It lacks `Thrifty`, which saves datagrams only on a fast network.
        const masterClass = fastDatagrams === undefined ? MasterLease(PlainNode) : MasterNode;
        const cluster = stableCluster(hasMaster, roundTripMs, 1, masterClass);
        const near = isNear ? cluster.masters[0] ?? "A" : null;
        using client = new VirtualClient(cluster, (node) => node === near ? 0 : roundTripMs / 2 + TIE_BREAK_MS);
        const minimumMs = ((hasMaster ? 1 : 2) + (isNear ? 0 : 1)) * roundTripMs;
        // The first commit also opens a session, and finds the master.
        const [, ...timesMs] = await client.commit(1 + commits);
        const ratios = timesMs.map((ms) => ms / minimumMs).sort((a, b) => a - b);
        const figures = {
          roundTripMs,
          median: ratios[commits / 2]!,
          longest: ratios.at(-1)!,
          datagrams: client.datagrams / (1 + commits),
        };
        fastDatagrams ??= figures.datagrams;
        assert(figures.median <= 1.1, JSON.stringify(figures));
        assert(figures.longest <= 3, JSON.stringify(figures));
        assert(figures.datagrams <= 2 * fastDatagrams, JSON.stringify(figures));
      }
    });
  }
}

scaledTest(
  "at high latency the master is stable, and is replaced within a few round trips of lease expiry",
  (scale) => {
    for (const roundTripMs of [80, 200, 300]) {
      for (let seed = 1; seed <= scale(2, 20); seed++) {
        const cluster = stableCluster(true, roundTripMs, seed);
        const [master] = cluster.masters;
        assert(!cluster.runUntil(() => cluster.masters[0] !== master, 10_000));
        cluster.crash(master!);
        cluster.run(roundTripMs);
        // A renewal in flight may have been chosen, so the others complete it and wait for that lease too.
        const leases = cluster.nodes.some(({ paxos }) => paxos.acceptor.acceptedId !== null) ? 2 : 1;
        const limitMs = leases * (cluster.settings.leaseWindowMs + 100 + 3 * roundTripMs);
        assert(cluster.runUntil(() => cluster.masters.length > 0, limitMs), `${roundTripMs} ms, seed ${seed}`);
      }
    }
  },
);

scaledTest("concurrent proposers all respond within nine round trips at high latency", (scale) => {
  for (const roundTripMs of [20, 80, 300]) {
    for (let seed = 1; seed <= scale(3, 20); seed++) {
      const cluster = stableCluster(false, roundTripMs, seed);
      const responses = ["A", "B", "C"].map((name) => {
        cluster.run(cluster.random() * roundTripMs);
        return cluster.propose(name, name);
      });
      cluster.run(9 * roundTripMs);
      assert(responses.every(({ length }) => length === 1), `${roundTripMs} ms, seed ${seed}`);
    }
  }
});

Deno.test("a status request at high latency does not keep waiting for a crashed peer", () => {
  const cluster = stableCluster(false, 300);
  cluster.crash("C");
  const responses = cluster.request("A", { operation: "status", requestId: "+s", reach: true });
  cluster.run(REACH_MS + 1);
  assertEquals(responses.map((status) => status.result === "status" && status.voters), [["A", "B"]]);
});

Deno.test("the retransmission timeout returns to its minimum after one fast commit", () => {
  const options = { latencyMs: 100 };
  const cluster = new VirtualCluster(options);
  cluster.run(500);
  const { roundTrips } = cluster.node("A").membership.heartbeats;
  assertEquals(roundTrips.resendMs, 250);
  options.latencyMs = 1;
  cluster.propose("A", "x");
  cluster.run(10);
  assertEquals(roundTrips.resendMs, cluster.settings.retransmitMinMs);
});

Deno.test("the round-trip estimate tracks latency changes and drops unreachable peers", () => {
  const options = { latencyMs: 100 };
  const cluster = new VirtualCluster(options);
  const after = (ms: number) => {
    cluster.run(ms);
    return Math.round(cluster.node("A").membership.heartbeats.roundTrips.quorumMs / 10) * 10;
  };
  assertEquals(after(300), 200);
  options.latencyMs = 10;
  assertEquals(after(7000), 20);
  options.latencyMs = 150;
  assertEquals(after(15_000), 300);
  cluster.isolate("A");
  assertEquals(after(10_000), 0);
});
