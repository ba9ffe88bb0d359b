import { Groups } from "../../common/groups.ts";
import type { Asker } from "../replication/pending_updates.ts";
import type { ClientAddress } from "../ports.ts";
import type {
  ChangesRequest,
  ChangesResult,
  GapResult,
  SeenAnswer,
  UpdatesResult,
  WatchRequest,
} from "../../protocol/requests.ts";
import { type InstanceChanges, isSkip } from "../../store/rows/changes.ts";
import { revisionAt } from "../../store/steps.ts";
import type { ServingNode } from "./serving_node.ts";
import { refuse, respond, respondWithRun } from "./replies.ts";
import { redirectToServingPeer } from "./availability.ts";
import { noteLack } from "../status/recent_refusals.ts";
import { refuseUntilReceived } from "./store_replies.ts";
import { ChangeReader, instanceAbove } from "./watch/change_reader.ts";
import { RecentWrites, updatesOf } from "./watch/recent_writes.ts";
import { REPORTED_AGE, Subscriptions, type Target } from "./watch/subscriptions.ts";
import { Call } from "../../machine/run/call.ts";

/** A watcher that is this many instances behind gets its new position. */
const FAR_BEHIND = 512;

/** Maximum number of pending watch requests per node. Further ones are refused. */
export const MAX_WATCHERS = 20_000;

/** Minimum interval between scans for expired watch requests. */
const SWEEP_MS = 1000;

type Cancel = () => void;
/** Takes the response, or a function that sends it. */
type Wake = (result: UpdatesResult | ChangesResult | GapResult | (() => void)) => void;

interface Watch {
  readonly asker: Asker;
  readonly deadlineMs: number;
  readonly cancel: Cancel;
}

/** Wakes those who wait for a key or prefix to change. A write costs nothing for the watchers of other keys. */
export class Watchers {
  /**
   * Reads the store's history.
   *
   * @internal
   */
  reader: ChangeReader;
  readonly #writes: RecentWrites;
  readonly #forUpdates: Subscriptions<UpdatesResult>;
  readonly #forChanges: Subscriptions<ChangesResult | GapResult>;
  /** The first instance that the subscriptions have not heard of. */
  #unseen = 0;
  /** Pending requests by their ID. */
  readonly #watches = new Map<string, Watch>();
  readonly #byClient = new Groups<string>();
  #sweptAtMs = -Infinity;

  /** `node` is the node to watch. */
  constructor(readonly node: ServingNode) {
    this.reader = new ChangeReader(node);
    this.#writes = new RecentWrites(node);
    this.#forUpdates = new Subscriptions(node);
    this.#forChanges = new Subscriptions(node);
  }

  /** How many clients are watching. */
  get size(): number {
    return this.#watches.size;
  }

  /** @internal */
  get isWatched(): boolean {
    return this.size + this.#forUpdates.waiting + this.#forChanges.waiting > 0;
  }

  /** Responds immediately if the history has matching updates, and otherwise when one is applied. */
  add(asker: Asker, request: WatchRequest): void {
    const { key = "", prefix = false, from } = request;
    const target = { key, prefix };
    this.#end(request.requestId);
    // Give a new watcher its start position first, so that it can retry a lost notification without missing updates.
    if (from === null || this.#isFarBehind(from) || (request.timeoutMs === 0 && from < this.node.instanceNumber)) {
      const first = from ?? this.node.instanceNumber;
      return respond(this.node, asker, this.#updates(target, first, this.#forUpdates.skipIdle(target, first)));
    }
    this.#park(asker, request.timeoutMs, (wake) => this.subscribe(target, from, wake));
  }

  /**
   * Answers a request for changes, immediately or when there is one.
   *
   * @internal
   */
  addForChanges(asker: Asker, { requestId, key, prefix, after, timeoutMs }: ChangesRequest): void {
    const { node } = this;
    const target = { key, prefix };
    this.#end(requestId);
    if (refuseUntilReceived(node, asker)) return;
    const from = instanceAbove(after);
    if (timeoutMs > 0 && !this.#isFarBehind(from)) {
      return this.#park(asker, timeoutMs, (wake) => this.subscribeToChanges(target, after, wake));
    }
    if (after <= this.reader.revision) return respond(node, asker, this.changes(target, after));
    refuse(node, asker, "busy", `node ${node.name} has only reached revision ${this.reader.revision}, not ${after}`);
  }

  /**
   * Answers a live query when it has a later answer that differs.
   *
   * @internal
   */
  addQuery(asker: Asker, key: string, seen: SeenAnswer, timeoutMs: number): void {
    const { node } = this;
    const decline = (): void =>
      refuse(node, asker, "busy", `node ${node.name} cannot watch this query now: read it instead`);
    this.#end(asker.requestId);
    const { queries } = node.execution.runtime;
    if (!queries.canWatch(key)) return decline();
    this.#park(
      asker,
      timeoutMs,
      (wake) =>
        queries.live!.subscribe(new Call("query", key, asker.token), {
          seen,
          wake: (news) => {
            if (news === "no_room") noteLack(node, "watchers");
            wake(typeof news === "string" ? decline : () => respondWithRun(node, asker, key, "local", news));
          },
        }),
    );
  }

  /**
   * Call this when the timer `live review` expires.
   *
   * @internal
   */
  reviewQueries(): void {
    this.#sweep();
    this.node.execution.runtime.queries.live?.review();
  }

  /**
   * Returns the first changes above a revision.
   *
   * @internal
   */
  changes(target: Target, after: number): ChangesResult | GapResult {
    return this.reader.read(target, after, this.#forChanges.skipIdle(target, instanceAbove(after)));
  }

  /**
   * A watcher that is far behind gets its new position at once, so that it can resume on another node without a gap.
   */
  #isFarBehind(from: number): boolean {
    return this.node.instanceNumber - from >= FAR_BEHIND || this.#ageOf(from) >= REPORTED_AGE;
  }

  readonly #ageOf = (from: number): number =>
    from < this.node.instanceNumber ? Math.max(this.reader.ageOf(from), this.#writes.ageOf(from)) : 0;

  #park(asker: Asker, timeoutMs: number, subscribe: (wake: Wake) => Cancel | null): void {
    const { node, node: { env } } = this;
    this.#sweep();
    if (this.size >= MAX_WATCHERS) {
      noteLack(node, "watchers");
      return refuse(node, asker, "busy", `node ${node.name} has ${MAX_WATCHERS} watchers, which is the limit`);
    }
    const deadlineMs = env.now() + timeoutMs;
    const cancel = subscribe((result) => {
      this.#end(asker.requestId);
      if (env.now() >= deadlineMs) return;
      if (typeof result === "function") result();
      else respond(node, asker, result);
    });
    if (cancel === null) return;
    this.#watches.set(asker.requestId, { asker, deadlineMs, cancel });
    this.#byClient.add(asker.address, asker.requestId);
  }

  /**
   * Calls `wake` once, with the first updates or gap at or after instance `from`, or with only a new position. Returns
   * a function that cancels the subscription, or `null` if `wake` was called immediately.
   *
   * @internal
   */
  subscribe({ key, prefix = false }: Target, from: number, wake: (result: UpdatesResult) => void): Cancel | null {
    const target = { key, prefix };
    const read = (start: number, record?: InstanceChanges): UpdatesResult | null => {
      if (record !== undefined) return { result: "updates", from, next: start + 1, updates: updatesOf(record, target) };
      const found = this.#updates(target, from, start);
      const hasNews = found.updates.length > 0 || found.from > from || found.next < this.node.instanceNumber;
      return hasNews || this.#ageOf(from) >= REPORTED_AGE ? found : null;
    };
    return this.#forUpdates.add({ target, from, read, wake });
  }

  #updates(target: Target, from: number, start: number): UpdatesResult {
    const found = this.#writes.since(target, start);
    return { result: "updates", ...found, from: found.from > start ? found.from : from };
  }

  /**
   * Like `subscribe`, for the changes above a revision.
   *
   * @internal
   */
  subscribeToChanges(target: Target, after: number, wake: (result: ChangesResult | GapResult) => void): Cancel | null {
    const from = instanceAbove(after);
    const read = (start: number, record?: InstanceChanges) => {
      const { instanceNumber, state: { store } } = this.node;
      const isAging = this.#ageOf(from) >= REPORTED_AGE;
      if (start >= instanceNumber && !isAging) return null;
      const found = this.reader.read(target, after, start, record);
      if (found.result === "gap" || found.changes.length > 0 || found.through < this.reader.revision) return found;
      // Waiting would record the target as unchanged since `start`, which is wrong for watchers that have seen less
      // than this one.
      const hasSeenMore = after >= revisionAt(start) || start < store.history.from(instanceNumber);
      return hasSeenMore || isAging ? found : null;
    };
    return this.#forChanges.add({ target, from, read, wake });
  }

  /**
   * Drops the watches of a client that has disconnected.
   *
   * @internal
   */
  release(client: ClientAddress): void {
    for (const requestId of this.#byClient.get(client) ?? []) this.#end(requestId);
  }

  /**
   * Ends all watch requests, so that their clients ask another node.
   *
   * @internal
   */
  handOver(): void {
    for (const [requestId, { asker }] of this.#watches) {
      this.#end(requestId);
      redirectToServingPeer(this.node, asker);
    }
  }

  /** Call this when an instance was applied with these results. */
  applied(): void {
    this.#writes.applied();
    this.#notify();
  }

  /**
   * Call this when the node has started or caught up. Watchers see a gap unless the store's history has the missed
   * instances.
   */
  skipped(): void {
    this.#writes.skipped();
    this.#notify();
  }

  #notify(): void {
    const { instanceNumber, state: { store } } = this.node;
    const unseen = Math.min(this.#unseen, instanceNumber);
    const hasGoneBack = this.#unseen > instanceNumber;
    this.#unseen = instanceNumber;
    if (!this.#forUpdates.isEmpty) {
      notify(this.#forUpdates, unseen, hasGoneBack ? null : this.#writes.recordsSince(unseen));
      this.#forUpdates.reportProgress(this.#ageOf);
    }
    if (this.#forChanges.isEmpty) return;
    const history = store.history;
    const isKnown = !hasGoneBack && history.from(instanceNumber) <= unseen;
    notify(this.#forChanges, unseen, isKnown ? history.since(unseen).map(([record]) => record) : null);
    this.#forChanges.reportProgress(this.#ageOf);
  }

  #sweep(): void {
    const nowMs = this.node.env.now();
    if (nowMs - this.#sweptAtMs < SWEEP_MS) return;
    this.#sweptAtMs = nowMs;
    for (const [requestId, { deadlineMs }] of this.#watches) if (deadlineMs <= nowMs) this.#end(requestId);
  }

  #end(requestId: string): void {
    const watch = this.#watches.get(requestId);
    if (watch === undefined) return;
    watch.cancel();
    this.#watches.delete(requestId);
    this.#byClient.remove(watch.asker.address, requestId);
  }
}

/** `records` are those from the instance `unseen` on; `null` if some are missing. */
function notify<T>(subscriptions: Subscriptions<T>, unseen: number, records: Iterable<InstanceChanges> | null): void {
  if (records === null) return subscriptions.interrupt(unseen);
  for (const record of records) {
    if (isSkip(record)) return subscriptions.interrupt(record[0]);
    subscriptions.notify(record);
  }
}
