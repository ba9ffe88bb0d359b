// Finishes the calls of a node's own client before that node stops.
import { ROUTER } from "../api/on_behalf.ts";
import type { PaxosClient } from "../client.ts";
import { DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { Router } from "../routing/router.ts";
import { isLongPoll } from "../transport/retry_timing.ts";
import { sleep } from "../../system/platform/steady_timers.ts";

/**
 * How long `drain` waits for reads. One that is cut off can safely be refused, and watches and lease waits read too, in
 * vain if there is no quorum.
 */
const DRAIN_READS_MS = 250;
const POLL_MS = 4;

export function routerOf(client: PaxosClient): Router {
  return client[ROUTER] as Router;
}

/** Refuses new calls, and waits for those in progress. A write with the default timeout gets all of its time. */
export async function drain(client: PaxosClient): Promise<void> {
  const router = routerOf(client);
  router.isStopping = true;
  const beganMs = performance.now();
  const isReading = () =>
    [...router.exchange.pending.values()].some(({ request }) =>
      !isLongPoll(request) && !(request.operation === "status" && request.reach)
    );
  const limitMs = () => router.isBusy ? DEFAULT_TIMEOUT_MS : isReading() ? DRAIN_READS_MS : 0;
  // A call that has just begun shows only after some microtasks. The polls count too, as a test may stop the clock.
  let polls = 0;
  do await sleep(POLL_MS, true); while (Math.max(performance.now() - beganMs, POLL_MS * polls++) < limitMs());
}
