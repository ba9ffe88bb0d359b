/** The maximum number of open requests for one node. More connections would cost more in handshakes than they gain. */
const MAX_ACTIVE = 32;
const RECENT_ANSWER_MS = 250;

/**
 * Limits the open requests for one node. Each node has its own lane, so that a silent one cannot block the failover.
 */
export class Lane {
  #active = 0;
  #answeredAtMs = 0;
  readonly #waiting: (() => void)[] = [];

  /** Whether the node has answered just now, in which case the queued requests need no failover. */
  get hasJustAnswered(): boolean {
    return performance.now() - this.#answeredAtMs < RECENT_ANSWER_MS;
  }

  async run<T>(request: () => Promise<T>): Promise<T> {
    if (++this.#active > MAX_ACTIVE) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const result = await request();
    this.#active--;
    this.#waiting.shift()?.();
    return result;
  }

  answered(): void {
    this.#answeredAtMs = performance.now();
  }
}
