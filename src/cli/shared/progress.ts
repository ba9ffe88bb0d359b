// A progress line on a terminal, for long commands.

const encoder = new TextEncoder();

/** Minimum interval between redraws. */
const INTERVAL_MS = 100;

/** Shows progress on standard error if that is a terminal. */
export class Progress {
  #shownAtMs = -Infinity;
  #shown = false;

  constructor(readonly isShown: boolean = Deno.stderr.isTerminal()) {}

  show(line: string): void {
    const nowMs = performance.now();
    if (!this.isShown || nowMs - this.#shownAtMs < INTERVAL_MS) return;
    this.#shownAtMs = nowMs;
    this.#shown = true;
    Deno.stderr.writeSync(encoder.encode(`\r${line}\x1b[K`));
  }

  clear(): void {
    if (this.#shown) Deno.stderr.writeSync(encoder.encode("\r\x1b[K"));
    this.#shown = false;
  }
}
