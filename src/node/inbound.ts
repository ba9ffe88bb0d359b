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

/** Routes a synchronization, membership or poll message to its part. */
export function route(node: Parts & PollHooks, from: string, message: Exclude<PeerMessage, ChainMessage>): void {
  switch (message.type) {
    case "sync":
      return routeSync(node, from, message);
    case "snapshot":
      return node.catchUp(from, message);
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
      node.heartbeats.receive(from, sync.hello);
      return node.bootstrap.review();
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
