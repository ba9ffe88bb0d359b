// What flow control needs to know about the messages of a node.
import type { StreamKind } from "../protocol/chunks.ts";
import type { PeerMessage, SyncMessage } from "../protocol/messages.ts";

/** Returns a message's kind of stream, and a key that it shares with the messages that repeat it. */
export function classify(message: PeerMessage): readonly [kind: StreamKind, key: string] {
  if (message.type === "accept" || message.type === "promise") {
    const { type, instanceNumber, proposalId, ticket } = message;
    return ["proposal", `${type} ${instanceNumber} ${proposalId.number} ${ticket}`];
  }
  if (message.type !== "sync" && message.type !== "snapshot") return ["message", message.type];
  const [slice, answers] = message.type === "sync" ? [message.piece?.slice, null] : [message.slice, message.answers];
  // The first page comes with the donor's current instance, so `since` differs when it is repeated.
  if (slice !== undefined) return ["slice", JSON.stringify([slice.page?.cursor ?? slice.since, answers])];
  if (message.type === "snapshot") return ["message", `snapshot ${answers}`];
  if (message.run !== undefined) return ["message", `run ${message.run.instanceNumber}`];
  return ["message", `sync ${message.updates?.[0]?.session} ${message.updates?.length}`];
}

/** These messages say whether their sender has flow control. They go only to peers that ignore unknown keys. */
export function reportsFlowControl(message: PeerMessage): message is SyncMessage & PeerMessage {
  if (message.type !== "sync") return false;
  const { fetch, hello } = message;
  // A joining node has no initial members, and gets no echo until it is admitted.
  return hello === undefined ? fetch !== undefined : hello.echoMs !== undefined || hello.founders === undefined;
}
