// Limits the reads that a client has open. Beyond the nodes' own limits, each further read would be refused or lost,
// and repeated at every node, so a burst would cost many times its work.
import { Queue } from "../../common/queue.ts";
import { type CallOptions, COMPLETES, DEFAULT_TIMEOUT_MS, RESERVE_SHARE, withTimeLeft } from "../api/options.ts";
import type { ReadFailure } from "../api/outcomes.ts";
import type { CallTimers } from "../transport/call_timers.ts";

/** As many reads as can wait at a node. */
export const MAX_OPEN_READS = 1024;
/** Each kind of read may have this many more, so that a flood of one slow query does not hold up the others. */
const EXTRA_PER_KIND = 16;
/** The time that a read has left is rounded down to this, because only queries with equal timeouts share a batch. */
const STEP_MS = 50;

const NO_PLACE = `this client has had ${MAX_OPEN_READS} other reads open for most of the timeout: ` +
  "ask fewer at once, or raise timeoutMs";

type Send<T> = (options: CallOptions) => Promise<T>;

export class ReadWindow {
  #open = 0;
  /** The number of extra reads of each kind that has any. */
  readonly #extra = new Map<string, number>();
  /** Each function starts a waiting read. */
  readonly #waiting = new Queue<() => void>();

  constructor(private readonly timers: CallTimers) {}

  /** Sends a read now, or with the rest of its time once an earlier one has ended. */
  run<T>(kind: string, options: CallOptions, send: Send<T>): Promise<T | ReadFailure> {
    if (this.#open < MAX_OPEN_READS) {
      const sending = send(options);
      this.#open++;
      sending.then(this.#passOn, this.#passOn);
      return sending;
    }
    if ((this.#extra.get(kind) ?? 0) >= EXTRA_PER_KIND) return this.#wait(options, send);
    this.#countExtra(kind, 1);
    return send(options).finally(() => this.#countExtra(kind, -1));
  }

  #countExtra(kind: string, change: number): void {
    const count = (this.#extra.get(kind) ?? 0) + change;
    if (count === 0) this.#extra.delete(kind);
    else this.#extra.set(kind, count);
  }

  #wait<T>(options: CallOptions, send: Send<T>): Promise<T | ReadFailure> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const untilMs = performance.now() + timeoutMs;
    return new Promise((resolve) => {
      const start = (): void => {
        stopTimer();
        const leftMs = Math.max(untilMs - performance.now(), 1);
        const rounded = leftMs - leftMs % STEP_MS || leftMs;
        const sending = send(withTimeLeft({ ...options, [COMPLETES]: true }, timeoutMs, rounded));
        sending.then(this.#passOn, this.#passOn);
        resolve(sending);
      };
      // Under steady overload, reads that began just before their deadline would all be in vain.
      const stopTimer = this.timers.start(Math.max((1 - RESERVE_SHARE) * timeoutMs, 0), () => {
        this.#waiting.delete(start);
        resolve({ outcome: "refused", reason: NO_PLACE, cause: "busy" });
      });
      this.#waiting.add(start);
    });
  }

  /** Gives the place of a read that has ended to the first that waits. */
  readonly #passOn = (): void => {
    const start = this.#waiting.shift();
    if (start === undefined) this.#open--;
    else start();
  };
}
