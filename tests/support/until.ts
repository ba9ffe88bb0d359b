// Bounded polling in real time.

/** A wait this long is a hang, even on a saturated host. */
export const HANG_MS = 120_000;

interface UntilOptions<T> {
  /** Whether a value ends the wait. By default any truthy value does. */
  readonly holds?: (value: T) => boolean;
  /** Shorten it only if the deadline is the behaviour under test. */
  readonly timeoutMs?: number;
  /** The pause between attempts. Use 0 only if the probe itself waits for I/O. */
  readonly intervalMs?: number;
  /** Whether an exception from the probe counts as a failed attempt. By default it ends the wait. */
  readonly retryErrors?: boolean;
}

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Calls `probe` until its value is accepted, and returns that value. The deadline is checked between attempts. */
export async function until<T>(
  what: string,
  probe: () => T | Promise<T>,
  { holds = Boolean, timeoutMs = HANG_MS, intervalMs = 10, retryErrors = false }: UntilOptions<T> = {},
): Promise<NonNullable<T>> {
  const deadlineMs = performance.now() + timeoutMs;
  while (true) {
    let last: unknown;
    try {
      const value = last = await probe();
      if (holds(value)) return value!;
    } catch (error) {
      if (!retryErrors) throw error;
      last = error;
    }
    if (performance.now() >= deadlineMs) {
      const shown = Deno.inspect(last, { depth: 8, iterableLimit: 1000, strAbbreviateSize: 10_000 });
      throw new Error(`timed out after ${timeoutMs} ms waiting until ${what}; last value: ${shown}`);
    }
    if (intervalMs > 0) await sleep(intervalMs);
  }
}
