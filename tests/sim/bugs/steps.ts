// The steps and conditions that scenarios are written in.
import { leaseOf } from "../../../src/sim/faults/targeted_faults.ts";
import type { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import type { Condition, Pattern, Step } from "./scenario.ts";

/** `driver` runs and talks to its `peers`, such as `"BC"`, until the condition holds. All else is held back. */
export function drives(driver: string, peers: string, until: Condition, ...except: Pattern[]): Step {
  return { driver, peers: [...peers], until, except };
}

export const writes = (client: number, node: string, value: string): Step => (
  { kind: "call", client, node, operation: { type: "write", value } }
);
export const sets = (client: number, node: string, key: string, value: string): Step => (
  { kind: "call", client, node, operation: { type: "write", key, value } }
);
export const reads = (client: number, node: string): Step => (
  { kind: "call", client, node, operation: { type: "read" } }
);
export const restarts = (node: string): Step[] => [{ kind: "crash", node }, { kind: "restart", node }];
export const losesDisk = (node: string): Step[] => [{ kind: "wipe", node }, { kind: "restart", node }];
/** Unlike a phase, a cut also stops heartbeats, join requests and client traffic. */
export const cuts = (from: string, to: string): Step => ({ kind: "cut", from, to });

function holdsAt(name: string, test: (node: ReplicatedValue) => boolean): Condition {
  return ({ hosts }) => {
    const { node } = hosts.get(name)!;
    return node !== null && test(node);
  };
}

export const isAnswered = (client: number): Condition => ({ clients }) => !clients[client]!.busy;
export const isMaster = (name: string): Condition => holdsAt(name, (node) => node.isMaster);
export const hasVote = (name: string): Condition => holdsAt(name, ({ membership: { voter } }) => voter.hasVote);
export const hasPrepared = (name: string): Condition =>
  holdsAt(name, ({ paxos }) => paxos.proposer.proposalId !== null);
export const hasPromised = (name: string, proposer: string): Condition =>
  holdsAt(name, ({ paxos }) => paxos.acceptor.promisedId?.node === proposer);
export const hasAccepted = (name: string, proposer: string): Condition =>
  holdsAt(name, ({ paxos }) => paxos.acceptor.acceptedId?.node === proposer);
export const knowsMaster = (name: string, master: string): Condition =>
  holdsAt(name, (node) => leaseOf(node)?.holder(node.env.now())?.node === master);
export const hasValue = (name: string, value: string): Condition =>
  holdsAt(name, ({ state }) => state.store.read("") === value);
export const hasStaged = (name: string, key: string, value: string): Condition =>
  holdsAt(name, ({ replication: { transfer } }) => transfer.stage?.contents?.rows.get(key)?.[1] === value);

/** Whether the node has learned an instance that the other has not. */
export const isAhead = (name: string, other: string): Condition => (world) =>
  holdsAt(name, (node) => node.instanceNumber > (world.hosts.get(other)!.node?.instanceNumber ?? Infinity))(world);
export const hasCaughtUp = (name: string, other: string): Condition => (world) => !isAhead(other, name)(world);

/** The candidate waits until it may stand, and wins with one other vote. It announces no decision to the voter. */
export const elects = (candidate: string, voter: string): Step =>
  drives(candidate, voter, isMaster(candidate), `${candidate}>${voter} sync`);
export const tells = (master: string, node: string): Step => drives(master, node, knowsMaster(node, master));
export const catchesUp = (node: string, peer: string): Step => drives(node, peer, hasCaughtUp(node, peer));
