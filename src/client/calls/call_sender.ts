// Sends the encoded calls of a state machine: alone, or in batches once calls overlap.
import { queryTooLong } from "../../store/limits.ts";
import type { CallOptions, WatchOptions } from "../api/options.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import type { Batching, SingleCalls } from "../batching/batching.ts";
import type { Found } from "../batching/query_batches.ts";
import type { Router } from "../routing/router.ts";
import type { OutageMonitor } from "./outages.ts";

let batchingModule: typeof import("../batching/batching.ts") | undefined;
let loading: Promise<unknown> | undefined;

/** An embedded node calls this at its start, so that its first query with a token gets ahead of a `stop`. */
export function loadBatching(): Promise<unknown> {
  return loading ??= import("../batching/batching.ts").then((loaded) => batchingModule = loaded);
}

/** Built-in calls have no versions, and go alone. */
export function isBuiltIn(name: string): boolean {
  return String(name).startsWith(".");
}

/** All connections of a client share one sender, so that their calls can share a batch. */
export class CallSender {
  /** The number of commands and queries in progress. */
  #openCalls = 0;
  #batching: Batching | undefined;

  constructor(
    private readonly router: Router,
    private readonly single: SingleCalls,
    private readonly outages: OutageMonitor,
  ) {}

  get clusterId(): string | undefined {
    return this.router.tracker.id;
  }

  async command(name: string, text: string, options: CallOptions, mayBatch: boolean): Promise<ProposeOutcome> {
    const isOnlyCall = ++this.#openCalls === 1;
    try {
      const batches = mayBatch && !isBuiltIn(name) ? this.#batchingIfLoaded()?.commands : null;
      return await (batches?.add(name, text, options, isOnlyCall) ?? this.single.propose(text, options));
    } finally {
      this.#openCalls--;
    }
  }

  /** Returns a text if the query is too long, or its token is refused. */
  async query(name: string, key: string, options: CallOptions, token: unknown): Promise<Found | string> {
    const tooLong = queryTooLong(key);
    if (tooLong !== null) return tooLong;
    const hasToken = token !== undefined && token !== null;
    const isOnlyCall = ++this.#openCalls === 1;
    try {
      if (hasToken && batchingModule === undefined) await loadBatching();
      const batching = this.#batchingIfLoaded();
      if (hasToken) return await batching!.tokenReads.ask(name, key, options, token, isOnlyCall);
      if (batching === undefined || isBuiltIn(name)) return await this.single.get({ ...options, key });
      return await batching.ask(name, key, options, isOnlyCall);
    } finally {
      this.#openCalls--;
    }
  }

  /** Yields the text of a query's answer, and of each changed one. */
  async *watch(key: string, options: WatchOptions): AsyncGenerator<{ readonly value: string | null }, void, void> {
    const { watchQuery } = await import("./live_query.ts");
    yield* this.outages.limitWatch(options, (options) => watchQuery(this.router, key, options));
  }

  /** Starts loading the code once calls overlap. They go alone meanwhile, and if loading fails. */
  #batchingIfLoaded(): Batching | undefined {
    if (batchingModule !== undefined) this.#batching ??= new batchingModule.Batching(this.router, this.single);
    else if (this.#openCalls > 1) loadBatching().catch(() => {});
    return this.#batching;
  }
}
