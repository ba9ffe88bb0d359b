// What a client gets by datagram if its answer fits into none.
import { type ClientResponse, OPEN_ID } from "../node/requests.ts";

/** The reason with which a node sends a client to its TCP port. Clients know these words. */
export const ASK_OVER_TCP = "the answer is too large for a datagram: ask over TCP";

/** How much of a text is kept, in UTF-16 units. */
const EXCERPT_UNITS = 100;

/** Returns a short answer in place of a large one; `null` if there is none that is true. */
export function shortAnswer(response: ClientResponse): ClientResponse | null {
  const { requestId, node } = response;
  // A refusal would say that the update was not chosen.
  if (response.result === "proposed") return null;
  // Clients of the first release have no connections, and would take the node for dead.
  if (response.result === "status" && !requestId.startsWith(OPEN_ID)) {
    return { ...response, value: response.value && `${response.value.slice(0, EXCERPT_UNITS).toWellFormed()}...` };
  }
  return { result: "refused", reason: ASK_OVER_TCP, requestId, node };
}
