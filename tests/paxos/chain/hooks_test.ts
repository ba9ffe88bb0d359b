// The node's extension points: overridable methods and public parts.
import { BaseChain } from "../../../src/paxos/chain/chain.ts";
import { BaseHooks } from "../../../src/paxos/chain/hooks.ts";
import { Questions } from "../../../src/paxos/chain/questions.ts";
import { MasterLease, MasterNode, Resolution } from "../../../src/mod.ts";
import { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { read, sectionOf } from "../../support/documents.ts";
import { elect } from "../../support/masters.ts";
import { formatResult } from "../../support/story.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { operationOf } from "../../support/operations.ts";

/** Returns the methods that the guide lists, each with the class or strategy that it comes from. */
function listedMethods(): Map<string, string> {
  const section = sectionOf(read("src/docs/guides/strategies.md"), "Methods to override");
  const groups = section.split(/^(?:These come from|On top of) /m).slice(1);
  const methods = new Map(groups.flatMap((group) => {
    const from = /^`(\w+)`/.exec(group)![1]!;
    return [...group.matchAll(/`([a-z]\w*)`/g)].map(([, name]) => [name!, from] as const);
  }));
  assert(methods.size > 40, section);
  return methods;
}

const STRATEGY_FOLDERS = ["paxos", "node"].map((group) =>
  new URL(`../../../src/${group}/strategies/`, import.meta.url)
);

/** The lease's own hooks. They seem overridden only because its mixins are applied twice here. */
const INTERNAL_HOOKS = ["confirmExtension", "positionHeard"];

function methodsOf(prototype: object): string[] {
  return Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor");
}

/** Returns the prototypes that the strategies in a folder add to a node, including those that they apply themselves. */
async function strategyPrototypes(folder: URL): Promise<object[]> {
  const Base = MasterLease(Resolution(ReplicatedValue));
  const prototypes: object[] = [];
  for (const { name, isDirectory } of [...Deno.readDirSync(folder)]) {
    if (isDirectory) prototypes.push(...await strategyPrototypes(new URL(`${name}/`, folder)));
    if (isDirectory || !name.endsWith(".ts")) continue;
    const file = new URL(name, folder);
    for (
      const [, mixin] of Deno.readTextFileSync(file).matchAll(/^export function (\w+)<\s*\w+ extends Constructor</gm)
    ) {
      let { prototype } = (await import(file.href))[mixin!](Base);
      for (; prototype !== Base.prototype; prototype = Object.getPrototypeOf(prototype)) {
        prototypes.push(prototype);
      }
    }
  }
  return prototypes;
}

systemTest("the guide lists every hook, every question and every method that a strategy overrides", async () => {
  const prototypes = (await Promise.all(STRATEGY_FOLDERS.map(strategyPrototypes))).flat();
  assert(new Set(prototypes.map(({ constructor }) => constructor.name)).size >= 9);
  const overridden = prototypes.flatMap((prototype) =>
    methodsOf(prototype).filter((name) => name in Object.getPrototypeOf(prototype) && !INTERNAL_HOOKS.includes(name))
  );
  const listed = listedMethods();
  const expected = new Set([...methodsOf(BaseHooks.prototype), ...methodsOf(Questions.prototype), ...overridden]);
  assertEquals([...expected].filter((name) => !listed.has(name)), []);
});

systemTest("the guide names the class or strategy that introduces each method", () => {
  const origins = Object.entries({
    BaseChain,
    ReplicatedValue,
    Resolution: Resolution(ReplicatedValue),
    MasterLease: MasterLease(ReplicatedValue),
  });
  for (const [name, from] of listedMethods()) {
    assertEquals(from, origins.find(([, { prototype }]) => name in prototype)?.[0], name);
  }
});

systemTest("a node calls each method that the guide lists", () => {
  const methods = [...listedMethods().keys()];
  const called = new Set<string>();
  class Overriding extends MasterNode {}
  for (const name of methods) {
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
  cluster.node(other).execution.health.status(null);
  // A peer asks for the master's position while the master still holds back a decision.
  const before = cluster.node(master).instanceNumber;
  cluster.propose(master, "y");
  assert(cluster.runUntil(() => cluster.node(master).instanceNumber > before));
  cluster.send(other, master, { type: "position_request", poll: 1 });
  cluster.run(100);
  // The master's accept is refused, and then the master loses and regains its quorum.
  cluster.isolate(master);
  cluster.propose(master, "z");
  cluster.run(10);
  const { instanceNumber, paxos: { proposer } } = cluster.node(master);
  const proposalId = proposer.proposalId!;
  const promisedId = { number: 99, node: other };
  cluster.heal();
  cluster.send(other, master, { type: "nack", instanceNumber, proposalId, promisedId });
  cluster.isolate(master);
  cluster.run(10_000);
  cluster.heal();
  cluster.run(10_000);
  assertEquals(methods.filter((name) => !called.has(name)), []);
});

Deno.test("a node's public parts can be called directly", () => {
  const cluster = new VirtualCluster({ nodeClass: MasterNode });
  const node = cluster.node(elect(cluster));
  const requester = (requestId: string) => ({ address: "client", requestId });
  const told = (use: () => void): string[] => {
    use();
    return node.takeEffects().flatMap((effect) => effect.kind === "respond" ? [formatResult(effect.response)] : []);
  };
  cluster.propose(node.name, "x");
  cluster.run(100);
  const { instanceNumber } = node;
  const watch = { operation: "watch", requestId: "w", from: null, timeoutMs: 9 } as const;
  const refusal = { result: "refused", reason: "no", requestId: "n", node: node.name } as const;
  const update = operationOf({ value: "y", session: [instanceNumber, "s", 1] });
  const proceed = () => node.out.respond("client", refusal);
  const read = { requester: requester("r"), deadlineMs: node.env.now() + 9, isRoutine: false, proceed };
  assertEquals(told(() => node.execution.reads.wait(read)), ["refused"]);
  assertEquals(told(() => node.execution.watchers.add(requester("w"), watch)).length, 1);
  assertEquals(told(() => node.execution.health.ask(requester("h"), false)).length, 1);
  assertEquals(told(() => node.out.respond("client", refusal)), ["refused"]);
  assert(
    node.replication.proposals.add({ update, bytes: 9, requester: requester("p"), deadlineMs: node.env.now() + 99 }),
  );
  assertEquals(node.nextEntry()?.updates, [update]);
  assertEquals([node.execution.reads.wantDecision, node.execution.reads.size, node.execution.watchers.size], [
    false,
    0,
    0,
  ]);
  assertEquals([node.membership.voter.hasVote, node.leaseGuard.savedWindowMs, node.leaseGuard.waitMs(node.env.now())], [
    true,
    0,
    0,
  ]);
  assertEquals(node.replication.decisions.recall(instanceNumber - 1)?.text, "x");
  assertEquals(node.membership.polls.position, {
    instanceNumber,
    voter: node.membership.voter.storageId,
    hasAccepted: false,
  });
});
