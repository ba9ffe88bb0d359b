// `kv.watch`: lists once, and then follows the changes of the store.
import { instanceOf } from "../../store/steps.ts";
import { type ReadFailure, WatchGapError, WatchRefusedError } from "../api/outcomes.ts";
import { pause } from "../transport/call_timers.ts";
import { BUSY_PAUSE_MS, WATCH_MS } from "../transport/timing.ts";
import { ChangeCursor, type ChangeSource } from "./change_cursor.ts";
import { gapText, NO_HISTORY, notReached, oldestRevision, REPLACED, updatesOf } from "./changes.ts";
import type { Router } from "../routing/router.ts";
import type { Lists } from "./lists.ts";
import { difference, Mirror } from "./mirror.ts";
import type * as Kv from "./types.ts";

/** Without `from`, a loop that has fallen this far behind skips to the latest state. */
const MAX_LAG_MS = 1000;

/** Ends the generators once the watch is cancelled. */
class WatchEnded {}

export class KvWatch {
  readonly #call: { readonly node?: string; readonly signal?: AbortSignal };
  readonly #prefix: boolean;
  #cursor: ChangeCursor;
  /** The revision of the last listing, or of a later change. */
  #revision = 0;

  constructor(
    private readonly router: Router,
    private readonly source: ChangeSource,
    private readonly lists: Lists,
    private readonly key: string,
    { node, signal, prefix = false }: Kv.KvWatchOptions,
  ) {
    this.#call = { ...(node !== undefined && { node }), ...(signal && { signal }) };
    this.#prefix = prefix;
    this.#cursor = this.#newCursor();
  }

  /** Yields every transaction above the revision; for 0, first the keys that exist. */
  async *updates(from: number): AsyncGenerator<Kv.KvUpdate, void, void> {
    try {
      const last = this.#cursor.position = await this.#lastRevision();
      if (from > last) throw await this.#gapError(from, notReached(last));
      this.#cursor.position = from;
      if (from === 0) yield { written: (await this.#list()).view()(), deleted: [], revision: this.#cursor.position };
      while (true) {
        for (const update of await this.#receive(true)) {
          this.#checkOpen();
          yield update;
        }
      }
    } catch (error) {
      if (!(error instanceof WatchEnded)) throw error;
    }
  }

  /** Yields the keys, and then their state after each transaction. After a gap, it lists them again. */
  async *states(): AsyncGenerator<Kv.KvChange, void, void> {
    let mirror: Mirror | undefined;
    try {
      while (true) {
        const before = mirror?.view()();
        mirror = await this.#list();
        const change = this.#changeSince(before, mirror);
        if (change !== null) yield before === undefined ? change : { ...change, gap: true };
        try {
          yield* this.#follow(mirror);
        } catch (error) {
          if (!(error instanceof WatchGapError)) throw error;
        }
      }
    } catch (error) {
      if (!(error instanceof WatchEnded)) throw error;
    }
  }

  async *#follow(mirror: Mirror): AsyncGenerator<Kv.KvChange, never, void> {
    // How long the next update may have waited for the caller.
    let lagMs = 0;
    while (true) {
      const askedMs = performance.now();
      const hadMore = this.#cursor.hasMore;
      const updates = await this.#receive(true);
      if (!hadMore) lagMs = Math.max(lagMs - (performance.now() - askedMs), 0);
      for (const [at, update] of updates.entries()) {
        this.#checkOpen();
        const hasNext = at < updates.length - 1 || this.#cursor.hasMore;
        const isLate = lagMs > MAX_LAG_MS && hasNext;
        const next = updates[at + 1]?.revision ?? this.#cursor.position + 1;
        const change = isLate ? await this.#skipToLatest(mirror, updates.slice(at)) : changeOf(mirror, update, next);
        const beganMs = performance.now();
        if (change !== null) yield change;
        lagMs = (hasNext && !isLate ? lagMs : 0) + performance.now() - beganMs;
        if (isLate) break;
      }
    }
  }

  /** Merges these updates and all that have been chosen since. */
  async #skipToLatest(mirror: Mirror, received: Kv.KvUpdate[]): Promise<Kv.KvChange | null> {
    const before = mirror.view()();
    // Receive all updates before applying any. If a gap interrupts this, the mirror must still be what the caller has
    // seen.
    const updates = received.concat(await this.#receiveUpTo(await this.#lastRevision()));
    if (updates.length === 1) return changeOf(mirror, updates[0]!, this.#cursor.position + 1);
    for (const update of updates) mirror.apply(update);
    const change = this.#changeSince(before, mirror);
    return change && { ...change, gap: true };
  }

  /** Returns `null` if nothing differs from the keys that the caller has seen. */
  #changeSince(before: readonly Kv.KvEntry[] | undefined, mirror: Mirror): Kv.KvChange | null {
    const entries = mirror.view()();
    const { written, deleted } = difference(before ?? [], entries);
    if (before !== undefined && written.length + deleted.length === 0) return null;
    const nodeInstanceNumber = instanceOf(this.#cursor.position + 1);
    return { entries, revision: this.#revision, nodeInstanceNumber, written, deleted };
  }

  /** Returns the keys at one revision, which becomes the position. */
  async #list(): Promise<Mirror> {
    const mirror = await this.#retry(() => this.#readKeys());
    // Make sure that the cluster is surveyed, because the first node to answer may be left over from an earlier
    // cluster.
    if (!this.router.tracker.hasSurveyed) this.router.tracker.doubt();
    return mirror;
  }

  async #readKeys(): Promise<Mirror | ReadFailure> {
    const { key, lists } = this;
    this.#cursor = this.#newCursor();
    const found = await (this.#prefix ? lists.list(key, this.#call) : lists.read({ key, prefix: false }, this.#call));
    if (found.outcome !== "value") return found;
    [this.#cursor.position, this.#revision] = [found.resumeRevision, found.revision];
    return new Mirror(found.entries);
  }

  /** Returns a revision that includes every acknowledged write. */
  #lastRevision(): Promise<number> {
    return this.#retry(async () => {
      const found = await this.lists.read({ key: this.key, prefix: false }, { ...this.#call, keysOnly: true });
      return found.outcome === "value" ? found.resumeRevision : found;
    });
  }

  async #receiveUpTo(revision: number): Promise<Kv.KvUpdate[]> {
    const batches = [];
    while (this.#cursor.position < revision) batches.push(await this.#receive(false));
    return batches.flat();
  }

  /** Returns the next transactions, which may be none, and advances the position. */
  async #receive(waits: boolean): Promise<Kv.KvUpdate[]> {
    this.#checkOpen();
    const found = await this.#cursor.next(this.#call, waits ? WATCH_MS : 0);
    if (found.kind === "refused") throw new WatchRefusedError(`The changes cannot be read: ${found.reason}.`);
    if (found.kind === "gap") throw await this.#gapError(this.#cursor.position, NO_HISTORY, found.oldest);
    if (found.kind === "replaced") throw await this.#gapError(this.#cursor.position, REPLACED);
    const updates = updatesOf(found.changes);
    this.#revision = Math.max(this.#revision, updates.at(-1)?.revision ?? 0);
    return updates;
  }

  async #gapError(after: number, why: string, oldest: number | null = null): Promise<WatchGapError> {
    oldest ??= await oldestRevision(this.source, { ...this.#call, key: this.key, prefix: this.#prefix });
    this.#checkOpen();
    return new WatchGapError(gapText(after, why, oldest, "Watch from revision 0 to get the current keys"));
  }

  #checkOpen(): void {
    if (this.#call.signal?.aborted || this.router.exchange.closed) throw new WatchEnded();
  }

  /**
   * Call this before the read that gives the position, so that the cursor notices a cluster that is replaced meanwhile.
   */
  #newCursor(): ChangeCursor {
    const { source, key } = this;
    const checked: ChangeSource = {
      changes: (options) => source.changes(options).then((found) => (this.#checkOpen(), found)),
      get clusterId() {
        return source.clusterId;
      },
    };
    return new ChangeCursor(checked, { key, prefix: this.#prefix }, 0);
  }

  async #retry<T>(read: () => Promise<T | ReadFailure>): Promise<T> {
    while (true) {
      const found = await read();
      this.#checkOpen();
      if (!isFailure(found)) return found;
      const isFinal = found.outcome === "refused" && found.cause !== undefined && found.cause !== "busy";
      if (isFinal) throw new WatchRefusedError(`The keys cannot be watched: ${found.reason}.`);
      await pause(BUSY_PAUSE_MS);
    }
  }
}

/** Applies a transaction. `next` is the lowest revision that the result does not reflect. */
function changeOf(mirror: Mirror, update: Kv.KvUpdate, next: number): Kv.KvChange {
  mirror.apply(update);
  const view = mirror.view();
  return {
    ...update,
    nodeInstanceNumber: instanceOf(next),
    get entries() {
      return view();
    },
  };
}

function isFailure(found: unknown): found is ReadFailure {
  return typeof found === "object" && found !== null && "reason" in found;
}
