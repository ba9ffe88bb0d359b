import { PlainNode } from "@paxos/paxos";
import { TestCluster } from "@paxos/paxos/simulator";

const cluster = new TestCluster(PlainNode);
cluster.crash("C");
cluster.propose("A", "tea");
cluster.tick(100);
console.log(cluster.valueAt("B")); // tea
