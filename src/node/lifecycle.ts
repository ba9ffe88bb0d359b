// Starts, wakes, saves and restores the components on behalf of `Chain`.
import type { Components } from "./components.ts";
import type { Draft } from "../state/draft.ts";
import type { NodeState } from "./node_state.ts";

export function startComponents(node: Components): void {
  const { leaseGuard, env } = node;
  const nowMs = env.now();
  leaseGuard.begin(node.seat.memory, nowMs, leaseGuard.savedWindowMs);
  node.clients.skipped();
  node.idleSessions.review();
  node.copies.start();
  node.recollections.start();
  node.seat.start();
  // Add a millisecond, so that a timer that fires slightly early still sees the deadline as passed.
  const waitMs = leaseGuard.waitMs(nowMs);
  if (waitMs > 0) node.out.setTimer("lease", waitMs + 1);
  node.offerSoon();
  node.introductions.greet();
  setSyncTimer(node);
}

/** Heartbeats and upgrades are driven from here, so that they work with any set of strategies. */
export function dispatchTimer(node: Components, name: string): void {
  if (name === "join") resumeWaitingWork(node);
  if (name === "lease") node.offerSoon();
  if (name === "recall") node.recollections.review();
  if (name === "move") node.copies.askAgain();
  if (name === "poll") node.polls.askAgain();
  if (name === "reach") node.reach.askAgain();
  node.clients.timerFired(name);
  if (name !== "sync") return;
  node.introductions.greet();
  node.identity.timePasses();
  node.stateChecksums.timePasses();
  node.upgrade.timePasses();
  node.machines.timePasses();
  node.syncIntervalElapsed();
  setSyncTimer(node);
}

/** The jitter keeps nodes that started together from sending in lockstep. */
function setSyncTimer({ out, settings, env }: Components): void {
  out.setTimer("sync", settings.syncIntervalMs * (0.75 + env.random() / 2));
}

/** Retries everything that a change of the replicated state may have unblocked. */
export function resumeWaitingWork(node: Components): void {
  node.idleSessions.review();
  node.reach.review();
  node.seat.review();
  node.offerSoon();
}

/** Called when a snapshot has brought a cluster ID. The peers have ignored all earlier heartbeats. */
export function enterCluster(node: Components): void {
  node.stateChecksums.clear();
  node.introductions.renew();
}

/** Checksums the state machine and logs its errors after it has applied an instance. */
export function auditStateMachine(node: Components, instanceNumber: number): void {
  node.stateChecksums.applied(instanceNumber);
  for (const mistake of node.state.runner.takeMistakes()) {
    const text = `the state machine has made a mistake in instance ${instanceNumber}: ${mistake}`;
    node.out.put({ kind: "trouble", text });
  }
}

/** Adds the durable state of the components to that of the chain. */
export function saveComponents(
  { seat, recollections, copies }: Components,
  { instanceNumber, snapshot, acceptor }: Pick<NodeState, "instanceNumber" | "snapshot" | "acceptor">,
): NodeState {
  const peers = recollections.save();
  const { memory, wasMember, leaseWindowMs } = seat.save();
  const saved: Draft<NodeState> = { memory, wasMember, leaseWindowMs, instanceNumber, snapshot, acceptor };
  if (peers.length > 0) saved.peers = peers;
  if (seat.hasLeftFounding) saved.hasLeftFounding = true;
  return Object.assign(saved, copies.save());
}

/** Restarts an unfinished bootstrap if the configured initial members have changed since `state` was saved. */
export function reconcileBootstrap(node: Components, state: NodeState): NodeState {
  if (!node.foundings.isOutdated(state)) return state;
  const snapshot = { ...state.snapshot, members: node.state.members.save() };
  // The old storage ID may still be admitted to the abandoned cluster, so use a new one.
  return { ...state, snapshot, memory: node.seat.memory, hasLeftFounding: true };
}
