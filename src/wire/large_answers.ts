// Substitutes for responses that exceed the datagram size limit.
import { excerptOf } from "../node/state/limits.ts";
import { type ClientResponse, OPEN_ID } from "../node/requests.ts";

/** Asks the client to retry over TCP. Older clients match this exact text. */
export const ASK_OVER_TCP = "the answer is too large for a datagram: ask over TCP";

/** Returns a substitute that fits in a datagram; `null` if any substitute would misreport the outcome. */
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
