import type { Hello } from "../../protocol/messages.ts";
import type { NodeView } from "../node_view.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import { V1_PEERS } from "./protocol_v1.ts";

/** Returns whether an upgrade may go ahead without this member: it was never admitted, and has not shown that it lacks support. */
export function isPresumedToSupport(
  { name: self, state: { members } }: NodeView,
  heartbeats: Heartbeats,
  name: string,
  supports: (hello: Hello) => boolean,
): boolean {
  const v1Peers = heartbeats[V1_PEERS];
  if (members.find(name)?.memory !== null || v1Peers.has(name)) return false;
  const hello = heartbeats.last(name);
  if (hello !== null) return supports(hello);
  // An entry that no quorum can accept would block the chain, so only a minority may be unknown.
  return members.hasQuorum((other) => other === self || heartbeats.last(other) !== null || v1Peers.has(other));
}
