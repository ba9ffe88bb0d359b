// The names that the extensible classes take away from their subclasses.
import * as library from "../../src/mod.ts";
import * as core from "../../src/paxos/core.ts";

export const OPTIONS: library.NodeOptions = {
  name: "A",
  founders: new Map(["A", "B", "C"].map((name) => [name, name])),
  env: { now: () => 0, random: () => 0.5 },
  settings: library.DEFAULT_SETTINGS,
};

/** Returns the string-named fields, getters and methods, by class. The two default nodes include every strategy. */
export function classMembers(): Record<string, string[]> {
  const nodes = [new library.FollowingNode(OPTIONS), new library.MasterNode(OPTIONS)];
  for (const node of nodes) node.step({ kind: "start" });
  const instance = new core.PaxosInstance("A", 2);
  return {
    nodes: [...new Set(nodes.flatMap(namesOf))].sort(),
    Values: namesOf(new library.Values()),
    EffectLoop: namesOf(new library.EffectLoop(nodes[0]!, {} as library.Store, {} as library.Outside)),
    PaxosInstance: namesOf(instance),
    Proposer: namesOf(instance.proposer),
    Acceptor: namesOf(instance.acceptor),
    Learner: namesOf(instance.learner),
  };
}

function namesOf(object: object): string[] {
  if (object === Object.prototype) return [];
  const own = Object.getOwnPropertyNames(object).filter((name) => name !== "constructor");
  return [...new Set([...own, ...namesOf(Object.getPrototypeOf(object))])].sort();
}
