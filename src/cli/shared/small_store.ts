import type { PaxosClient } from "../../client/client.ts";
import { UsageError } from "../../platform/errors.ts";
import { keyError, MAX_COMMAND_BYTES, MAX_SHORT_KEY_UNITS, tooLarge } from "../../state/limits.ts";

/** A cluster that does not answer by then is left to the request itself. */
const MAX_WAIT_MS = 2000;

/**
 * Throws a `UsageError` if the key or the size needs a quota, and the cluster has none. A refusal by the nodes would exit with 1, which
 * scripts take for a missing key or a failed condition.
 */
export async function checkSmallStore(
  client: PaxosClient,
  { key = "", bytes = 0 }: { readonly key?: string | undefined; readonly bytes?: number },
  timeoutMs: number = MAX_WAIT_MS,
): Promise<void> {
  const problem = keyError(key, MAX_SHORT_KEY_UNITS) ?? tooLarge(bytes, MAX_COMMAND_BYTES);
  if (problem === null) return;
  const found = await client.quota({ timeoutMs: Math.min(timeoutMs, MAX_WAIT_MS) });
  const isSmall = found.outcome === "value" ? found.quota === null : found.outcome === "refused" && found.unsupported;
  if (isSmall) throw new UsageError(problem);
}
