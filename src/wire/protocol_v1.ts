// Responses for clients of 0.1 (protocol version 1), which reject unknown keys and cannot use TCP.
import { type ClientResponse, OPEN_ID } from "../protocol/requests.ts";
import { excerptOf } from "../state/limits.ts";

/** The response keys added after protocol version 1, by result type. */
const LATER_KEYS: Readonly<Record<string, readonly string[]>> = {
  status: [
    "rules",
    "memory",
    "secrets",
    "machine",
    "voters",
    "usage",
    "outvoted",
    "noQuota",
    "capacity",
    "credentials",
    "programs",
    "noRoom",
    "transfer",
    "tcp",
  ],
  opened: ["stale"],
  explained: ["members"],
  proposed: ["cause", "revision", "replaced", "deletedCount", "failedStep", "failure"],
  refused: ["cause"],
};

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
  const later = LATER_KEYS[response.result];
  if (!later?.some((key) => key in response)) return response;
  const entries = Object.entries(response).filter(([key]) => !later.includes(key));
  return Object.fromEntries(entries) as unknown as ClientResponse;
}

/** Truncates an oversized status for a version 1 client, which would otherwise report the node as down. */
export function truncatedV1Status(response: ClientResponse): ClientResponse | null {
  if (response.result !== "status" || response.requestId.startsWith(OPEN_ID)) return null;
  return { ...response, value: response.value && excerptOf(response.value) };
}
