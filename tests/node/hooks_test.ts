// The node's extension points: overridable methods and public components.
import { MasterNode } from "../../src/mod.ts";
import { assert, assertEquals } from "../assert.ts";
import { elect } from "../support/masters.ts";
import { formatResult } from "../support/story.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";

/** The methods that released strategies may override. */
const HOOKS = [
  ...["start", "step", "takeEffects", "receive", "timerFired", "isCurrent", "vote", "broadcast", "sendSnapshot"],
  ...["offerSoon", "offer", "nextEntry", "learn", "catchUp", "advance", "save", "restore", "createInstance"],
  ...["mayVoteFor", "decisionWanted", "acceptLeaves", "proposalRefused", "peerDrives", "peerIsAhead", "peerIsBehind"],
  ...["isMaster", "otherMaster", "promisedEarlier", "leaseView", "leaseStatus", "tendLease", "drive"],
];

Deno.test("a node calls each method that a strategy overrides", () => {
  const called = new Set<string>();
  class Overriding extends MasterNode {}
  for (const name of HOOKS) {
    let owner = MasterNode.prototype;
    while (!Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
    const { get, value } = Object.getOwnPropertyDescriptor(owner, name)!;
    const note = function (this: MasterNode, ...args: unknown[]): unknown {
      called.add(name);
      return (get ?? value).apply(this, args);
    };
    Object.defineProperty(Overriding.prototype, name, get === undefined ? { value: note } : { get: note });
  }
  const cluster = new VirtualCluster({ nodeClass: Overriding });
  const master = elect(cluster);
  const other = [...cluster.founders.keys()].find((name) => name !== master)!;
  cluster.isolate(other);
  cluster.propose(master, "x");
  cluster.run(100);
  cluster.heal();
  cluster.run(3000);
  cluster.node(other).health.status(null);
  // A proposal under a lower ID than the one of the master.
  const [proposalId, { instanceNumber }] = [{ number: 1, node: master }, cluster.node(master)];
  cluster.send(other, master, { type: "nack", instanceNumber, proposalId, promisedId: { number: 99, node: other } });
  cluster.run(3000);
  assertEquals(HOOKS.filter((name) => !called.has(name)), []);
});

Deno.test("a node's public components can be called directly", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  const node = cluster.node(elect(cluster));
  const asker = (requestId: string) => ({ address: "client", requestId });
  const told = (use: () => void): string[] => {
    use();
    return node.takeEffects().flatMap((effect) => effect.kind === "respond" ? [formatResult(effect.response)] : []);
  };
  cluster.propose(node.name, "x");
  cluster.run(100);
  const { instanceNumber } = node;
  const watch = { operation: "watch", requestId: "w", from: null, timeoutMs: 9 } as const;
  const update = { value: "y", session: [instanceNumber, "s", 1] } as const;
  assertEquals(told(() => node.clients.respondValue(asker("v"), "", "local")), ["value x"]);
  assertEquals(told(() => node.reads.begin(asker("r"), "", node.env.now() + 9)), ["value x"]);
  assertEquals(told(() => node.watchers.add(asker("w"), watch)).length, 1);
  assertEquals(told(() => node.health.ask(asker("h"), false)).length, 1);
  assertEquals(told(() => node.clients.respond(asker("n"), { result: "refused", reason: "no" })), ["refused"]);
  assert(node.proposals.add({ update, bytes: 9, asker: asker("p"), deadlineMs: node.env.now() + 99 }));
  assertEquals(node.nextEntry()?.updates, [update]);
  assertEquals([node.reads.wantDecision, node.reads.size, node.watchers.size], [false, 0, 0]);
  assertEquals([node.voter.hasVote, node.voter.leaseWindowMs, node.voter.leaseWaitMs], [true, 0, 0]);
  assertEquals(node.decisions.recall(instanceNumber - 1)?.text, "x");
  assertEquals(node.polls.position, { instanceNumber, voter: node.voter.storageId, hasAccepted: false });
});
