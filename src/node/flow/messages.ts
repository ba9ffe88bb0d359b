// What flow control needs to know about the messages of a node.
import type { StreamKind } from "../../protocol/chunks.ts";
import type { PeerMessage, Slice } from "../../protocol/messages.ts";
import { helloOf, isFetch, isSync, type Sync } from "../../protocol/sync.ts";

/** Returns a message's kind of stream, and a key that it shares with the messages that repeat it. */
export function classify(message: PeerMessage): readonly [kind: StreamKind, key: string] {
  if (message.type === "accept" || message.type === "promise") {
    const { type, instanceNumber, proposalId, ticket } = message;
    return ["proposal", `${type} ${instanceNumber} ${proposalId.number} ${ticket}`];
  }
  if (message.type === "snapshot") {
    const { slice, answers } = message;
    return slice === undefined ? ["message", `snapshot ${answers}`] : ["slice", keyOfSlice(slice, answers)];
  }
  if (isSync(message, "piece")) return ["slice", keyOfSlice(message.piece.slice, null)];
  if (isSync(message, "run")) return ["message", `run ${message.run.instanceNumber}`];
  if (isSync(message, "forward")) return ["message", `sync ${message.updates[0]?.session} ${message.updates.length}`];
  return ["message", message.type];
}

function keyOfSlice({ page, since }: Slice, answers: string | null): string {
  // The first page comes with the donor's current instance, so `since` differs when it is repeated.
  return JSON.stringify([page?.cursor ?? since, answers]);
}

/** These messages say whether their sender has flow control. */
export function reportsFlowControl(message: PeerMessage): message is Sync<"heartbeat"> | Sync<"fetch"> {
  const hello = helloOf(message);
  // A joining node has no initial members, and gets no echo until it is admitted.
  return hello === undefined ? isFetch(message) : hello.echoMs !== undefined || hello.founders === undefined;
}
