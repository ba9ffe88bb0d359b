import type { ClientResponse } from "../protocol/requests.ts";
import { OVER_BUDGET } from "../protocol/responses.ts";
import type { Question } from "./exchange.ts";
import type { BestResponse, Verdict } from "./failover.ts";
import { pause } from "./call_timers.ts";
import type { Router } from "./router.ts";

/** A node renews its budget for large answers this often. */
const PAUSE_MS = 50;

/** Repeats a read that the nodes have throttled, while time remains. A few values of 1 MB are enough to use up a node's budget. */
export async function askWithinBudget<T>(
  router: Router,
  nodes: readonly string[],
  request: Question,
  untilMs: number,
  judge: (response: ClientResponse) => Verdict<T>,
  signal?: AbortSignal,
): Promise<BestResponse<T> | null> {
  while (true) {
    let isThrottled = false;
    const found = await router.ask(nodes, request, untilMs, (response) => {
      if (response.result !== "refused" || response.reason !== OVER_BUDGET) return judge(response);
      isThrottled = true;
      // Another node may be down, and this one will soon answer.
      return { ...judge(response), graceMs: 2 * PAUSE_MS };
    }, signal);
    if (!isThrottled || found?.kind !== "refusal" || untilMs - performance.now() < 4 * PAUSE_MS) return found;
    await pause(PAUSE_MS * (1 + Math.random()));
  }
}
