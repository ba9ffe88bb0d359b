// Substitutes for responses that exceed the datagram size limit.
import type { ClientResponse } from "../protocol/requests.ts";
import { truncatedV1Status } from "./protocol_v1.ts";

/** Asks the client to retry over TCP. Clients of 0.2 match this exact text. */
export const ASK_OVER_TCP = "the answer is too large for a datagram: ask over TCP";

/** Returns a substitute that fits in a datagram; `null` if any substitute would misreport the outcome. */
export function shortAnswer(response: ClientResponse): ClientResponse | null {
  const { requestId, node } = response;
  // A refusal would say that the update was not chosen.
  if (response.result === "proposed") return null;
  return truncatedV1Status(response) ?? { result: "refused", reason: ASK_OVER_TCP, cause: "use_tcp", requestId, node };
}
