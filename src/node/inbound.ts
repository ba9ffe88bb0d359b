// Filters incoming peer messages, and routes those that are not part of Paxos.
import type { Parts } from "./parts.ts";
import type { ChainMessage, PeerMessage } from "./messages.ts";
import type { ClientAddress } from "./ports.ts";
import type { ClientRequest } from "./requests.ts";
import { isPrematureSnapshot } from "./versions/protocol_v1.ts";

/** The single entry point for requests from clients. */
export function serve(node: Parts, from: ClientAddress, request: ClientRequest): void {
  if (node.identity.serves(from, request)) node.clients.receive(from, request);
}

/** The single entry point for messages from the network. No part or strategy sees a message earlier. */
export function deliver(node: Parts, from: string, message: PeerMessage): void {
  if (!node.identity.admits(from, message)) return;
  node.clients.heard(from);
  node.rollbackDetector.heard(from);
  if (!isPrematureSnapshot(message)) node.receive(from, message);
  node.quorumCheck.heard(from, message);
}

/** Returns why the message must be dropped, or `null` if its versions and its sender's cluster match this node's. */
export function reasonToDrop(node: Parts, from: string, message: PeerMessage): string | null {
  if (!node.upgrade.understands(from, message)) return "of a later version";
  if (!node.machines.understands(from, message)) return "of another state machine";
  const isVote = "proposalId" in message || (message.type === "position" && node.state.members.find(from));
  if ((isVote || "decidedId" in message) && !node.bootstrap.admits(from, message)) {
    return "its sender has not shown yet that it belongs to this cluster";
  }
  return null;
}

/** Routes a synchronization, membership or poll message to its part, or to the base class of the chain. */
export function route(
  node: Parts,
  from: string,
  message: Exclude<PeerMessage, ChainMessage>,
  passToChain: () => void,
): void {
  switch (message.type) {
    case "sync":
      node.bootstrap.heard(from);
      return message.hello === undefined ? passToChain() : node.heartbeats.receive(from, message.hello);
    case "snapshot": {
      if (!node.bootstrap.hear(from, message)) return node.out.drop("snapshot: of another cluster");
      passToChain();
      node.voter.receiveAnswer(from, message);
      // The snapshot may have verified the sender's cluster, which releases its held message.
      const held = node.bootstrap.release(from);
      return held === null ? undefined : node.receive(from, held);
    }
    case "join":
      return node.voter.receiveJoin(from, message);
    case "position_request":
      return node.polls.receiveRequest(from, message);
    case "position":
      node.polls.receiveAnswer(from, message);
      node.quorumCheck.receivePosition(from, message);
      return node.clients.redirectAll();
  }
}
