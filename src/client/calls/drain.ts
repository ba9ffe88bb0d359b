// Finishes the calls of a node's own client before that node stops.
import { DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { Router } from "../routing/router.ts";
import { pause } from "../transport/call_timers.ts";
import { isLongPoll } from "../transport/retry_timing.ts";

/**
 * How long `drain` waits for reads. One that is cut off can safely be refused, and watches and lease waits read too, in
 * vain if there is no quorum.
 */
const DRAIN_READS_MS = 250;

/** Refuses new calls, and waits for those in progress. A write with the default timeout gets all of its time. */
export async function drain(router: Router): Promise<void> {
  router.isStopping = true;
  const beganMs = performance.now();
  const isReading = () =>
    [...router.exchange.pending.values()].some(({ request }) => !isLongPoll(request) && request.operation !== "status");
  const limitMs = () => router.isBusy ? DEFAULT_TIMEOUT_MS : isReading() ? DRAIN_READS_MS : 0;
  // A call that has just begun shows only after some microtasks.
  do await pause(1); while (performance.now() - beganMs < limitMs());
}
