// Filters incoming peer messages, and routes those that are not part of Paxos.
import type { Components } from "./components.ts";
import type { ChainMessage, PeerMessage, SnapshotMessage } from "./messages.ts";
import type { ClientAddress } from "./ports.ts";
import type { ClientRequest } from "./requests.ts";
import { isPrematureSnapshot } from "./versions/protocol_v1.ts";

/** The single entry point for requests from clients. */
export function serve(node: Components, from: ClientAddress, request: ClientRequest): void {
  if (node.identity.serves(from, request)) node.clients.receive(from, request);
}

/** The single entry point for messages from the network. No component or strategy sees a message earlier. */
export function deliver(node: Components, from: string, message: PeerMessage): void {
  if (!node.identity.admits(from, message)) return;
  node.clients.heard(from);
  node.recollections.heard(from);
  if (!isPrematureSnapshot(message)) node.receive(from, message);
  node.reach.heard(from, message);
}

/** Returns why the message must be dropped, or `null` if its versions and its sender's cluster match this node's. */
export function reasonToDrop(node: Components, from: string, message: PeerMessage): string | null {
  if (!node.upgrade.understands(from, message)) return "of a later version";
  if (!node.machines.understands(from, message)) return "of another state machine";
  const isVote = "proposalId" in message || (message.type === "position" && node.state.members.find(from));
  if ((isVote || "decidedId" in message) && !node.foundings.admits(from, message)) {
    return "its sender has not shown yet that it belongs to this cluster";
  }
  return null;
}

/** Routes a synchronization, membership or poll message to its component. */
export function route(
  node: Components & { catchUp(from: string, message: SnapshotMessage): void },
  from: string,
  message: Exclude<PeerMessage, ChainMessage>,
): void {
  switch (message.type) {
    case "sync":
      node.foundings.heard(from);
      if (message.hello !== undefined) return node.introductions.receive(from, message.hello);
      if (message.instanceNumber < node.instanceNumber) node.peerIsBehind(from);
      if (message.instanceNumber > node.instanceNumber) node.peerIsAhead(from);
      return;
    case "snapshot": {
      if (!node.foundings.hear(from, message)) return node.out.drop("snapshot: of another cluster");
      node.catchUp(from, message);
      node.seat.receiveAnswer(from, message);
      // The snapshot may have verified the sender's cluster, which releases its held message.
      const held = node.foundings.release(from);
      return held === null ? undefined : node.receive(from, held);
    }
    case "join":
      return node.seat.receiveJoin(from, message);
    case "position_request":
      return node.polls.receiveRequest(from, message);
    case "position":
      node.polls.receiveAnswer(from, message);
      node.reach.receivePosition(from, message);
      return node.clients.redirectAll();
  }
}
