// Substitutes for responses that exceed the datagram size limit.
import { type ClientResponse, TCP_ID_SUFFIX } from "../requests.ts";

/** Asks the client to retry over TCP. */
export const ASK_OVER_TCP = "the answer is too large for a datagram: ask over TCP";

/** Returns a substitute that fits in a datagram. */
export function shortAnswer(response: ClientResponse): ClientResponse {
  const { requestId, node, clusterId } = response;
  if (response.result === "proposed") {
    // A refusal would say that the update was not chosen. A client might give up at "unknown", so the ID is
    // one that clients ignore in a datagram. Their retries then move to TCP.
    const text = `node ${node} reports "${response.outcome}", but its result is missing`;
    const unknown = { result: "proposed", outcome: "unknown", instanceNumber: null, text, cause: "use_tcp" } as const;
    return { ...unknown, requestId: requestId + TCP_ID_SUFFIX, node, ...(clusterId && { clusterId }) };
  }
  return { result: "refused", reason: ASK_OVER_TCP, cause: "use_tcp", requestId, node };
}

/**
 * Returns a status without the `next` of its diagnostics; `null` if that removes nothing. The advice
 * mostly repeats the text, and must not cost a client without TCP the whole status.
 */
export function withoutAdvice(response: ClientResponse): ClientResponse | null {
  if (response.result !== "status" || response.troubles.every(({ next }) => next === undefined)) return null;
  return { ...response, troubles: response.troubles.map(({ next: _, ...rest }) => rest) };
}
