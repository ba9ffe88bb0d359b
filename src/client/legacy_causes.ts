import type { ClientResponse } from "../protocol/requests.ts";
import { causeOfResult } from "../state/refusals.ts";
import { ASK_OVER_TCP } from "../wire/large_answers.ts";

/** Infers the error code from the wording of a response, for nodes of 0.1 and 0.2, which send no `cause`. */
export function legacyCauseOf(response: ClientResponse): string | undefined {
  if (response.result === "proposed") {
    return response.text?.startsWith("too many clients are at work ") ? "busy" : causeOfResult(response.text ?? "");
  }
  if (response.result !== "refused") return undefined;
  if (response.reason === ASK_OVER_TCP) return "use_tcp";
  if (response.reason.startsWith("the state machine cannot read ")) return "refused";
  if (/^the datagram|^node \S+ (belongs to cluster|cannot be removed:) /.test(response.reason)) return "invalid";
  return /^the (value|answer) takes \d+ bytes /.test(response.reason) ? "too_large" : undefined;
}
