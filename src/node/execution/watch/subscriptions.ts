import { type InstanceChanges, isKeyChange, type KeyChange } from "../../../store/rows/changes.ts";
import type { ServingNode } from "../serving_node.ts";
import { RESTORES_KEY } from "../../../store/limits.ts";

/** A key, or with `prefix` all keys that begin with it. */
export interface Target {
  readonly key: string;
  readonly prefix?: boolean;
  /** Whether the watcher gets the batches of a restore, and the marks by which it can tell when one is unfinished. */
  readonly seesRestores?: boolean;
}

export function matches({ key, prefix }: Target, changed: string): boolean {
  return (prefix ? changed.startsWith(key) : changed === key) && changed !== RESTORES_KEY;
}

interface Subscription<Result = unknown> {
  readonly target: Target;
  /** The first instance of interest. */
  readonly from: number;
  /**
   * Returns the answer, or `null` if there is nothing to tell. The target has no change from `from` until just before
   * `start`. If `record` is given, the answer ends with that instance, and the history need not be read.
   */
  read(start: number, record?: InstanceChanges): Result | null;
  wake(result: Result): void;
}

/**
 * An idle watcher is sent its new position once this share of the history has been written since its last one. Waiting
 * watchers are woken together when the oldest reaches twice this. The other half of the history leaves them time to
 * move to another node.
 */
export const REPORTED_AGE = 1 / 4;

/** How long a target is remembered without subscriptions, so that its watchers can ask again. */
const LINGER_MS = 60_000;
/** Beyond this number of targets, they are forgotten with their last subscription. */
const MAX_TARGETS = 50_000;
/** How many of a target's latest changes are remembered. */
const MAX_REMEMBERED = 4;
/**
 * Limits the answers that only move a position on, so that thousands of idle watchers do not slow down a busy store.
 */
const PROGRESS = { perMs: 2, burst: 1000 };

interface Watched extends Target {
  readonly waiting: Set<Subscription>;
  /** From this instance on, only the instances in `changedAt` have changed the target. */
  knownFrom: number;
  changedAt: number[];
  usedAtMs: number;
}

/**
 * Finds the subscriptions that a change concerns. A write costs nothing for the watchers of other keys.
 *
 * A busy store overwrites its history within seconds. So this also remembers when each watched target has changed,
 * which spares the watcher of a quiet key a false gap, and the node a scan of its history.
 */
export class Subscriptions {
  readonly #keys = new Map<string, Watched>();
  /** Prefixes by their length, so that a long key costs one lookup per length in use instead of one per character. */
  readonly #prefixes = new Map<number, Map<string, Watched>>();
  #size = 0;
  /** The number of subscriptions. */
  waiting = 0;
  #sweptAtMs = -Infinity;
  /** No subscription waits from an earlier instance. */
  #oldest = Infinity;
  #nextProgressAtMs = -Infinity;

  constructor(private readonly node: Pick<ServingNode, "env" | "instanceNumber">) {}

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  /** Returns the first instance at or after `from` that may have changed the target. */
  skipIdle(target: Target, from: number): number {
    const watched = this.#find(target);
    if (watched === undefined || from < watched.knownFrom) return from;
    watched.usedAtMs = this.node.env.now();
    return watched.changedAt.find((at) => at >= from) ?? Math.max(from, this.node.instanceNumber);
  }

  /**
   * Calls `wake` once. Returns a function that cancels the subscription, or `null` if `wake` was called immediately.
   */
  add<Result>(subscription: Subscription<Result>): (() => void) | null {
    const { target, from } = subscription;
    this.#sweep();
    const result = subscription.read(this.skipIdle(target, from));
    if (result !== null) {
      subscription.wake(result);
      return null;
    }
    const watched = this.#find(target) ?? this.#create(target);
    watched.knownFrom = Math.min(watched.knownFrom, from);
    watched.waiting.add(subscription);
    this.waiting++;
    this.#oldest = Math.min(this.#oldest, from);
    return () => this.#remove(watched, subscription);
  }

  /** Call this for each instance that has changed something, in order. */
  notify([instanceNumber, changes, ...time]: InstanceChanges): void {
    const found = new Map<Watched, KeyChange[]>();
    const note = (watched: Watched | undefined, change: KeyChange) => {
      if (watched !== undefined) found.get(watched)?.push(change) ?? found.set(watched, [change]);
    };
    for (const change of changes) {
      if (!isKeyChange(change)) continue;
      const [key] = change;
      if (key === RESTORES_KEY) {
        for (const prefixes of this.#prefixes.values()) for (const watched of prefixes.values()) note(watched, change);
        continue;
      }
      note(this.#keys.get(key), change);
      for (const [length, prefixes] of this.#prefixes) {
        if (length <= key.length) note(prefixes.get(key.slice(0, length)), change);
      }
    }
    for (const [watched, matching] of found) {
      if (watched.changedAt.push(instanceNumber) > MAX_REMEMBERED) watched.knownFrom = watched.changedAt.shift()! + 1;
      this.#wake(watched, instanceNumber, [instanceNumber, matching, ...time]);
    }
  }

  /**
   * Call this if `notify` cannot continue with the instance `unseen`. Subscriptions then read the history, which may
   * report a gap.
   */
  interrupt(unseen: number): void {
    for (const watched of [...this.#all()]) {
      [watched.knownFrom, watched.changedAt] = [this.node.instanceNumber, []];
      this.#wake(watched, unseen);
    }
  }

  /**
   * Wakes idle subscriptions before their position leaves the history, because only this node knows that they have
   * missed nothing. `ageOf` returns the share of the history that has been written since an instance. Call this after
   * `notify`.
   */
  reportProgress(ageOf: (from: number) => number): void {
    if (ageOf(this.#oldest) < 2 * REPORTED_AGE) return;
    const nowMs = this.node.env.now();
    if (nowMs < this.#nextProgressAtMs) return;
    this.#oldest = Infinity;
    let count = 0;
    for (const watched of [...this.#all()]) {
      count += watched.waiting.size;
      this.#wake(watched, this.node.instanceNumber);
      for (const { from } of watched.waiting) this.#oldest = Math.min(this.#oldest, from);
    }
    this.#nextProgressAtMs = nowMs + (count - PROGRESS.burst) / PROGRESS.perMs;
  }

  #wake(watched: Watched, unseen: number, record?: InstanceChanges): void {
    for (const subscription of [...watched.waiting]) {
      if (record !== undefined && subscription.from > unseen) continue;
      const result = subscription.read(Math.max(subscription.from, unseen), record);
      if (result === null) continue;
      this.#remove(watched, subscription);
      subscription.wake(result);
    }
  }

  #find({ key, prefix }: Target): Watched | undefined {
    return (prefix ? this.#prefixes.get(key.length) : this.#keys)?.get(key);
  }

  *#all(): Generator<Watched, void> {
    for (const index of [this.#keys, ...this.#prefixes.values()]) yield* index.values();
  }

  #create({ key, prefix = false }: Target): Watched {
    const knownFrom = this.node.instanceNumber;
    const watched: Watched = { key, prefix, waiting: new Set(), knownFrom, changedAt: [], usedAtMs: 0 };
    if (prefix && !this.#prefixes.has(key.length)) this.#prefixes.set(key.length, new Map());
    (prefix ? this.#prefixes.get(key.length)! : this.#keys).set(key, watched);
    this.#size++;
    return watched;
  }

  #remove(watched: Watched, subscription: Subscription): void {
    if (!watched.waiting.delete(subscription)) return;
    this.waiting--;
    watched.usedAtMs = this.node.env.now();
    if (watched.waiting.size === 0 && this.#size > MAX_TARGETS) this.#forget(watched);
  }

  #forget({ key, prefix }: Target): void {
    const index = prefix ? this.#prefixes.get(key.length)! : this.#keys;
    index.delete(key);
    if (prefix && index.size === 0) this.#prefixes.delete(key.length);
    this.#size--;
  }

  #sweep(): void {
    const nowMs = this.node.env.now();
    if (nowMs - this.#sweptAtMs < LINGER_MS / 4) return;
    this.#sweptAtMs = nowMs;
    for (const watched of this.#all()) {
      if (watched.waiting.size === 0 && nowMs - watched.usedAtMs > LINGER_MS) this.#forget(watched);
    }
  }
}
