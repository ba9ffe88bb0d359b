// Measures how long no quorum has answered. A watch cannot tell by itself, because an idle key and a lost cluster are
// equally silent.
import { platform } from "../../system/platform/platform.ts";
import type { WatchOptions } from "../api/options.ts";
import { WatchRefusedError } from "../api/outcomes.ts";

/** The pause before each check, which bounds how late an outage is noticed. */
const CHECK_MS = 5000;

/** Why no quorum answers, if the nodes are neither down nor out of reach. */
export interface OutageCause {
  readonly text: string;
  /** Whether waiting cannot help. */
  readonly isFinal: boolean;
}

interface Check {
  readonly isLive: boolean;
  readonly cause: OutageCause | null;
}

/** Describes an outage, with the next step. */
export function outageText(outageMs: number, node: string | undefined, cause: OutageCause | null): string {
  if (cause?.isFinal) return cause.text;
  const time = outageMs < 120_000 ? `${Math.round(outageMs / 1000)} s` : `${Math.floor(outageMs / 60_000)} minutes`;
  const what = node === undefined ? "no node with a quorum has answered" : `node ${node} has not reached a quorum`;
  return `${what} for ${time}; ${cause?.text ?? "check the addresses with paxos doctor"}`;
}

/**
 * Checks for a quorum while somebody observes, and enforces `maxOutageMs`.
 *
 * @internal
 */
export class OutageMonitor {
  /**
   * Called after a failed check to find its cause. A final cause ends the wait as `maxOutageMs` does. Only the CLI sets
   * this.
   */
  findCause: (() => Promise<OutageCause | null>) | undefined;
  readonly #survey: (node: string | undefined) => Promise<boolean>;
  readonly #maxOutageMs: number;
  /** The last check of each node. Observers share it, so many watches cost no more requests than a few. */
  readonly #checks = new Map<string | undefined, { readonly atMs: number; readonly result: Promise<Check> }>();

  /**
   * `survey` checks whether the given node reaches a quorum. Called with `undefined`, it checks whether any node does.
   */
  constructor(survey: (node: string | undefined) => Promise<boolean>, maxOutageMs: number) {
    this.#survey = survey;
    this.#maxOutageMs = maxOutageMs;
  }

  /**
   * After each check, reports the time since the first of consecutive failed checks, or `null`. Returns a function that
   * stops it.
   */
  observe(node: string | undefined, report: (outageMs: number | null, cause: OutageCause | null) => void): () => void {
    let sinceMs: number | null = null;
    let isStopped = false;
    const check = async () => {
      const { isLive, cause } = await this.#check(node);
      if (isStopped) return;
      stopTimer = platform.startTimer(CHECK_MS, check);
      const nowMs = performance.now();
      sinceMs = isLive ? null : sinceMs ?? nowMs;
      report(sinceMs === null ? null : nowMs - sinceMs, cause);
    };
    let stopTimer = platform.startTimer(CHECK_MS, check);
    return () => {
      isStopped = true;
      stopTimer();
    };
  }

  /** Checks now. Returns `null` if a quorum answers, or if no cause is known. */
  async currentCause(): Promise<OutageCause | null> {
    return (await this.#check(undefined)).cause;
  }

  /**
   * Calls `giveUp` after each check that finds the limit exceeded, or a final cause. Returns a function that stops it.
   */
  limit(node: string | undefined, giveUp: (reason: string) => void): () => void {
    if (this.#isUnlimited) return () => {};
    return this.observe(node, (outageMs, cause) => {
      if (outageMs === null) return;
      if (outageMs >= this.#maxOutageMs || cause?.isFinal) giveUp(outageText(outageMs, node, cause));
    });
  }

  /** Starts a watch that throws a `WatchRefusedError` if the limit is exceeded while its caller waits. */
  limitWatch<Options extends WatchOptions, T>(
    options: Options,
    start: (options: Options) => AsyncGenerator<T, void, void>,
  ): AsyncGenerator<T, void, void> {
    if (this.#isUnlimited) return start(options);
    const end = new AbortController();
    const signal = options.signal ? AbortSignal.any([options.signal, end.signal]) : end.signal;
    return this.#limited(start({ ...options, signal }), end, options);
  }

  async *#limited<T>(
    events: AsyncGenerator<T, void, void>,
    end: AbortController,
    { node, signal }: WatchOptions,
  ): AsyncGenerator<T, void, void> {
    const giveUp = (reason: string) => end.abort(new WatchRefusedError(`The watch has ended: ${reason}.`));
    try {
      while (!signal?.aborted) {
        const next = await events.next().finally(this.limit(node, giveUp));
        if (end.signal.reason instanceof WatchRefusedError) throw end.signal.reason;
        if (next.done) return;
        yield next.value;
      }
    } finally {
      await events.return();
    }
  }

  get #isUnlimited(): boolean {
    return this.#maxOutageMs === Infinity && this.findCause === undefined;
  }

  #check(node: string | undefined): Promise<Check> {
    const last = this.#checks.get(node);
    const atMs = performance.now();
    if (last !== undefined && atMs - last.atMs < CHECK_MS / 2) return last.result;
    // Treat an error, such as an unknown node, as a failed check. The waiting calls report it themselves.
    const result = this.#survey(node).catch(() => false).then(async (isLive) => ({
      isLive,
      cause: isLive ? null : await this.findCause?.().catch(() => null) ?? null,
    }));
    this.#checks.set(node, { atMs, result });
    return result;
  }
}
