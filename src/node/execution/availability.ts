// What clients hear from a node that has no state to serve: it differs from that of the majority, or has not arrived
// yet.
import type { Requester } from "../replication/pending_updates.ts";
import type { ClientRequest } from "../../protocol/requests.ts";
import type { ServingNode } from "./serving_node.ts";
import { redirection, refuse, respond } from "./replies.ts";

/** Tells the client to ask another node, if this one must not handle the request. Returns whether it did. */
export function rejectIfUnavailable(node: ServingNode, requester: Requester, { operation }: ClientRequest): boolean {
  const reason = whyUnavailable(node);
  if (reason === null || operation === "status" || operation === "explain") return false;
  if (!["propose", "remove", "advance", "watch", "changes"].includes(operation)) {
    refuse(node, requester, "busy", reason);
    return true;
  }
  // A refusal would mean "not chosen", but this node may have proposed an earlier copy of the request.
  redirectToServingPeer(node, requester);
  return true;
}

/** Sends the client to another node if this one has only an empty store. Returns whether it did. */
export function refuseUntilReceived(node: ServingNode, requester: Requester): boolean {
  const { name, state, replication: { transfer } } = node;
  if (state.clusterId !== undefined) return false;
  const what = transfer.stage === null ? "has not joined its cluster yet" : "is receiving the store";
  refuse(node, requester, "busy", `node ${name} ${what}: try again later, or ask another node`);
  return true;
}

function whyUnavailable(node: ServingNode): string | null {
  return node.replication.stateChecksums.verdict ?? whyEmpty(node);
}

/**
 * Redirects to a peer that serves, or stays silent. It never refuses: a client that watches an idle key would hear
 * nothing else, and give up.
 */
export function redirectToServingPeer(node: ServingNode, requester: Requester): void {
  const donor = node.replication.transfer.report?.from;
  const peer = node.peers.find((name) => donor === undefined ? isServing(node, name) : name === donor);
  const redirect = redirection(node, peer ?? null);
  if (redirect !== null) respond(node, requester, redirect);
}

/** A local read would report that no key exists, for as long as the transfer takes. */
function whyEmpty({ name, state, replication: { transfer } }: ServingNode): string | null {
  return transfer.stage !== null && state.clusterId === undefined
    ? `node ${name} is still receiving the store: try again later, or ask another node`
    : null;
}

function isServing({ membership: { heartbeats } }: ServingNode, name: string): boolean {
  const hello = heartbeats.of(name);
  return hello !== null && hello.outvotedAt === undefined;
}
