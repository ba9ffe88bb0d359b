// Starts, wakes, saves and restores the parts on behalf of `Chain`.
import { Forecast } from "./replication/forecast.ts";
import type { Parts } from "./parts.ts";
import type { Draft } from "../common/draft.ts";
import { LINKS_CHANGED } from "./replication/links.ts";
import type { NodeState } from "./node_state.ts";
import type { TimerName } from "./outbox.ts";
import { ROOM_CHANGED } from "./replication/room.ts";

export function startParts(node: Parts): void {
  const { leaseGuard, env } = node;
  const nowMs = env.now();
  leaseGuard.begin(node.voter.storageId, nowMs, leaseGuard.savedWindowMs);
  node.proposals.forecast = () => Forecast.of(node.state);
  node.clients.skipped();
  node.idleSessions.review();
  node.room.measure();
  node.runtime.review();
  node.copies.start();
  node.rollbackDetector.start();
  node.voter.review();
  node.bootstrap.start();
  // Add a millisecond, so that a timer that fires slightly early still sees the deadline as passed.
  const waitMs = leaseGuard.waitMs(nowMs);
  if (waitMs > 0) node.out.setTimer("lease" satisfies TimerName, waitMs + 1);
  node.offerSoon();
  node.heartbeats.greet();
  node.syncSchedule.start();
}

/** Heartbeats are driven from here, so that they work with any set of strategies. */
export function dispatchTimer(node: Parts, name: TimerName): void {
  if (name === "join") {
    node.bootstrap.askAgain();
    resumeWaitingWork(node);
  }
  if (name === "lease") node.offerSoon();
  if (name === "recall") node.rollbackDetector.review();
  if (name === "move") node.copies.askAgain(node.rollbackDetector.isAsking);
  if (name === "fetch") node.transfer.askAgain();
  if (name === ROOM_CHANGED) node.room.measure();
  if (name === "poll") node.polls.askAgain();
  if (name === "reach") node.quorumCheck.askAgain();
  if (name === LINKS_CHANGED) {
    // An update that is held back causes no prepare, which would show that the majority is gone.
    node.expectReplies(node.links?.silentPeers ?? []);
    node.offerSoon();
  }
  node.runtime.timerFired(name);
  node.clients.timerFired(name);
  if (name !== "sync") return;
  node.room.measure();
  node.heartbeats.greet();
  node.identity.timePasses();
  node.stateChecksums.timePasses();
}

/** Retries everything that a change of the replicated state may have unblocked. */
export function resumeWaitingWork(node: Parts): void {
  node.room.review();
  node.transfer.endIfObsolete();
  node.idleSessions.review();
  node.quorumCheck.review();
  node.voter.review();
  node.runtime.review();
  node.offerSoon();
}

/** Called when a snapshot has brought a cluster ID. The peers have ignored all earlier heartbeats. */
export function enterCluster(node: Parts): void {
  node.heartbeats.renew();
  node.voter.resetBackoff();
}

/** Checksums the state machine and logs its errors after it has applied an instance. */
export function auditStateMachine(node: Parts, instanceNumber: number): void {
  node.stateChecksums.applied(instanceNumber);
  for (const { text, redactedText } of node.state.runner.takeMistakes()) {
    const subject = `the state machine has made a mistake in instance ${instanceNumber}`;
    node.out.put({ kind: "trouble", text: `${subject}: ${text}`, redactedText: `${subject}: ${redactedText}` });
  }
}

/** Adds the durable state of the parts to that of the chain. */
export function saveParts(
  { voter, rollbackDetector, copies, identity, bootstrap, stateChecksums: { outvotedAt } }: Parts,
  { instanceNumber, snapshot, acceptor }: Pick<NodeState, "instanceNumber" | "snapshot" | "acceptor">,
): NodeState {
  const peers = rollbackDetector.save();
  const { memory, wasMember, leaseWindowMs } = voter.save();
  const saved: Draft<NodeState> = { memory, wasMember, leaseWindowMs, instanceNumber, snapshot, acceptor };
  if (peers.length > 0) saved.peers = peers;
  if (outvotedAt !== undefined) saved.outvotedAt = outvotedAt;
  return Object.assign(saved, copies.save(), identity.succession.tell(), bootstrap.save());
}

/** An empty node belongs to no cluster, so it takes its members from its present options. */
export function withOptions({ state }: Parts, saved: NodeState): NodeState {
  if (saved.instanceNumber > 0) return saved;
  return { ...saved, snapshot: { ...saved.snapshot, members: state.members.save() } };
}
