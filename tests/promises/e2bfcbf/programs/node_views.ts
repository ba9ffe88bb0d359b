// Every part has its node, typed as a view that names the part's neighbours.
import {
  type BootstrapNode,
  type Chain,
  type ChainView,
  type ComparingNode,
  type Components,
  type DecidingNode,
  type EffectLoop,
  type FoundedNode,
  type HeartbeatNode,
  type Hooks,
  type IntroducingNode,
  type MachineNode,
  MasterNode,
  type Moments,
  type NodeView,
  type Outbox,
  type PollingNode,
  type ProposingNode,
  type QuorumCheckNode,
  type ReachingNode,
  type RecallingNode,
  type RollbackDetectorNode,
  type SeatedNode,
  type ServingNode,
  type Steppable,
  type TimedNode,
  type UpgradingNode,
  type VoterNode,
} from "@paxos/paxos";
import { check, checkEqual, Cluster } from "../cluster.ts";

const cluster = new Cluster((options) => new MasterNode(options));
cluster.write("A", "blue");
const node = cluster.nodes.A;

// A node is assignable to each of its base classes, and to each view.
const chain: Chain = node;
const components: Components = chain;
const hooks: Hooks = components;
const moments: Moments = hooks;
const view: NodeView = components;
const steppable: Steppable = chain;
const out: Outbox = view.out;
const loop: EffectLoop = cluster.loops.get("A")!;
const views: [
  BootstrapNode & ChainView & ComparingNode & DecidingNode & HeartbeatNode & MachineNode & PollingNode,
  ProposingNode & QuorumCheckNode & RollbackDetectorNode & TimedNode & UpgradingNode & VoterNode,
  FoundedNode & IntroducingNode & ReachingNode & RecallingNode & SeatedNode,
  ServingNode,
] = [chain, components, components, node];
check(views.length === 4 && loop.node === steppable && !loop.stopped, "the loop runs the node");
checkEqual([moments.options.name, hooks.leaseStatus().mode, out.name], ["A", "master", "A"], "what the bases report");
check(components.seat.hasVote && components.paxos === chain.paxos, "Components has the parts and the instance");

// The `node` of a part is assignable to its view.
const voter: VoterNode = node.seat.node;
const heartbeats: HeartbeatNode = node.introductions.node;
const bootstrap: BootstrapNode = node.foundings.node;
const rollback: RollbackDetectorNode = node.recollections.node;
const quorum: QuorumCheckNode = node.reach.node;
const polling: PollingNode = node.polls.node;
const upgrading: UpgradingNode = node.upgrade.node;
const machine: MachineNode = node.machines.node;
const comparing: ComparingNode = node.stateChecksums.node;
const timed: TimedNode = node.time.node;
const proposing: ProposingNode = node.idleSessions.node;
const deciding: DecidingNode = node.decisions.node;
const measuring: NodeView = node.introductions.roundTrips.node;
const serving: ServingNode = node.clients.node;
const services: ChainView[] = [node.reads.node, node.watchers.node, node.health.node, node.clients.writes.node];

const { memory } = node.seat;
const facts = {
  voter: voter.introductions === node.introductions && voter.foundings === node.foundings &&
    voter.proposals === node.proposals && voter.polls === node.polls && voter.upgrade === node.upgrade &&
    voter.machines === node.machines && voter.leaseGuard === node.leaseGuard && !voter.recollections.isAsking &&
    !voter.copies.isWaiting && voter.identity.troubles.length === 0 && voter.delegate === node.delegate,
  heartbeats: heartbeats.seat.memory === memory && heartbeats.leaseStatus().mode === "master" &&
    heartbeats.leaseGuard.windowMs > 0 && !heartbeats.recollections.asks("B") &&
    heartbeats.stateChecksums.newest === node.stateChecksums.newest,
  bootstrap: bootstrap.seat.wasMember && !bootstrap.seat.hasLeftFounding && bootstrap.introductions.of("B") !== null,
  rollback: rollback.seat.hasVote && rollback.seat.memory === memory && !rollback.copies.isHeld,
  quorum: quorum.introductions.roundTrips.resendMs > 0,
  polling: polling.reach.hasQuorum && polling.seat.hasVote && polling.introductions === node.introductions,
  upgrading: upgrading.introductions.of("C")?.version === node.state.version,
  machine: machine.seat.hasVote && machine.introductions === node.introductions,
  comparing: comparing.introductions.of("B")?.memory === cluster.nodes.B.seat.memory,
  timed: timed.introductions.timeOf("B") === null,
  proposing: proposing.proposals.size === 0,
  deciding: deciding.state.members.names.length === 3 && deciding.promisedEarlier === node.promisedEarlier,
  measuring: measuring.peers.join() === "B,C" && measuring.instanceNumber === node.instanceNumber,
  serving: serving.reads === node.reads && serving.watchers === node.watchers && serving.health === node.health,
  services: services.every(({ seat, reach, introductions }) =>
    seat === node.seat && reach === node.reach && introductions === node.introductions
  ),
  chained: node.polls.node.reach.node.introductions.node.seat.memory === memory &&
    node.seat.node.foundings.node.introductions === node.introductions,
};
checkEqual(Object.entries(facts).filter(([, holds]) => !holds), [], "the list of views with wrong content");
