// Responses for clients of 0.1 (protocol version 1), which reject unknown keys and cannot use TCP.
import { type ClientResponse, OPEN_ID } from "../protocol/requests.ts";
import { excerptOf } from "../state/limits.ts";

/** The response keys of protocol version 1, by result type. This list never changes. */
const V1_KEYS: Readonly<Record<string, string>> = {
  status:
    "nodeInstanceNumber value promisedId acceptedId master leaseRemainingMs leaseWaitMs mode pid uptimeMs votes " +
    "members peers troubles",
  opened: "session",
  explained: "nodeInstanceNumber decision",
  proposed: "outcome instanceNumber text",
  refused: "reason",
  value: "value instanceNumber nodeInstanceNumber read",
  updates: "from next updates",
  redirected: "master address",
};
const KNOWN = new Map(
  Object.entries(V1_KEYS).map(([result, keys]) => [result, new Set(`result requestId node ${keys}`.split(" "))]),
);

/** Strips the newer keys, unless the request ID shows that the client tolerates them. */
export function withoutLaterKeys(response: ClientResponse): ClientResponse {
  if (response.requestId.startsWith(OPEN_ID)) return response;
  if (response.result === "explained" && response.decision?.description !== undefined) {
    const { description: _, ...decision } = response.decision;
    return withoutLaterKeys({ ...response, decision });
  }
  if (response.result === "status") {
    response = { ...response, troubles: response.troubles.map(({ kind, about, text }) => ({ kind, about, text })) };
  }
  const known = KNOWN.get(response.result);
  if (known === undefined || Object.keys(response).every((key) => known.has(key))) return response;
  const entries = Object.entries(response).filter(([key]) => known.has(key));
  return Object.fromEntries(entries) as unknown as ClientResponse;
}

/** Truncates an oversized status for a version 1 client, which would otherwise report the node as down. */
export function truncatedV1Status(response: ClientResponse): ClientResponse | null {
  if (response.result !== "status" || response.requestId.startsWith(OPEN_ID)) return null;
  return { ...response, value: response.value && excerptOf(response.value) };
}
