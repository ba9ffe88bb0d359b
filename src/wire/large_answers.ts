// What a client gets by datagram if its answer fits into none.
import { excerptOf } from "../node/state/limits.ts";
import { type ClientResponse, OPEN_ID } from "../node/requests.ts";

/** The reason with which a node sends a client to its TCP port. Clients know these words. */
export const ASK_OVER_TCP = "the answer is too large for a datagram: ask over TCP";

/** Returns a short answer in place of a large one; `null` if there is none that is true. */
export function shortAnswer(response: ClientResponse): ClientResponse | null {
  const { requestId, node } = response;
  // A refusal would say that the update was not chosen.
  if (response.result === "proposed") return null;
  // Clients of the first release have no connections, and would take the node for dead.
  if (response.result === "status" && !requestId.startsWith(OPEN_ID)) {
    return { ...response, value: response.value && excerptOf(response.value) };
  }
  return { result: "refused", reason: ASK_OVER_TCP, requestId, node };
}
