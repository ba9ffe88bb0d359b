import { Worker } from "node:worker_threads";

/** Covers the node's own work in the same turn of the event loop. */
const GRACE_MS = 5000;
const TICK_MS = 250;
/** A tick counts only if the process has computed for this long in it, which a wait for the disk does not. */
const MIN_BUSY_MS = 10;
const LAST_WORDS = "error: the node kills itself, because a call of its state machine does not end";

/**
 * It counts processor time, so neither a pause nor a crowded host shortens the countdown. The garbage collector's
 * threads must not either, so a tick counts at most its length. It is text, so that executables and bundles need no
 * further file. Deno lets a process signal itself without a permission.
 */
const THREAD = `
  const { workerData: { leftMs, lastWords } } = require("node:worker_threads");
  let lastUsage = process.cpuUsage();
  setInterval(() => {
    const usedMs = Math.min(Math.floor(process.cpuUsage(lastUsage).user / 1000), ${TICK_MS});
    lastUsage = process.cpuUsage();
    if (usedMs < ${MIN_BUSY_MS} || Atomics.load(leftMs, 0) <= 0) return;
    const beforeMs = Atomics.sub(leftMs, 0, usedMs);
    if (beforeMs <= 0 || beforeMs > usedMs) return;
    try {
      require("node:fs").writeSync(2, lastWords + "\\n");
    } finally {
      process.kill(process.pid, "SIGKILL");
    }
  }, ${TICK_MS});`;

/** Kills the process from a second thread when code outlasts its time limit, because supervisors wait for an exit. */
export class Watchdog {
  /** Zero or less while the watchdog is disarmed. */
  readonly #leftMs = new Int32Array(new SharedArrayBuffer(4));
  readonly #thread: Worker;

  constructor(lastWords: string = LAST_WORDS) {
    // By default, a worker copies the whole environment, for which Deno would ask the user's permission.
    this.#thread = new Worker(THREAD, { eval: true, env: {}, workerData: { leftMs: this.#leftMs, lastWords } });
  }

  /** Starts the countdown anew, or stops it if the limit is `Infinity`. The limit's own timer fires a little late. */
  set(limitMs: number): void {
    Atomics.store(this.#leftMs, 0, limitMs === Infinity ? 0 : Math.min(1.1 * limitMs + GRACE_MS, 2 ** 31 - 1));
  }

  close(): void {
    this.#thread.terminate();
  }
}
