// What flow control needs to know about the messages of a node.
import type { StreamKind } from "../../protocol/chunks.ts";
import type { HelloMessage, PeerMessage, Slice } from "../../protocol/messages.ts";

/** Returns a message's kind of stream, and a key that it shares with the messages that repeat it. */
export function classify(message: PeerMessage): readonly [kind: StreamKind, key: string] {
  if (message.type === "accept" || message.type === "promise") {
    const { type, instanceNumber, proposalId } = message;
    const ticket = message.type === "accept" ? message.ticket : undefined;
    return ["proposal", `${type} ${instanceNumber} ${proposalId.number} ${ticket}`];
  }
  if (message.type === "snapshot") {
    const { slice, answers } = message;
    return slice === undefined ? ["message", `snapshot ${answers}`] : ["slice", keyOfSlice(slice, answers)];
  }
  if (message.type === "slice") return ["slice", keyOfSlice(message.slice, null)];
  if (message.type === "slow_run") return ["message", `run ${message.run.instanceNumber}`];
  if (message.type === "forward") {
    return ["message", `forward ${message.updates[0]?.session} ${message.updates.length}`];
  }
  return ["message", message.type];
}

function keyOfSlice({ page, since }: Slice, answers: string | null): string {
  // The first page comes with the donor's current instance, so `since` differs when it is repeated.
  return JSON.stringify([page?.cursor ?? since, answers]);
}

/**
 * Returns whether a heartbeat says if its sender takes chunks. It does once the echo shows that the peers know each
 * other. A joining node has no initial members, and gets no echo until it is admitted.
 */
export function reportsFlowControl({ hello }: HelloMessage): boolean {
  return hello.echoMs !== undefined || hello.founders === undefined;
}
