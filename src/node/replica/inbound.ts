// Filters incoming peer messages, and routes those that are not part of Paxos.
import type { Parts } from "./parts.ts";
import type { ChainMessage, PeerMessage, SyncMessage } from "../protocol/messages.ts";
import type { PositionMessage, PositionRequestMessage } from "../protocol/positions.ts";
import { classifySync, isSync } from "../protocol/sync.ts";

/** Hooks for the polls that extend a lease. An override of `receive` would lengthen the path of every vote. */
interface PollHooks {
  /** Returns whether it has answered the request. */
  confirmExtension?(from: string, message: PositionRequestMessage): boolean;
  positionHeard?(from: string, message: PositionMessage): void;
}

/**
 * Filters a message from the network. Only an override of `step`, such as that of `Thrifty`, sees it earlier. Returns
 * the message for `Chain.receive`; `null` if it was dropped or fully handled.
 */
export function admit(node: Parts, from: string, received: PeerMessage): PeerMessage | null {
  const message = screen(node, from, received);
  if (message === null || !node.identity.admits(from, message)) return null;
  node.clients.heard(from);
  return message;
}

/** Handles the messages of a transfer. Returns the message for the other parts, if there is one. */
function screen(node: Parts, from: string, message: PeerMessage): PeerMessage | null {
  if (!node.stateChecksums.allows(message)) return null;
  if (isSync(message, "fetch")) {
    node.donor.receiveFetch(from, message.fetch);
    return null;
  }
  if (isSync(message, "piece")) {
    node.transfer.receiveSlice(from, message);
    return null;
  }
  node.donor.heard(from, message);
  return message.type === "snapshot" ? node.transfer.complete(from, message) : message;
}

interface DropReason {
  readonly text: string;
  readonly isRoutine?: boolean;
}

/** Returns why the message must be dropped, or `null` if its sender's state machine and cluster match this node's. */
export function reasonToDrop(node: Parts, from: string, message: PeerMessage): DropReason | null {
  if (!node.machines.understands(from, message)) return { text: "of another state machine" };
  const isVote = "proposalId" in message || (message.type === "position" && node.state.members.find(from));
  if ((isVote || "decidedId" in message) && !node.bootstrap.admits(from, message)) {
    return { text: "its sender has not shown yet that it belongs to this cluster", isRoutine: true };
  }
  return null;
}

/** Routes a synchronization, membership or poll message to its part. */
export function route(node: Parts & PollHooks, from: string, message: Exclude<PeerMessage, ChainMessage>): void {
  switch (message.type) {
    case "sync":
      node.bootstrap.heard(from);
      return routeSync(node, from, message);
    case "snapshot": {
      if (!node.bootstrap.hear(from, message)) return node.out.drop("snapshot: of another cluster");
      node.catchUp(from, message);
      node.voter.receiveAnswer(from, message);
      // The snapshot may have verified the sender's cluster, which releases its held message.
      const held = node.bootstrap.release(from);
      return held === null ? undefined : node.receive(from, held);
    }
    case "join":
      return node.voter.receiveJoin(from, message);
    case "position_request":
      if (node.confirmExtension?.(from, message)) return;
      return node.polls.receiveRequest(from, message);
    case "position":
      node.polls.receiveAnswer(from, message);
      node.quorumCheck.receivePosition(from, message);
      node.positionHeard?.(from, message);
      return node.clients.redirectAll();
  }
}

function routeSync(node: Parts, from: string, message: SyncMessage): void {
  const { kind, sync } = classifySync(message);
  switch (kind) {
    case "heartbeat":
      return node.heartbeats.receive(from, sync.hello);
    case "run":
      return node.runtime.receive({ run: sync.run });
    case "overlong":
      return node.runtime.receive({ overlong: sync.overlong });
    default:
      // `Chain.receive` has already learned a decision. `StableLeader`, `screen`, `Identity` and `FlowControl` take the
      // other kinds earlier. One that gets here, as a forward does in a node without that strategy, is only a position.
      kind satisfies "position" | "decision" | "forward" | "fetch" | "piece" | "successor" | "flow";
      return node.comparePositions(from, sync.instanceNumber);
  }
}
