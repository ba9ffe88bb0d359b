import { ON_PAUSE } from "../api/on_behalf.ts";
import type { OutcomeCode } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { pause } from "../transport/call_timers.ts";

const FIRST_PAUSE_MS = 25;
const MAX_PAUSE_MS = 1000;
/** The share of the timeout that is left for the last attempt. A timeout would make a definite refusal `unknown`. */
const RESERVE_SHARE = 1 / 5;
/** Further calls are refused at once, so that they cannot use up the HTTP service's room for other requests. */
const MAX_WAITING = 256;

/**
 * Repeats a call of the state machine while it awaits a deploy, a migration or an index. Each attempt of a command is
 * refused in the chain, so the next one cannot apply it twice.
 */
export async function rideOut<T extends Readonly<{ outcome: string; code?: OutcomeCode; node?: string | null }>>(
  router: Router,
  timeoutMs: number,
  attempt: (timeoutMs: number) => Promise<T>,
  options: object & { readonly [ON_PAUSE]?: () => void } = {},
): Promise<T> {
  const untilMs = performance.now() + timeoutMs;
  let outcome = await attempt(timeoutMs);
  for (let pauseMs = FIRST_PAUSE_MS; outcome.code === "unavailable"; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    const spareMs = untilMs - performance.now() - RESERVE_SHARE * timeoutMs;
    if (spareMs < FIRST_PAUSE_MS || router.pausedCalls >= MAX_WAITING) break;
    options[ON_PAUSE]?.();
    router.pausedCalls++;
    await pause(Math.min(pauseMs * (1 + Math.random()) / 2, spareMs));
    router.pausedCalls--;
    if (router.exchange.closed || performance.now() >= untilMs) break;
    const next = await attempt(untilMs - performance.now());
    // The retries themselves can fill the client's queue, and that must not hide their reason.
    if (next.outcome !== "not_chosen" || next.node !== null) outcome = next;
  }
  return outcome;
}
