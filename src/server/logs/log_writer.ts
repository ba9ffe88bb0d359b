import { within } from "../../system/platform/within.ts";

/** Lines buffered for a slow reader. Further lines are counted and dropped. */
const MAX_WAITING = 10_000;
const MAX_WAITING_UNITS = 8_000_000;

/**
 * Writes the log without blocking the node. Lines are dropped if the reader is slow, the disk is full or the pipe is
 * closed; the next successful write reports how many.
 */
export class LogWriter {
  #waiting: string[] = [];
  #waitingUnits = 0;
  /** The number of lines in the current write. */
  #inFlight = 0;
  #lost = 0;
  #written: Promise<void> | null = null;

  /** `write` resolves with `false` if it fails. */
  constructor(readonly write: (text: string) => Promise<boolean>) {}

  print(line: string): void {
    if (this.#waiting.length >= MAX_WAITING || this.#waitingUnits > MAX_WAITING_UNITS) this.#lost++;
    else {
      this.#waiting.push(line);
      this.#waitingUnits += line.length;
    }
    this.#written ??= this.#writeAll();
  }

  /** Waits up to `timeoutMs` for pending writes. Returns the number of unwritten lines. */
  async flush(timeoutMs: number): Promise<number> {
    if (this.#written !== null) await within(timeoutMs, this.#written);
    return this.#lost + this.#inFlight + this.#waiting.length;
  }

  async #writeAll(): Promise<void> {
    // Lines from the same step are written together.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const lines = this.#waiting.splice(0);
      this.#waitingUnits = 0;
      const lost = this.#lost;
      const notice = lost === 0 ? [] : [`${lost} lines could not be printed`];
      this.#inFlight = lines.length;
      const isWritten = await this.write(`${[...notice, ...lines].join("\n")}\n`);
      this.#inFlight = 0;
      this.#lost += isWritten ? -lost : lines.length;
    }
    // Clear this at once. Otherwise a line that is printed in between would not be written until the next one.
    this.#written = null;
  }
}
