import { Progress } from "../shared/progress.ts";
import type { OnProgress } from "../../backup/item.ts";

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
