import { Groups } from "../../common/groups.ts";
import type { Requester } from "../replication/pending_updates.ts";
import type { ClientAddress } from "../ports.ts";
import {
  type ChangesRequest,
  type ChangesResult,
  type GapResult,
  isUnchecked,
  type SeenAnswer,
  type UpdatesResult,
  type WatchRequest,
} from "../../protocol/requests.ts";
import { type InstanceChanges, isKeyChange, isSkip } from "../../store/rows/changes.ts";
import { revisionAt } from "../../store/steps.ts";
import type { ServingNode } from "./serving_node.ts";
import { respondToQuery } from "./query_replies.ts";
import { refuse, refuseIfClosed, respond } from "./replies.ts";
import { redirectToServingPeer, refuseUntilReceived } from "./availability.ts";
import { recordExhausted } from "../status/recent_refusals.ts";
import { ChangeReader, instanceAbove } from "./watch/change_reader.ts";
import { REPORTED_AGE, Subscriptions, type Target } from "./watch/subscriptions.ts";
import type { QueryNews } from "../../machine/run/queries/query_run.ts";
import type { Call } from "../../machine/run/call.ts";
import { refusalOfRead } from "../../store/closed_ranges.ts";

/** A watcher that is this many instances behind gets its new position. */
const FAR_BEHIND = 512;

/** Maximum number of pending watch requests per node. Further ones are refused. */
export const MAX_WATCHERS = 20_000;

/** Minimum interval between scans for expired watch requests. */
const SWEEP_MS = 1000;

type Cancel = () => void;

interface Watch {
  readonly requester: Requester;
  readonly deadlineMs: number;
  readonly cancel: Cancel;
}

/** Follows the store's history, and wakes those who wait for a key, a prefix or the answer of a query to change. */
export class Watchers {
  /**
   * Reads the store's history.
   *
   * @internal
   */
  reader: ChangeReader;
  readonly #subscriptions: Subscriptions;
  /** The first instance that the subscriptions have not heard of. */
  #unseen = 0;
  /** Pending requests by their ID. */
  readonly #watches = new Map<string, Watch>();
  readonly #byClient = new Groups<string>();
  /** Wakes the `watch` requests that wait for a restore to open their target. */
  readonly #withheld = new Map<() => void, Target>();
  #closedRanges: unknown;
  #sweptAtMs = -Infinity;

  /** `node` is the node to watch. */
  constructor(readonly node: ServingNode) {
    this.reader = new ChangeReader(node);
    this.#subscriptions = new Subscriptions(node);
  }

  /** How many clients are watching. */
  get size(): number {
    return this.#watches.size;
  }

  /** @internal */
  get isWatched(): boolean {
    return this.size + this.#subscriptions.waiting > 0;
  }

  /** Responds immediately if the history has matching updates, and otherwise when one is applied. */
  add(requester: Requester, request: WatchRequest): void {
    const { key = "", prefix = false, from } = request;
    const target = { key, prefix };
    this.#end(request.requestId);
    const deadlineMs = this.node.env.now() + request.timeoutMs;
    const send = (result: UpdatesResult): void => {
      if (!this.reader.hasUnfinished(target, result.updates.map(([at]) => at))) {
        return respond(this.node, requester, result);
      }
      // A refusal would end the client's watch for good, so the request waits.
      this.#park<void>(requester, deadlineMs, (wake) => {
        this.#withheld.set(wake, target);
        return () => this.#withheld.delete(wake);
      }, () => this.add(requester, request));
    };
    // Give a new watcher its start position first, so that it can retry a lost notification without missing updates.
    if (from === null || this.#isFarBehind(from) || (request.timeoutMs === 0 && from < this.node.instanceNumber)) {
      const first = from ?? this.node.instanceNumber;
      return send(this.reader.updates(target, first, this.#subscriptions.skipIdle(target, first)));
    }
    this.#park(requester, deadlineMs, (wake) => this.subscribe(target, from, wake), send);
  }

  /**
   * Answers a request for changes, immediately or when there is one.
   *
   * @internal
   */
  addForChanges(requester: Requester, { requestId, key, prefix, after, timeoutMs }: ChangesRequest): void {
    const { node } = this;
    const target = { key, prefix, seesRestores: prefix && isUnchecked(requester) };
    this.#end(requestId);
    if (refuseUntilReceived(node, requester)) return;
    const from = instanceAbove(after);
    const send = (result: ChangesResult | GapResult): void => {
      // A prefix gets a gap, and the listing that follows is refused.
      const instances = result.result === "changes" && !prefix ? result.changes.map((change) => change[2]) : [];
      if (this.reader.hasUnfinished(target, instances) && refuseIfClosed(node, requester, target)) return;
      respond(node, requester, result);
    };
    if (timeoutMs > 0 && !this.#isFarBehind(from)) {
      return this.#park(
        requester,
        node.env.now() + timeoutMs,
        (wake) => this.subscribeToChanges(target, after, wake),
        send,
      );
    }
    if (after <= this.reader.revision) return send(this.changes(target, after));
    refuse(
      node,
      requester,
      "busy",
      `node ${node.name} has only reached revision ${this.reader.revision}, not ${after}`,
    );
  }

  /**
   * Answers a live query when it has a later answer that differs.
   *
   * @internal
   */
  addQuery(requester: Requester, call: Call, seen: SeenAnswer, deadlineMs: number): void {
    const { node } = this;
    this.#end(requester.requestId);
    this.#park<QueryNews>(
      requester,
      deadlineMs,
      (wake) => node.execution.runtime!.queries.live.subscribe(call, { seen, wake }),
      (news) => {
        if (typeof news !== "string") return respondToQuery(node, requester, "local", news);
        if (news === "over_limit") recordExhausted(node, "watchers");
        refuse(node, requester, "busy", `node ${node.name} cannot watch this query now: read it instead`);
      },
    );
  }

  /**
   * Call this when the timer `live review` expires.
   *
   * @internal
   */
  reviewQueries(): void {
    this.#sweep();
    this.node.execution.runtime?.queries.live.review();
  }

  /**
   * Returns the first changes above a revision.
   *
   * @internal
   */
  changes(target: Target, after: number): ChangesResult | GapResult {
    return this.reader.changes(target, after, this.#subscriptions.skipIdle(target, instanceAbove(after)));
  }

  /**
   * A watcher that is far behind gets its new position at once, so that it can resume on another node without a gap.
   */
  #isFarBehind(from: number): boolean {
    return this.node.instanceNumber - from >= FAR_BEHIND || this.#ageOf(from) >= REPORTED_AGE;
  }

  readonly #ageOf = (from: number): number => from < this.node.instanceNumber ? this.reader.ageOf(from) : 0;

  #park<Result>(
    requester: Requester,
    deadlineMs: number,
    subscribe: (wake: (result: Result) => void) => Cancel | null,
    send: (result: Result) => void,
  ): void {
    const { node, node: { env } } = this;
    this.#sweep();
    if (this.size >= MAX_WATCHERS) {
      recordExhausted(node, "watchers");
      return refuse(node, requester, "busy", `node ${node.name} has ${MAX_WATCHERS} watchers, which is the limit`);
    }
    const cancel = subscribe((result) => {
      this.#end(requester.requestId);
      if (env.now() < deadlineMs) send(result);
    });
    if (cancel === null) return;
    this.#watches.set(requester.requestId, { requester, deadlineMs, cancel });
    this.#byClient.add(requester.address, requester.requestId);
  }

  /**
   * Calls `wake` once, with the first updates or gap at or after instance `from`, or with only a new position. Returns
   * a function that cancels the subscription, or `null` if `wake` was called immediately.
   *
   * @internal
   */
  subscribe({ key, prefix = false }: Target, from: number, wake: (result: UpdatesResult) => void): Cancel | null {
    const target = { key, prefix };
    return this.#subscribe(target, from, wake, (start, record) => {
      const found = this.reader.updates(target, from, start, record);
      return [found, found.updates.length > 0 || found.from > from || found.next < this.node.instanceNumber];
    });
  }

  /**
   * Like `subscribe`, for the changes above a revision.
   *
   * @internal
   */
  subscribeToChanges(target: Target, after: number, wake: (result: ChangesResult | GapResult) => void): Cancel | null {
    return this.#subscribe(target, instanceAbove(after), wake, (start, record) => {
      const found = this.reader.changes(target, after, start, record);
      const hasNews = found.result === "gap" || found.changes.length > 0 || found.through < this.reader.revision;
      return [found, hasNews || after >= revisionAt(start)];
    });
  }

  /**
   * A waiting subscription records its target as unchanged since `from`, and other watchers rely on that. So it waits
   * only if the reader has found nothing in whole instances of the history.
   */
  #subscribe<Result>(
    target: Target,
    from: number,
    wake: (result: Result) => void,
    readFrom: (start: number, record?: InstanceChanges) => readonly [result: Result, mustAnswer: boolean],
  ): Cancel | null {
    const read = (start: number, record?: InstanceChanges): Result | null => {
      const { instanceNumber, state: { store: { history } } } = this.node;
      const isAging = this.#ageOf(from) >= REPORTED_AGE;
      if (start >= instanceNumber && !isAging) return null;
      const [result, mustAnswer] = readFrom(start, record);
      return mustAnswer || isAging || start < history.from(instanceNumber) ? result : null;
    };
    return this.#subscriptions.add({ target, from, read, wake });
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
    for (const [requestId, { requester }] of this.#watches) {
      this.#end(requestId);
      redirectToServingPeer(this.node, requester);
    }
  }

  /** Call this when an instance was applied. */
  applied(): void {
    this.#notify();
    const { store, store: { contents: { closedRanges } } } = this.node.state;
    if (closedRanges === this.#closedRanges) return;
    this.#closedRanges = closedRanges;
    for (const [wake, target] of [...this.#withheld]) if (refusalOfRead(store, target) === null) wake();
  }

  #notify(): void {
    const { instanceNumber, state: { store: { history } }, execution: { runtime } } = this.node;
    const unseen = this.#unseen;
    this.#unseen = instanceNumber;
    const live = runtime?.queries.live.isEmpty ? undefined : runtime?.queries.live;
    if (this.#subscriptions.isEmpty && live === undefined) return;
    if (unseen > instanceNumber || unseen < history.from(instanceNumber)) {
      live?.invalidateAll();
      return this.#subscriptions.interrupt(Math.min(unseen, instanceNumber));
    }
    for (const [record] of history.since(unseen)) {
      if (isSkip(record)) {
        live?.invalidateAll();
        return this.#subscriptions.interrupt(record[0]);
      }
      if (!this.#subscriptions.isEmpty) this.#subscriptions.notify(record);
      if (live !== undefined) { for (const change of record[1]) if (isKeyChange(change)) live.changed(change[0]); }
    }
    this.#subscriptions.reportProgress(this.#ageOf);
  }

  /**
   * Call this when the node has started or caught up. Watchers see a gap unless the store's history has the missed
   * instances.
   */
  skipped(): void {
    this.node.state.store.history.covers(this.node.instanceNumber);
    this.node.execution.runtime?.queries.live.invalidateAll();
    this.applied();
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
    this.#byClient.remove(watch.requester.address, requestId);
  }
}
