// One request for the changes of the built-in store.
import type { ChangesResult, ClientResponse, GapResult } from "../../node/requests.ts";
import { refusedRead } from "../answers.ts";
import type { Verdict } from "../failover.ts";
import type { CallOptions } from "../options.ts";
import type { GetOutcome } from "../outcomes.ts";

/** @internal */
export interface ChangesOptions extends CallOptions {
  readonly key: string;
  readonly prefix: boolean;
  /** Only changes with a higher revision are of interest. */
  readonly after: number;
  /** Whether to wait for a change until the timeout. By default the first node that has reached `after` answers at once. */
  readonly waits?: boolean;
  readonly signal?: AbortSignal;
}

/** @internal */
export type ChangesOutcome =
  | Omit<ChangesResult, "result"> & { readonly outcome: "value" }
  | Omit<GapResult, "result"> & { readonly outcome: "gap" }
  | Exclude<GetOutcome, { outcome: "value" }>;

/** A gap is inconclusive, because another node may have a longer history. */
export function judgeChanges(response: ClientResponse): Verdict<ChangesOutcome> {
  if (response.result === "gap") return { kind: "inconclusive", value: { outcome: "gap", oldest: response.oldest } };
  if (response.result !== "changes") return refusedRead(response);
  return { kind: "final", value: { outcome: "value", changes: response.changes, through: response.through } };
}
