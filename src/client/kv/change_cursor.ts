// Follows the changes of a key or prefix from a listing on: for watches, backups and Consul's transactions.
import type { ChangesResult } from "../../protocol/requests.ts";
import type { KeyChange } from "../../store/rows/changes.ts";
import { revisionOf } from "../../store/steps.ts";
import { pause } from "../transport/call_timers.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import type { ChangesOptions, ChangesOutcome } from "./changes.ts";
import { BUSY_PAUSE_MS } from "../transport/timing.ts";

/** How often a watcher asks while every node has too many watches to let it wait. */
const POLL_MS = 1000;
/** The pause before `advanceTo` asks a node that lags, or has used up its budget for large answers. */
const BUSY_MS = 25;

export interface ChangeSource {
  changes(options: ChangesOptions): Promise<ChangesOutcome>;
  /** Changes when the cluster is recovered or re-created; `undefined` while it is unknown. */
  readonly clusterId: string | number | undefined;
}

/** Why asking again would not help. After a gap or a replaced cluster, the caller needs a new listing. */
export type Stop =
  | { readonly kind: "gap"; readonly oldest: number }
  | { readonly kind: "replaced" }
  | { readonly kind: "refused"; readonly reason: string };
/** The nodes are busy or silent. */
export type Stall = { readonly kind: "stalled"; readonly failure: ReadFailure };
type Batch = { readonly kind: "changes"; readonly changes: readonly KeyChange[] };
type Call = Omit<ChangesOptions, "key" | "prefix" | "after">;

interface Limits {
  /** How long busy nodes are asked again without progress. By default, they are not. */
  readonly retryMs?: number;
  /** No request begins after this value of `performance.now()`. */
  readonly untilMs?: number;
}

const TOO_BUSY: Stall = { kind: "stalled", failure: { outcome: "unknown", reason: "the nodes are too busy" } };

/** Delivers each change once and in order, and only from the cluster in which it began. */
export class ChangeCursor {
  /** Whether the last answer left out changes because of its size limit. */
  hasMore = false;
  /** The times of the instances in the last answer. */
  times: ChangesResult["times"];
  #clusterId: ChangeSource["clusterId"];

  /** The caller has every change up to the revision `position`. */
  constructor(
    private readonly source: ChangeSource,
    private readonly target: Pick<ChangesOptions, "key" | "prefix">,
    public position: number,
  ) {
    this.#clusterId = source.clusterId;
  }

  /**
   * Returns whether the cluster has been replaced. The position is then meaningless, because the new one may reuse
   * revisions.
   */
  isReplaced(): boolean {
    return (this.#clusterId ??= this.source.clusterId) !== this.source.clusterId;
  }

  /** Returns the next changes, which may be none. It pauses if the nodes are busy, so it can be called in a loop. */
  async next(call: Omit<Call, "waits">, waitMs = 0): Promise<Batch | Stop> {
    const after = this.position;
    const waits = waitMs > 0;
    const first = await this.#ask(waits ? { ...call, waits, timeoutMs: waitMs } : call);
    const isRefused = first.kind === "refused" || (first.kind === "stalled" && !isTimeout(first));
    // After a refusal or a gap, ask again without waiting. Other nodes may have been silent only because nothing has
    // changed.
    const found = waits && (isRefused || first.kind === "gap") ? await this.#ask(call) : first;
    if (found.kind !== "changes" && found.kind !== "stalled") return found;
    const changes = found.kind === "changes" ? found.changes : [];
    if (changes.length === 0 && !isTimeout(first) && (isRefused || this.position === after)) {
      await pause(isRefused && waits ? POLL_MS : BUSY_PAUSE_MS);
    }
    return { kind: "changes", changes };
  }

  /** Applies the changes up to exactly this revision. Returns `null` on success, and otherwise keeps its progress. */
  async advanceTo(
    revision: number,
    { retryMs = 0, untilMs = Infinity, ...call }: Omit<Call, "waits"> & Limits,
    apply: (change: KeyChange) => void,
  ): Promise<Stop | Stall | null> {
    for (let movedAtMs = performance.now(); this.position < revision;) {
      if (performance.now() >= untilMs) return TOO_BUSY;
      const after = this.position;
      const found = await this.#ask(call);
      if (found.kind === "changes" && this.position > after) {
        for (const change of found.changes) if (revisionOf(change) <= revision) apply(change);
        [this.position, movedAtMs] = [Math.min(this.position, revision), performance.now()];
        continue;
      }
      const obstacle = found.kind === "changes" ? TOO_BUSY : found;
      if (obstacle.kind !== "stalled" || isTimeout(found) || performance.now() - movedAtMs >= retryMs) return obstacle;
      await pause(BUSY_MS);
    }
    return this.isReplaced() ? { kind: "replaced" } : null;
  }

  async #ask(call: Call): Promise<Batch | Stop | Stall> {
    if (this.isReplaced()) return { kind: "replaced" };
    const found = await this.source.changes({ ...call, ...this.target, after: this.position });
    if (this.isReplaced()) return { kind: "replaced" };
    if (found.outcome === "gap") return { kind: "gap", oldest: found.oldest };
    if (found.outcome === "refused" && found.cause !== "busy") return { kind: "refused", reason: found.reason };
    if (found.outcome !== "value") return { kind: "stalled", failure: found };
    [this.position, this.hasMore, this.times] = [found.through, found.more ?? false, found.times];
    return { kind: "changes", changes: found.changes };
  }
}

/** Returns whether no node has answered, in which case the request has already used up its whole timeout. */
function isTimeout(found: Batch | Stop | Stall): boolean {
  return found.kind === "stalled" && found.failure.outcome === "unknown";
}
