// A progress line on a terminal, for long commands.
import type { OnProgress } from "../../backup/item.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";

const encoder = new TextEncoder();

const MIN_REDRAW_INTERVAL_MS = 100;

const BAR_WIDTH = 20;

/** Shows progress on standard error if that is a terminal. */
export class Progress {
  readonly isShown: boolean = Deno.stderr.isTerminal();
  #shownAtMs = -Infinity;
  #shown = false;

  show(line: string): void {
    const nowMs = performance.now();
    if (!this.isShown || nowMs - this.#shownAtMs < MIN_REDRAW_INTERVAL_MS) return;
    this.#shownAtMs = nowMs;
    this.#shown = true;
    Deno.stderr.writeSync(encoder.encode(`\r${escapeForTerminal(line)}\x1b[K`));
  }

  /** Shows a bar such as `[#####     ] 25% TEXT`. `total` may be an estimate; without it, only the text appears. */
  bar(done: number, total: number | undefined, text: string): void {
    if (!total) return this.show(text);
    const share = Math.min(done / total, 1);
    const bar = "#".repeat(Math.floor(share * BAR_WIDTH)).padEnd(BAR_WIDTH);
    this.show(`[${bar}] ${`${Math.floor(share * 100)}`.padStart(3)}% ${text}`);
  }

  [Symbol.dispose](): void {
    this.clear();
  }

  /** Call it before printing anything else. */
  clear(): void {
    if (this.#shown) Deno.stderr.writeSync(encoder.encode("\r\x1b[K"));
    this.#shown = false;
  }
}

/** How long to wait before showing the bar. Most stores are small, and it would only flicker. */
const DELAY_MS = 300;

export class TaskProgress extends Progress {
  readonly #fromMs = performance.now() + DELAY_MS;

  readonly report: OnProgress = (task, done, total) => {
    if (!this.isShown || performance.now() < this.#fromMs) return;
    this.bar(done, total ?? undefined, total === null ? `${task}: ${done}` : task);
  };

  /** Returns a function that prints a line without mixing it with the bar. */
  around(print: (line: string) => void): (line: string) => void {
    return (line) => {
      this.clear();
      print(line);
    };
  }
}
