import { InFlightMap } from "../../common/in_flight_map.ts";
import { maySpanRecovery } from "../../protocol/instance_numbers.ts";
import type { UpdatesResult } from "../../protocol/requests.ts";
import type { NodeView, Target } from "./node_view.ts";
import type { Pool, Release } from "./pool.ts";
import type { QuorumMonitor } from "./quorum_monitor.ts";
import type { Requester } from "./requests.ts";

/**
 * Maximum number of concurrent reads. A snapshot wakes the polls of all keys at once, which must not flood the node.
 */
const MAX_READS = 512;
/** Maximum number of concurrent reads with one ID. Further callers share the next one. */
const MAX_SAME_READS = 4;

interface LongPoll<T> extends Target, Requester {
  /** The first instance of interest. Without it, the poll begins with a read. */
  readonly from?: number;
  /** Whether the client has asked for this node's copy, which needs no quorum. */
  readonly local?: boolean;
  /** Polls with the same ID share the results of `read`. */
  readonly readId: string;
  readonly read: () => Promise<T>;
  /**
   * Replaces the default subscription to the key. When it calls `wake`, `isNew` is called with `hasChanged` set to
   * true.
   */
  readonly subscribe?: (wake: () => void) => (() => void) | null;
  /** Whether a result ends the poll. `hasChanged` is false if a change is merely possible, as after a snapshot. */
  readonly isNew: (result: T, hasChanged: boolean) => boolean;
  readonly timeoutMs: number;
}

/**
 * Returns whether the instance that a client has seen may belong to another cluster. Waiting for a later one would then
 * hide changes, or a return to an older value. With `mayLag`, `current` is that of a node that may simply not have
 * reached it yet.
 */
export function mayBeForeign(seen: number, current: number, mayLag = false): boolean {
  return (!mayLag && seen >= current) || maySpanRecovery(seen, current);
}

/** Parks HTTP requests until the local node applies a change. A parked request causes no work. */
export class LongPolls {
  /** The function that ends each pending poll. */
  readonly #pending = new Set<() => void>();
  readonly #queuedReads = new Map<string, { readonly start: () => void; readonly result: Promise<unknown> }>();
  readonly #activeReads = new InFlightMap<string, number>();
  #activeCount = 0;

  constructor(
    private readonly node: NodeView,
    private readonly quorum: QuorumMonitor,
    private readonly stopping: AbortSignal,
    private readonly pool: Pool,
  ) {
    stopping.addEventListener("abort", () => this.#pending.forEach((end) => end()));
  }

  /**
   * Reads after each change until the result is new. A disconnect or shutdown counts as a timeout. A lock holder takes
   * silence to mean that it still has its lock, so the poll ends as soon as the node is cut off.
   */
  async until<T extends object>(poll: LongPoll<T>): Promise<T | "timeout" | "busy" | "cut_off"> {
    const { node, quorum } = this;
    if (!poll.local && quorum.isCutOff && await quorum.staysCutOff()) return "cut_off";
    const { from: given } = poll;
    let from = given ?? 0;
    // Only a read can tell whether a position belongs to an earlier cluster.
    let mustRead = given === undefined || mayBeForeign(given - 1, node.instanceNumber) ||
      (!poll.local && !node.execution.health.isInTouch);
    let isOver = poll.signal.aborted || this.stopping.aborted;
    let isCutOff = false;
    let hasGivenWay = false;
    let interruptWait = () => {};
    let interruptRead = () => {};
    const end = () => {
      isOver = true;
      interruptWait();
    };
    const release = this.admit(poll.user, end, () => hasGivenWay = true);
    if (release === null) return "busy";
    const unsubscribe = poll.local ? null : quorum.subscribe((finding) => {
      if (finding === "none") return;
      mustRead = true;
      interruptWait();
      isCutOff ||= finding === "cut_off";
      if (isCutOff) interruptRead();
    });
    const timer = setTimeout(end, poll.timeoutMs);
    poll.signal.addEventListener("abort", end);
    try {
      while (!isOver && !isCutOff) {
        let hasChanged = false;
        if (!mustRead) {
          const { promise, resolve } = Promise.withResolvers<UpdatesResult | "woken" | null>();
          interruptWait = () => resolve(null);
          const cancel = poll.subscribe
            ? poll.subscribe(() => resolve("woken"))
            : node.execution.watchers.subscribe(poll, from, resolve);
          const found = await promise;
          cancel?.();
          if (found === null) continue;
          hasChanged = found === "woken" || found.updates.length > 0;
          if (found !== "woken" && !hasChanged && found.from === from) {
            from = found.next;
            continue;
          }
        }
        // The read covers everything that this node has applied so far.
        from = Math.max(node.instanceNumber, given ?? 0);
        mustRead = false;
        const result = await new Promise<T | null>((resolve, reject) => {
          interruptRead = () => resolve(null);
          this.#queueRead(poll.readId, poll.read).then(resolve, reject);
        });
        if (result !== null && poll.isNew(result, hasChanged)) return result;
      }
      return isCutOff ? "cut_off" : hasGivenWay ? "busy" : "timeout";
    } finally {
      unsubscribe?.();
      clearTimeout(timer);
      poll.signal.removeEventListener("abort", end);
      release();
    }
  }

  /**
   * Registers a poll; `null` at the limit. `end` is called at shutdown, or after `onEvicted` if another user
   * needs the place.
   */
  admit(user: string, end: () => void, onEvicted: () => void): Release | null {
    const release = this.pool.take(user, { idleSinceMs: Infinity, evict: () => (onEvicted(), end()) });
    if (release === null) return null;
    this.#pending.add(end);
    return () => (this.#pending.delete(end), release());
  }

  /** Shares a read among callers with the same ID. To stay linearizable, nobody joins a read that has already begun. */
  read<T>(id: string, read: () => Promise<T>): Promise<T> {
    if (this.#queuedReads.size > 0 || !this.#mayStart(id)) return this.#queueRead(id, read);
    this.#countActive(id, 1);
    return this.#run(id, read);
  }

  /** Starts the read in a microtask at the earliest, so that all polls that one change has woken share it. */
  #queueRead<T>(id: string, read: () => Promise<T>): Promise<T> {
    const queued = this.#queuedReads.get(id);
    if (queued !== undefined) return queued.result as Promise<T>;
    const { promise: started, resolve: start } = Promise.withResolvers<void>();
    const result = started.then(() => this.#run(id, read));
    this.#queuedReads.set(id, { start, result });
    queueMicrotask(() => this.#startReads());
    return result;
  }

  async #run<T>(id: string, read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } finally {
      this.#countActive(id, -1);
      if (this.#queuedReads.size > 0) this.#startReads();
    }
  }

  #mayStart(id: string): boolean {
    return this.#activeCount < MAX_READS && this.#activeReads.get(id) !== MAX_SAME_READS;
  }

  #countActive(id: string, change: number): void {
    this.#activeCount += change;
    const count = (this.#activeReads.get(id) ?? 0) + change;
    if (count === 0) this.#activeReads.delete(id);
    else this.#activeReads.set(id, count);
  }

  #startReads(): void {
    for (const [id, { start }] of this.#queuedReads) {
      if (this.#activeCount >= MAX_READS) return;
      if (!this.#mayStart(id)) continue;
      this.#queuedReads.delete(id);
      this.#countActive(id, 1);
      start();
    }
  }
}
