import type { PaxosClient, WatchEvent } from "../../client/client.ts";
import type { WatchOptions } from "../../client/options.ts";
import { FALLBACK_GAP } from "../../protocol/instance_numbers.ts";
import { ReportedError } from "../../platform/errors.ts";

const READ_MS = 60_000;

/** Watches a key, and adds its current value after the gap of a replaced cluster: the last value before that gap may be lost. */
export async function* watchAcrossRecovery(
  client: Pick<PaxosClient, "get" | "watch">,
  options: WatchOptions & { readonly signal: AbortSignal },
): AsyncGenerator<WatchEvent, void, void> {
  const { from, signal, ...target } = options;
  const aborted = new Promise<null>((resolve) => signal.addEventListener("abort", () => resolve(null)));
  // A replay from the start begins with a gap, which says nothing about a recovery.
  let isReplayStart = from === 0;
  for await (const event of client.watch(options)) {
    yield event;
    // Before protocol version 3, only the size of the gap shows a recovery. A smaller limit would repeat values.
    if (event.kind === "gap" && !isReplayStart && (event.from === 0 || event.to - event.from > FALLBACK_GAP / 2)) {
      const found = await Promise.race([client.get({ ...target, timeoutMs: READ_MS }), aborted]);
      if (found === null) return;
      if (found.outcome !== "value") {
        throw new ReportedError(`The cluster was replaced, and its value cannot be read: ${found.reason}.`);
      }
      const instanceNumber = found.instanceNumber ?? event.to;
      // The watch itself delivers what was chosen after the gap.
      if (instanceNumber <= event.to) yield { kind: "update", instanceNumber, value: found.value };
    }
    isReplayStart = false;
  }
}
