// What clients hear from a node whose state differs from that of the majority.
import type { Asker } from "../node/pending_updates.ts";
import type { ClientRequest } from "../node/requests.ts";
import type { ChainView } from "./chain_view.ts";
import { redirection, refuse, respond } from "./replies.ts";

/** Returns whether the node is outvoted and must not handle the request. The client is then told to ask another node. */
export function turnsAway(node: ChainView, asker: Asker, { operation }: ClientRequest): boolean {
  if (node.stateChecksums.outvotedAt === undefined || operation === "status" || operation === "explain") return false;
  if (!["propose", "remove", "advance", "watch", "changes"].includes(operation)) {
    refuse(node, asker, "busy", node.stateChecksums.verdict!);
    return true;
  }
  // A refusal would mean "not chosen", but this node may have proposed an earlier copy of the request.
  sendElsewhere(node, asker);
  return true;
}

/** Redirects to a peer that serves, or stays silent. A client ends its watch if a refusal is all that it hears, as it is for an idle key. */
export function sendElsewhere(node: ChainView, asker: Asker): void {
  const redirect = redirection(node, node.peers.find((name) => isServing(node, name)) ?? null);
  if (redirect !== null) respond(node, asker, redirect);
}

function isServing({ heartbeats }: ChainView, name: string): boolean {
  const hello = heartbeats.of(name);
  return hello !== null && hello.outvotedAt === undefined;
}
