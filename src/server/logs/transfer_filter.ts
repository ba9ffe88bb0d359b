import type { NodeEvent } from "../host/log.ts";

/** A transfer that ends sooner is not worth a line. */
const SILENT_MS = 1000;
const MIN_PAUSE_MS = 2000;
/** The pause grows with the transfer's age, so that one that never ends cannot fill a disk. */
const PAUSE_PER_AGE = 0.25;

/** Thins out the progress of a transfer, which the node reports after every slice. */
export class TransferFilter {
  #current: { readonly beganMs: number; dueMs: number; isShown: boolean } | null = null;

  constructor(private readonly now: () => number) {}

  /** Returns whether to print a `receiving` event, or whether a `caught_up` event ends progress that was printed. */
  shows({ kind }: NodeEvent): boolean {
    if (kind !== "receiving") {
      const isShown = this.#current?.isShown ?? false;
      if (kind === "caught_up" || kind === "chosen") this.#current = null;
      return isShown && kind === "caught_up";
    }
    const nowMs = this.now();
    const current = this.#current ??= { beganMs: nowMs, dueMs: nowMs + SILENT_MS, isShown: false };
    if (nowMs < current.dueMs) return false;
    current.dueMs = nowMs + Math.max(MIN_PAUSE_MS, PAUSE_PER_AGE * (nowMs - current.beganMs));
    return current.isShown = true;
  }
}
