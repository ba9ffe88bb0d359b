/** Normal interval between reloads of a file. */
export const RELOAD_INTERVAL_MS = 1000;
/** Minimum interval between reloads. Anyone can trigger one with an invalid message, so they are rate-limited. */
export const MIN_RELOAD_INTERVAL_MS = 10;

/** A file that may change at run time. It is polled rather than watched, which also works for symlinks and mounts. */
export class PolledFile<T> {
  /** The error of the last reload; `null` if it succeeded. */
  lastError: string | null = null;
  #readAtMs: number;

  /** `content` is always the last valid one. */
  constructor(public content: T, readonly read: () => T, readonly now: () => number = () => performance.now()) {
    this.#readAtMs = now();
  }

  /** Reads the file, unless that was done within `maxAgeMs`. Returns whether the content has changed. */
  reload(maxAgeMs: number): boolean {
    const nowMs = this.now();
    if (nowMs - this.#readAtMs < maxAgeMs) return false;
    this.#readAtMs = nowMs;
    const before = this.content;
    try {
      this.content = this.read();
      this.lastError = null;
    } catch (error) {
      // The file may be half written, so keep the current content.
      this.lastError = error instanceof Error ? error.message : String(error);
    }
    return !this.isSame(before, this.content);
  }

  protected isSame(before: T, after: T): boolean {
    return before === after;
  }
}
