// The request for changes of the built-in store, and its answers.
import { type ChangesResult, EVEN_IF_CLOSED, type GapResult, UNCHECKED } from "../../protocol/requests.ts";
import type { KeyChange } from "../../store/rows/changes.ts";
import { compareKeys } from "../../common/key_order.ts";
import { revisionOf } from "../../store/steps.ts";
import { read } from "../calls/reads.ts";
import type { Router } from "../routing/router.ts";
import { type Judge, refusedRead } from "../transport/answers.ts";
import { type CallOptions, DEFAULT_TIMEOUT_MS } from "../api/options.ts";
import type { GetOutcome } from "../api/outcomes.ts";
import { entryOf } from "./encoding.ts";
import type { KvUpdate } from "./types.ts";

/** @internal */
export interface ChangesOptions extends CallOptions {
  readonly key: string;
  readonly prefix: boolean;
  /** Only changes with a higher revision are of interest. */
  readonly after: number;
  /**
   * Whether to wait for a change until the timeout. By default the first node that has reached `after` answers at once.
   */
  readonly waits?: boolean;
  readonly signal?: AbortSignal;
}

/** @internal */
export type ChangesOutcome =
  | Omit<ChangesResult, "result"> & { readonly outcome: "value" }
  | Omit<GapResult, "result"> & { readonly outcome: "gap" }
  | Exclude<GetOutcome, { outcome: "value" }>;

/** Implements `client.changes`. */
export async function readChanges(router: Router, options: ChangesOptions): Promise<ChangesOutcome> {
  const { key, prefix, after, waits, node, timeoutMs = DEFAULT_TIMEOUT_MS, signal } = options;
  const question = { operation: "changes", key, prefix, after, timeoutMs: waits ? Math.ceil(timeoutMs) : 0 } as const;
  if (!waits) return await read(router, question, changesJudge(), options, signal);
  const nodes = await router.candidates(node);
  const asked = UNCHECKED in options ? { ...question, ...EVEN_IF_CLOSED } : question;
  const found = await router.ask(nodes, asked, performance.now() + timeoutMs, changesJudge(), { signal });
  return found?.value ?? { outcome: "unknown", reason: "nothing has changed, or no node has answered" };
}

/**
 * Returns a judge for one call. A gap is inconclusive, as another node's history may be longer; it keeps the lowest
 * `oldest` seen.
 */
function changesJudge(): Judge<ChangesOutcome> {
  const gap = { outcome: "gap" as const, oldest: Infinity };
  return (response) => {
    if (response.result === "gap") {
      gap.oldest = Math.min(gap.oldest, response.oldest);
      return { kind: "inconclusive", value: gap };
    }
    if (response.result !== "changes") return refusedRead(response);
    const { changes, through, more, times } = response;
    return {
      kind: "final",
      value: { outcome: "value", changes, through, ...(more && { more }), ...(times && { times }) },
    };
  };
}

/** Returns the lowest revision after which changes can be read; `null` if no node says. */
export async function oldestRevision(
  source: { changes(options: ChangesOptions): Promise<ChangesOutcome> },
  options: Omit<ChangesOptions, "after" | "waits">,
): Promise<number | null> {
  const found = await source.changes({ ...options, after: 0 });
  return found.outcome === "gap" ? found.oldest : found.outcome === "value" ? 0 : null;
}

/** Groups changes by their revision. */
export function updatesOf(changes: readonly KeyChange[]): KvUpdate[] {
  const byRevision = new Map<number, Map<string, KeyChange>>();
  for (const change of changes) {
    const revision = revisionOf(change);
    byRevision.set(revision, (byRevision.get(revision) ?? new Map()).set(change[0], change));
  }
  return Array.from(byRevision, ([revision, byKey]) => {
    const sorted = [...byKey.values()].sort(([a], [b]) => compareKeys(a, b));
    const written = sorted.flatMap((change) => change[1] === null ? [] : [entryOf(change)]);
    return { revision, written, deleted: sorted.flatMap(([key, value]) => value === null ? [key] : []) };
  });
}

export const REPLACED = "the cluster was recovered or re-created";
export const NO_HISTORY = "the history no longer reaches back that far, or a recovery or a large restore came between";

export function notReached(last: number): string {
  return `this cluster has only reached revision ${last}, so it may have been re-created`;
}

export function gapText(after: number, why: string, oldest: number | null, advice: string): string {
  const start = oldest === null ? "" : ` The history can be read after revision ${oldest}.`;
  return `The changes after revision ${after} are not available: ${why}.${start} ${advice}.`;
}
