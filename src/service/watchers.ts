import { Groups } from "../state/groups.ts";
import type { Asker } from "../node/pending_updates.ts";
import type { ClientAddress } from "../node/ports.ts";
import type { UpdatesResult, WatchRequest } from "../node/requests.ts";
import type { UpdateResult } from "../state/sessions.ts";
import type { ChainView } from "./chain_view.ts";
import { ChangeHistory, MAX_RECENT, type Target } from "./change_history.ts";
import { sendElsewhere } from "./outvoted.ts";
import { refuse, respond } from "./replies.ts";
import { Values } from "../state/values.ts";

export { MAX_RECENT, MAX_RECENT_UNITS } from "./change_history.ts";

/** Maximum number of pending watch requests per node. Further ones are refused. */
export const MAX_WATCHERS = 20_000;

/** Minimum interval between scans for expired watch requests. */
const SWEEP_MS = 1000;

interface Subscription extends Target {
  readonly from: number;
  readonly wake: (result: UpdatesResult) => void;
}

interface Watch {
  readonly asker: Asker;
  readonly deadlineMs: number;
  readonly cancel: () => void;
}

/** Wakes those who wait for a key or prefix to change. A write costs nothing for the watchers of other keys. */
export class Watchers {
  readonly #history = new ChangeHistory((key) => {
    const { machine } = this.node.state.sessions;
    return machine instanceof Values ? machine.decidedBy(key) : null;
  });
  readonly #byKey = new Groups<Subscription>();
  readonly #byPrefix = new Groups<Subscription>();
  /** Pending watch requests by request ID. */
  readonly #watches = new Map<string, Watch>();
  readonly #byClient = new Groups<string>();
  #sweptAtMs = -Infinity;

  /** `node` is the node to watch. */
  constructor(readonly node: ChainView) {}

  /** How many clients are watching. */
  get size(): number {
    return this.#watches.size;
  }

  /** Responds immediately if the history has matching updates, and otherwise when one is applied. */
  add(asker: Asker, request: WatchRequest): void {
    const { node, node: { instanceNumber, env } } = this;
    const { requestId, key = "", prefix = false, from, timeoutMs } = request;
    this.#end(requestId);
    this.#sweep();
    // Give a new watcher its start position first, so that it can retry a lost notification without missing updates.
    // Also advance one that is far behind, so that it can resume on a node with a shorter history.
    if (from === null || instanceNumber - from >= MAX_RECENT / 2) {
      return respond(node, asker, {
        result: "updates",
        ...this.#history.since({ key, prefix }, from ?? instanceNumber),
      });
    }
    if (this.size >= MAX_WATCHERS) {
      return refuse(node, asker, "busy", `node ${node.name} has ${MAX_WATCHERS} watchers, which is the limit`);
    }
    const deadlineMs = env.now() + timeoutMs;
    const cancel = this.subscribe({ key, prefix }, from, (result) => {
      this.#end(requestId);
      if (env.now() < deadlineMs) respond(node, asker, result);
    });
    if (cancel === null) return;
    this.#watches.set(requestId, { asker, deadlineMs, cancel });
    this.#byClient.add(asker.address, requestId);
  }

  /**
   * Calls `wake` once, with the first updates or gap at or after instance `from`, or rarely with neither. Returns a
   * function that cancels the subscription, or `null` if `wake` was called immediately.
   *
   * @internal
   */
  subscribe(
    { key, prefix = false }: { readonly key: string; readonly prefix?: boolean },
    from: number,
    wake: (result: UpdatesResult) => void,
  ): (() => void) | null {
    const subscription = { key, prefix, from, wake };
    const found = this.#history.since(subscription, from);
    if (found.updates.length > 0 || found.from > from || found.next < this.node.instanceNumber) {
      wake({ result: "updates", ...found });
      return null;
    }
    const index = prefix ? this.#byPrefix : this.#byKey;
    index.add(key, subscription);
    return () => index.remove(key, subscription);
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
      sendElsewhere(this.node, asker);
    }
  }

  /** Call this when an instance was applied with these results. */
  applied(results: readonly UpdateResult[]): void {
    const changes = this.node.state.changes ??
      results.flatMap(({ applied, isNew, update: { key = "", value } }) => applied && isNew ? [key, value] : []);
    const unseen = this.#history.next;
    if (!this.#history.add(changes)) return this.#wakeAll(unseen, true);
    for (let at = 0; at < changes.length; at += 2) {
      const key = changes[at]!;
      this.#wake(this.#byKey, key, unseen);
      for (let end = 0; this.#byPrefix.size > 0 && end <= key.length; end++) {
        this.#wake(this.#byPrefix, key.slice(0, end), unseen);
      }
    }
  }

  /** Records the instances skipped by a snapshot, which watchers see as a gap. */
  skipped(): void {
    const unseen = this.#history.next;
    this.#history.skipTo(this.node.instanceNumber);
    if (this.#history.next !== unseen) this.#wakeAll(unseen, false);
  }

  #wakeAll(unseen: number, includesIdle: boolean): void {
    for (const index of [this.#byKey, this.#byPrefix]) {
      for (const key of index.keys()) this.#wake(index, key, unseen, includesIdle);
    }
  }

  /** Pending subscriptions have missed nothing before instance `unseen`, even if the history no longer shows that. */
  #wake(index: Groups<Subscription>, key: string, unseen: number, includesIdle = false): void {
    for (const subscription of index.get(key) ?? []) {
      if (subscription.from >= this.#history.next) continue;
      const { from, next, updates } = this.#history.since(subscription, unseen);
      if (updates.length === 0 && from === unseen && !includesIdle) continue;
      index.remove(key, subscription);
      subscription.wake({ result: "updates", from: from > unseen ? from : subscription.from, next, updates });
    }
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
