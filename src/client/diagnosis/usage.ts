// Reports how full the store is, and how far the cluster time is ahead, for `status` and `doctor`.
import { fullness } from "../../node/status/capacity.ts";
import { type StatusFinding, statusFindings } from "../../node/status/findings.ts";
import { type FindingReport, timeAheadNotice } from "../../protocol/diagnostic.ts";
import { counted } from "../../system/platform/counted.ts";
import type { Answer } from "./reports.ts";

/** Returns a part of the status according to the node that is furthest ahead. */
export function latest<Part extends keyof Answer>(answers: readonly Answer[], part: Part): Answer[Part] | undefined {
  return answers.toSorted((a, b) => b.nodeInstanceNumber - a.nodeInstanceNumber).find((one) => one[part])?.[part];
}

/** Describes the store, unless it is empty. */
export function usageSummary(answers: readonly Answer[]): string[] {
  const { bytes = 0, maxBytes = 1, keys = 0, leases = 0 } = latest(answers, "usage") ?? {};
  // In master mode say "key lease", because the line printed above this one is about the master's lease.
  const lease = answers.some(({ mode }) => mode === "master") ? "key lease" : "lease";
  const counts = keys + leases === 0 ? "" : `, ${counted(keys, "key")}, ${counted(leases, lease)}`;
  return bytes + leases === 0 ? [] : [`store: ${fullness(bytes, maxBytes)}${counts}`];
}

/** Returns what the nodes lack. The store is judged by the node that is furthest ahead. */
export function shortages(answers: readonly Answer[]): (StatusFinding & { readonly node: string | null })[] {
  const usage = latest(answers, "usage");
  const timers = latest(answers, "timers");
  const noRoom = answers.find(({ noRoom }) => noRoom)?.noRoom;
  const store = { ...(usage && { usage }), ...(noRoom && { noRoom }), ...(timers && { timers }) };
  const own = answers.flatMap((answer) =>
    statusFindings(answer.name, { ...answer, ...store }).filter(({ source }) =>
      source !== "store" && source !== "timers"
    )
      .map((finding) => ({ ...finding, node: answer.name }))
  );
  return [...own, ...statusFindings("", store, answers).map((finding) => ({ ...finding, node: null }))];
}

const KINDS = {
  store: "full_store",
  timers: "shortage",
  host: "low_capacity",
  "file system": "volatile_state",
  refusals: "shortage",
} as const;

/** Returns the shortages of one level, with the kinds that `doctor --json` prints. */
export function statusFindingsOf(
  answers: readonly Answer[],
  wanted: StatusFinding["level"],
): (FindingReport & { kind: typeof KINDS[keyof typeof KINDS]; node: string | null })[] {
  return shortages(answers).filter(({ level }) => level === wanted)
    .map(({ source, level: _, node, ...finding }) => ({ kind: KINDS[source], node, ...finding }));
}

/** Reports the largest lead, because each node extrapolates the cluster time by itself, and any may run a timer. */
export function timeNotices(answers: readonly Answer[]): (FindingReport & { kind: "other"; node: null })[] {
  const aheadMs = Math.max(0, ...answers.map(({ timeAheadMs = 0 }) => timeAheadMs));
  return aheadMs > 0 ? [{ kind: "other", node: null, ...timeAheadNotice(aheadMs) }] : [];
}
