import { REACH_MS } from "../../node/status/health.ts";
import { timeoutMs } from "./arguments.ts";

export const STATUS_TIMEOUT = {
  "timeout TIME": "how long to wait for each node's answer, at least 500ms (default: 1s)",
} as const;

/** A node waits `REACH_MS` for a silent peer, so with less time a live node would seem to be down too. */
export function statusTimeoutMs(time: string = "1"): number {
  return Math.max(timeoutMs(time), REACH_MS + 100);
}
