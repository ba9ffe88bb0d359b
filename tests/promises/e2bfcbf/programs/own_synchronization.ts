// A replacement for `Synchronization` that uses only public members.
import { type Chain, type Constructor, ReplicatedValue, Resolution } from "@paxos/paxos";
import { Search } from "@paxos/paxos/simulator";
import { check, checkEqual, Cluster } from "../cluster.ts";

function Gossip<B extends Constructor<Chain>>(Base: B): B {
  return class Gossip extends Base {
    #sentAtMs = new Map<string, number>();

    override syncIntervalElapsed(): void {
      super.syncIntervalElapsed();
      for (const name of this.peers) this.#ask(name);
    }

    override peerIsAhead(name: string): void {
      super.peerIsAhead(name);
      this.#ask(name);
    }

    override peerIsBehind(name: string): void {
      super.peerIsBehind(name);
      if (this.leaseView() !== "unknown" && this.#isDue(`snapshot ${name}`)) this.sendSnapshot(name);
    }

    #ask(name: string): void {
      if (this.#isDue(`sync ${name}`)) this.out.send(name, { type: "sync", instanceNumber: this.instanceNumber });
    }

    #isDue(what: string): boolean {
      const pauseMs = Math.min(this.introductions.roundTrips.resendMs, this.settings.syncIntervalMs);
      if (this.env.now() - (this.#sentAtMs.get(what) ?? -Infinity) < pauseMs) return false;
      this.#sentAtMs.set(what, this.env.now());
      return true;
    }
  };
}

export default class GossipNode extends Resolution(Gossip(ReplicatedValue)) {}

const cluster = new Cluster((options) => new GossipNode(options));
cluster.isolated.add("C");
for (const value of ["one", "two", "three"]) cluster.write("A", value);
cluster.run(100);
checkEqual(cluster.read("C", true), null, "the value at the isolated node");
cluster.isolated.clear();
cluster.announced.length = 0;
cluster.run(3000);
checkEqual(cluster.read("C", true), "three", "the value after the partition");
check(cluster.announced.some(({ name, event }) => name === "C" && event.kind === "caught_up"), "C gets a snapshot");

const search = new Search({ nodeClass: GossipNode, nodes: 3 });
for (let seed = 0; seed < 2; seed++) checkEqual(search.run(seed).violation, null, `the violation in storm ${seed}`);
