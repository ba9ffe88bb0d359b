import { type FindingReport, timeAheadNotice } from "../../protocol/diagnostic.ts";
import type { Answer } from "./reports.ts";

/** Reports the largest lead, because each node extrapolates the cluster time by itself, and any may run a timer. */
export function timeNotices(answers: readonly Answer[]): (FindingReport & { kind: "other"; node: null })[] {
  const aheadMs = Math.max(0, ...answers.map(({ timeAheadMs = 0 }) => timeAheadMs));
  return aheadMs > 0 ? [{ kind: "other", node: null, ...timeAheadNotice(aheadMs) }] : [];
}
