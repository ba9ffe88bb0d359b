import type { Scheduler } from "../run/scheduler.ts";
import type { LiveQueries } from "../run/queries/live_queries.ts";
import { type DerivedIndex, describeIndexFailure, type DueItem, type IndexFailure } from "./derived_index.ts";
import { watchedKey } from "./reader.ts";
import type { MachineNode } from "../run/runtime_node.ts";
import type { CommitResult } from "../../store/operations.ts";
import { Call, callOf } from "../run/call.ts";
import { isRepair } from "../run/repair.ts";
import type { CallGuard } from "../run/call_guard.ts";
import { fnv1a } from "../../common/hash.ts";
import type { TimeLimit } from "../run/time_limit.ts";

/**
 * After a crash in a slice, the guard runs each of its items in a separate event loop turn, so slices must be small.
 */
const SLICE_ITEMS = 2000;
/**
 * Marked items wait this long after a slice, because setting the time limit costs as much as indexing dozens of items.
 * Scans compute marked items themselves, but live queries must wait for the slice, so the wait is shorter with those.
 */
const COLLECT_MS = { watched: 10, unwatched: 50 };
/** Slices run back to back for this long while items are marked, so that they keep up with the largest log entries. */
const CATCH_UP_MS = 40;
/**
 * The time limit of an item's first try. A pause of the host can look like an endless loop, so an item that exceeds it
 * gets a second try, with the machine's own limit if that is longer.
 */
const FIRST_LIMIT_MS = 1000;
/** The pause before a halted index is computed again. It doubles with each halt. */
const RETRY = { firstMs: 60_000, maxMs: 3_600_000 };
/** The pause before items on which the index function has thrown are tried again. It doubles too. */
const ITEM_RETRY = { firstMs: 500, maxMs: 60_000 };
/** How often the failures of one index are logged. Commands on other nodes could otherwise fill the disk. */
const LOG_INTERVAL_MS = 10_000;

/**
 * When to compute a halted index again: at `repairedAtMs` if the item that halted it has changed, or else at `atMs`.
 */
type Retry = Readonly<{ atMs: number; repairedAtMs: number; pauseMs: number }>;
type ItemRetry = Readonly<{ atMs: number; pauseMs: number; failedItems: number }>;

/**
 * Computes the indexes and runs the checks of schemas in slices, keeps them up to date, and halts one that would harm
 * the node.
 *
 * @internal
 */
export class Indexer {
  #isScheduled = false;
  #ranAtMs = -Infinity;
  #slices = 0;
  /**
   * Set if the last slice was a trial, in which the guard runs one item that is suspected of a crash. The next item is
   * probably a suspect too, and will end its slice, so selecting more than one would be wasted.
   */
  #followsTrial = false;
  /** The item that has exceeded the limit in its first try. */
  #suspect: Culprit | null = null;
  /** The item of a halted index that an operator has repaired. It is tried again even if the guard still refuses it. */
  readonly #repaired = new WeakMap<DerivedIndex, string>();
  readonly #retries = new WeakMap<DerivedIndex, Retry>();
  readonly #itemRetries = new WeakMap<DerivedIndex, ItemRetry>();
  /** The indexes that have exceeded a time limit. Retrying their failed items may block the node, so it is rarer. */
  readonly #slow = new WeakSet<DerivedIndex>();
  readonly #wasOpen = new WeakMap<DerivedIndex, boolean>();
  readonly #logged = new WeakMap<DerivedIndex, Readonly<{ key: string | null; atMs: number }>>();

  constructor(
    private readonly node: MachineNode,
    private readonly scheduler: Scheduler,
    private readonly timeLimit: TimeLimit,
    private readonly live: LiveQueries,
  ) {}

  /** Retries what has failed, and reports what has changed. Call this after each slice, and periodically. */
  review(): void {
    for (const index of this.node.state.indexes.tasks) {
      this.#retryIfDue(index);
      this.#retryItemsIfDue(index);
      if (!index.isCheck) this.#report(index);
    }
  }

  /** Sets the timer of the next slice if an index has work. Call this whenever the state has changed. */
  schedule(): void {
    if (this.#isScheduled) return;
    const { env, out, state: { indexes: { tasks: all } } } = this.node;
    if (!all.some(hasWork)) return;
    this.#isScheduled = true;
    const isUrgent = all.some(({ isPopulating, backlog }) => isPopulating || backlog >= SLICE_ITEMS);
    const collectMs = this.live.isEmpty ? COLLECT_MS.unwatched : COLLECT_MS.watched;
    out.setTimer("index slice", isUrgent ? 0 : Math.max(this.#ranAtMs + collectMs - env.now(), 0));
  }

  /** Call this after each entry. */
  applied(results: readonly CommitResult[]): void {
    for (const index of this.node.state.indexes.tasks) {
      const key = index.halt?.key;
      if (!key || !results.some((result) => repairs(result, key))) continue;
      this.#repaired.set(index, key);
      if (!index.isPopulating) index.recompute();
    }
  }

  /** Call this when the timer expires, and then `review` and `schedule`. */
  run(): void {
    const { env, options, state: { indexes: { tasks: all } } } = this.node;
    this.#isScheduled = false;
    this.#ranAtMs = env.now();
    const [largest] = all.filter(({ isPopulating, isCheck }) => isPopulating && !isCheck).sort((a, b) =>
      b.bytes - a.bytes
    );
    if (largest !== undefined && options.hasMemoryForIndexes?.() === false) {
      this.#halt(largest, { key: null, error: "it does not fit in the node's memory" });
    }
    for (let usedMs = 0; usedMs < CATCH_UP_MS && all.some(hasWork) && !options.callGuard?.isOnTrial;) {
      usedMs += Math.max(this.#runSlice(all.filter(hasWork)), 1);
      if (all.every(({ backlog }) => backlog === 0)) break;
    }
  }

  /** Returns how long it took. */
  #runSlice(due: DerivedIndex[]): number {
    const { options, sizes, state: { program } } = this.node;
    const { live, scheduler, timeLimit } = this;
    const suspect = this.#suspect;
    // The indexes take turns at going first, so that a slow function starves no other.
    due.push(...due.splice(0, suspect ? due.indexOf(suspect.index) : this.#slices++ % due.length));
    const size = this.#followsTrial ? 1 : sizes.pageWrites ?? SLICE_ITEMS;
    const batches = due.map((index) => ({
      index,
      items: index.due(size / due.length),
      repaired: this.#repaired.get(index),
    }));
    const limitMs = Math.max(suspect ? program.timeLimitMs : 0, FIRST_LIMIT_MS);
    const { tookMs, culprit } = computeSlice(batches, limitMs, timeLimit, options.callGuard);
    for (const { index, items } of batches) {
      const changed = index.commit(items);
      for (const entry of live.isEmpty ? [] : changed) live.changed(watchedKey(index.definition, entry));
    }
    this.#followsTrial = options.callGuard?.isOnTrial ?? false;
    scheduler.charge(new Call("index", ""), tookMs);
    const isFirstTry = culprit?.cause === "overlong" && culprit.index !== suspect?.index;
    this.#suspect = isFirstTry ? culprit : null;
    if (isFirstTry) {
      culprit.index.isLagging = true;
      this.#slow.add(culprit.index);
    }
    if (culprit !== null && !isFirstTry) {
      const what = culprit.cause === "fatal" ? "ended the process twice" : `run for more than ${limitMs} ms`;
      this.#halt(culprit.index, { key: culprit.key, error: `the function has ${what}` });
    }
    return tookMs;
  }

  #halt(index: DerivedIndex, failure: IndexFailure): void {
    const nowMs = this.node.env.now();
    const pauseMs = index.halt === null ? RETRY.firstMs : Math.min(2 * this.#retries.get(index)!.pauseMs, RETRY.maxMs);
    // If a change has not fixed the item, wait before the next try. A peer with another build may keep writing the
    // item, and each try blocks this node.
    const repairedAtMs = index.halt?.key === failure.key && index.mayBeRepaired ? nowMs + RETRY.firstMs : nowMs;
    this.#retries.set(index, { atMs: this.#timeAfter(pauseMs), repairedAtMs, pauseMs });
    index.stop(failure);
  }

  /** Adds jitter, so that nodes that have failed together do not block or crash at the same time again. */
  #timeAfter(pauseMs: number): number {
    const { env } = this.node;
    return env.now() + pauseMs * (1 + env.random() / 2);
  }

  #retryIfDue(index: DerivedIndex): void {
    // `failure` is `null` while a migration has yet to convert the items. Computing the index would then halt on the
    // next item.
    if (index.halt === null || index.isPopulating || index.failure === null) return;
    const { atMs, repairedAtMs } = this.#retries.get(index)!;
    if (this.node.env.now() >= (index.mayBeRepaired ? repairedAtMs : atMs)) index.recompute();
  }

  /**
   * Retries the items on which the function has thrown, even if they have not changed. The first computation runs
   * inside `runNode`, perhaps before the application has set up what the function calls.
   */
  #retryItemsIfDue(index: DerivedIndex): void {
    const { failedItems } = index;
    if (failedItems === 0 || index.awaitsMigration) return void this.#itemRetries.delete(index);
    const last = this.#itemRetries.get(index);
    // If fewer items fail now, reset the backoff: the probed item may have been corrected, and the others may work.
    const retry = failedItems < (last?.failedItems ?? 0) ? undefined : last;
    if (index.isPopulating || this.node.env.now() < (retry?.atMs ?? -Infinity)) return;
    const { firstMs, maxMs } = this.#slow.has(index) ? RETRY : ITEM_RETRY;
    const pauseMs = Math.min(Math.max(2 * (retry?.pauseMs ?? 0), firstMs), maxMs);
    this.#itemRetries.set(index, { atMs: this.#timeAfter(pauseMs), pauseMs, failedItems });
    if (retry !== undefined) index.retryFailed();
  }

  /** Invalidates the live queries if the index has become readable or unreadable, and logs a new failure. */
  #report(index: DerivedIndex): void {
    const { env, out } = this.node;
    const { failure, isPopulating } = index;
    const isOpen = failure === null && !isPopulating;
    if (this.#wasOpen.get(index) !== isOpen) this.live.invalidateAll();
    this.#wasOpen.set(index, isOpen);
    if (failure === null) return;
    const last = this.#logged.get(index);
    if (last !== undefined && (last.key === failure.key || env.now() < last.atMs + LOG_INTERVAL_MS)) return;
    this.#logged.set(index, { key: failure.key, atMs: env.now() });
    const { name } = index.definition;
    const redactedText = describeIndexFailure(name, { ...failure, error: "see paxos status" });
    out.put({ kind: "trouble", text: describeIndexFailure(name, failure), redactedText });
  }
}

function repairs({ kind, operation: { call } }: CommitResult, key: string): boolean {
  return kind === "applied" && isRepair(call) && Object(callOf(call).argument).key === key;
}

function hasWork(index: DerivedIndex): boolean {
  return index.hasWork;
}

/** No further item starts after this time. Committing the slice takes about as long again. */
const SLICE_MS = 10;

type IndexBatch = Readonly<{ index: DerivedIndex; items: readonly DueItem[]; repaired?: string | undefined }>;
/** The item at which a slice has stopped, because it has exceeded the time limit, or has crashed the process before. */
export type Culprit = Readonly<{ index: DerivedIndex; key: string; cause: "overlong" | "fatal" }>;

/** Computes entries with the protections that calls have: a time limit, and the guard's record of crashes. */
function computeSlice(
  batches: readonly IndexBatch[],
  limitMs: number,
  timeLimit: TimeLimit,
  guard: CallGuard | undefined,
): Readonly<{ tookMs: number; culprit: Culprit | null }> {
  const calls = batches.map((batch) => guard ? callsOf(batch, guard) : []);
  guard?.announce("index", calls.flat(), limitMs + SLICE_MS);
  let culprit: Culprit | null = null;
  const tookMs = timeLimit.run(limitMs + SLICE_MS, (elapsedMs) => {
    let hasStarted = false;
    for (const [number, { index, items, repaired }] of batches.entries()) {
      index.compute(items, (position) => {
        if (hasStarted && (elapsedMs() >= SLICE_MS || guard?.isOnTrial)) return false;
        const call = calls[number]![position] ?? calls[number]![0]!;
        const { key, row } = items[position]!;
        // Only a refusal of this particular item counts. The guard may also suspend the index's name, but obeying that
        // would stop the items that a repair has made harmless too.
        const isFatal = row && key !== repaired && guard?.refusalOf("index", call) && !guard.isSuspended("index", call);
        culprit = { index, key, cause: isFatal ? "fatal" : "overlong" };
        if (isFatal) return false;
        guard?.starts("index", call);
        return hasStarted = true;
      });
      if (culprit?.cause === "fatal") return;
      culprit = null;
    }
  });
  return { tookMs: Math.min(tookMs, limitMs), culprit };
}

/**
 * Naming each item to the guard costs more than checking it, so a check is a single call until a crash has made
 * something a suspect.
 */
function callsOf({ index, items }: IndexBatch, guard: CallGuard): string[] {
  if (index.isCheck && !guard.hasSuspects) return [`["${index.definition.name}"]`];
  return items.map((item) => itemCallOf(index, item));
}

/**
 * Each item is a separate call, so that the guard can tell which one has crashed the process. The call omits the item's
 * value, because peers may keep changing that, and the guard would not recognize the call again.
 */
function itemCallOf({ definition: { name, prefix } }: DerivedIndex, { key }: DueItem): string {
  return `["${name}",${fnv1a(key.slice(prefix.length))}]`;
}
