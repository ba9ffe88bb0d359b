// Reads and sets the limit on the size of the store.
import { MAX_QUOTA_BYTES, MIN_QUOTA_BYTES } from "../../store/limits.ts";
import { BRIEF_STATUS, type StoreUsage } from "../../protocol/requests.ts";
import { noAnswer, refusedRead } from "../transport/answers.ts";
import type { Verdict } from "../transport/failover.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { GetOutcome, ProposeOutcome, QuotaOutcome } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { proposeUpdate } from "./writes.ts";

/** `read` is a linearizable read. The node that answers it has applied every earlier change of the quota. */
export async function readQuota(
  router: Router,
  { node, timeoutMs = DEFAULT_TIMEOUT_MS }: CallOptions,
  read: () => Promise<GetOutcome>,
): Promise<QuotaOutcome> {
  const untilMs = performance.now() + timeoutMs;
  const current = await read();
  if (current.outcome === "unknown" || (current.outcome === "refused" && router.isStopping)) return current;
  // The read is refused if its key has a binary value.
  const nodes = await router.candidates(current.outcome === "value" ? current.node : node);
  const found = await router.ask(
    nodes,
    BRIEF_STATUS,
    untilMs,
    (response): Verdict<QuotaOutcome> =>
      response.result === "status"
        ? { kind: response.votes ? "final" : "inconclusive", value: quotaOf(response.usage!, response.node) }
        : refusedRead(response),
  );
  return found?.value ?? { outcome: "unknown", reason: noAnswer(nodes, router.waitedMs(timeoutMs, untilMs)) };
}

function quotaOf({ bytes, maxBytes, keys }: StoreUsage, node: string): QuotaOutcome {
  return { outcome: "value", quota: maxBytes, bytes, maxBytes, keys, node };
}

export async function setQuota(router: Router, bytes: number, options: CallOptions): Promise<ProposeOutcome> {
  if (!Number.isInteger(bytes) || bytes < MIN_QUOTA_BYTES || bytes > MAX_QUOTA_BYTES) {
    throw new RangeError(
      `the quota is ${bytes}: use a whole number of bytes from ${MIN_QUOTA_BYTES} to ${MAX_QUOTA_BYTES}`,
    );
  }
  const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  return await proposeUpdate(router, null, { timeoutMs, ...(node !== undefined && { node }) }, [], bytes);
}
