// Filters incoming peer messages, and routes those that are not part of Paxos.
import type { Parts } from "./parts.ts";
import type { ChainMessage, PeerMessage } from "../protocol/messages.ts";
import type { ExtensionRequestMessage, PositionMessage } from "../protocol/positions.ts";

/** Hooks for the polls that extend a lease. An override of `receive` would lengthen the path of every vote. */
interface PollHooks {
  /** Returns whether it has answered the request. */
  confirmExtension?(from: string, message: ExtensionRequestMessage): boolean;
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
  if (message.type === "fetch") {
    node.donor.receiveFetch(from, message);
    return null;
  }
  if (message.type === "slice") {
    node.transfer.receiveSlice(from, message);
    return null;
  }
  node.donor.heard(from, message);
  return message.type === "snapshot" ? node.transfer.complete(from, message) : message;
}

/** Routes a synchronization, membership or poll message to its part. */
export function route(node: Parts & PollHooks, from: string, message: Exclude<PeerMessage, ChainMessage>): void {
  switch (message.type) {
    case "sync":
    case "forward": // `StableLeader` takes it earlier. Without that strategy, it only shows a position.
      return node.comparePositions(from, message.instanceNumber);
    case "hello":
      node.heartbeats.receive(from, message.hello);
      return node.bootstrap.review();
    case "slow_run":
    case "overlong":
      return node.runtime.receive(message);
    case "snapshot":
      return node.catchUp(from, message);
    case "join":
      return node.voter.receiveJoin(from, message);
    case "position_request":
      return node.polls.receiveRequest(from, message);
    case "extension_request":
      if (node.confirmExtension?.(from, message)) return;
      return node.polls.receiveProbe(from);
    case "probe":
    case "ticket_request": // `LeadershipTransfer` takes it earlier.
      return node.polls.receiveProbe(from);
    case "position":
      node.polls.receiveAnswer(from, message);
      node.quorumCheck.receivePosition(from, message);
      node.positionHeard?.(from, message);
      return node.clients.redirectAll();
  }
}
