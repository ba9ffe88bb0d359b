// The time limit for busy nodes on Node.js, where the timeout of `node:vm` starts a thread for each script.
//
// The code runs inside the inspector's `Runtime.evaluate`, which stops a termination from unwinding its callers. One
// watchdog thread samples a shared cell, and sends `Runtime.terminateExecution` if a run lasts too long.
//
// A termination hits whatever code is running, so it must arrive before the evaluation ends. Both threads therefore try
// to swap the run's number out of the cell. If the main thread wins, nothing is sent. If the watchdog wins, the main
// thread waits inside the evaluation.
import type { Session } from "node:inspector";
import process from "node:process";
import vm from "node:vm";
import threads from "node:worker_threads";

/** The indexes of the shared cells. */
const STATE = 0;
const LIMIT_MS = 1;
const LAST_RUN = 2;
const NEVER_SET = 3;

/** The values of the state. During a run, it is the run's positive number. */
const UNWATCHED = 0;
const IDLE = -1;
const CLAIMED = -2;
const TERMINATION_SENT = -3;

const MAX_INT32 = 2 ** 31 - 1;
const TICK_MS = 25;
/** A longer tick was a pause of the process, which does not count against the limit. */
const MAX_TICK_MS = 4 * TICK_MS;
/** The thread ends after this long without a run, so that a quiet or stopped node does not keep it. */
const IDLE_MS = 10_000;
/** Starting the thread costs about as much as this many timeouts of `node:vm`. */
export const RUNS_BEFORE_THREAD = 200;
/** How long to leave the runs to `node:vm` after meeting a debugger or a missing permission. */
const RETRY_MS = 60_000;

/** It is text, because a bundler would not copy a second file, and might rewrite a function. */
const WATCHDOG = `
const { workerData: cells } = require("node:worker_threads");
const session = new (require("node:inspector").Session)();

// The process would wait at its exit for a session that stays connected.
function terminate(run) {
  session.connectToMainThread();
  // The main thread postpones our messages while it evaluates something for another session. The reply shows that this
  // run is not part of such an evaluation, which the termination would outlast.
  session.post("Runtime.getIsolateId", () => {
    const isClaimed = Atomics.compareExchange(cells, ${STATE}, run, ${CLAIMED}) === run;
    if (isClaimed) session.post("Runtime.terminateExecution");
    session.disconnect();
    if (isClaimed) Atomics.compareExchange(cells, ${STATE}, ${CLAIMED}, ${TERMINATION_SENT});
    isTerminating = false;
  });
}

let isTerminating = false;
let lastRun = 0;
let lastTickMs = performance.now();
let unchangedMs = 0;
const ticks = setInterval(() => {
  const run = Atomics.load(cells, ${LAST_RUN});
  const nowMs = performance.now();
  unchangedMs = run === lastRun ? unchangedMs + Math.min(nowMs - lastTickMs, ${MAX_TICK_MS}) : 0;
  lastRun = run;
  lastTickMs = nowMs;
  if (isTerminating) return;
  if (Atomics.load(cells, ${STATE}) === run && unchangedMs >= Atomics.load(cells, ${LIMIT_MS})) {
    isTerminating = true;
    terminate(run);
  } else if (unchangedMs >= ${IDLE_MS} && Atomics.compareExchange(cells, ${STATE}, ${IDLE}, ${UNWATCHED}) === ${IDLE}) {
    clearInterval(ticks);
  }
}, ${TICK_MS});

// If the thread may not connect, it fails here, before a run relies on it.
session.connectToMainThread();
session.disconnect();
Atomics.store(cells, ${STATE}, ${IDLE});`;

/** How far an evaluation has come. Unless it is `running` or `over`, the code has not started. */
type Status = "unwatched" | "recompiled" | "running" | "over";

/** The tag of a template literal, which gets the same array for as long as V8 reuses the compiled script. */
type Entry = (template: unknown) => void;

/** Works only on the main thread, because no other thread can be reached through the inspector. */
export class InspectorLimit {
  readonly #cells = new Int32Array(new SharedArrayBuffer(16));
  readonly #name = `paxosRun${Math.random().toString(36).slice(2)}`;
  // Unlike a property of `globalThis`, a variable is hidden from the application, and works under Jest's own globals.
  readonly #setEntry: (entry: Entry | null) => void = vm.runInThisContext(
    `let ${this.#name}; (entry) => void (${this.#name} = entry)`,
  );
  // By default, an evaluation would lift --disallow-code-generation-from-strings.
  readonly #request = { expression: `${this.#name}\`\``, allowUnsafeEvalBlockedByCSP: false };
  #session: Session | null = null;
  #thread: threads.Worker | null = null;
  #skippedRuns = 0;
  #retryAtMs = -Infinity;
  #template: unknown;
  #code: (() => void) | null = null;
  #status: Status = "unwatched";

  /** Calls `code`, which must not throw, and interrupts it at the limit. Returns `false` if it has not called it. */
  tryRun(limitMs: number, code: () => void): boolean {
    if (this.#code !== null || !this.#connect()) return false;
    Atomics.store(this.#cells, LIMIT_MS, Math.min(Math.ceil(limitMs), MAX_INT32));
    let status = this.#evaluate(code);
    if (status === "recompiled") status = this.#evaluate(code);
    // V8 caches no script while a debugger is enabled, and the debugger would keep one for each run.
    if (status === "recompiled") this.#suspend();
    if (status === "unwatched" && this.#thread === null) this.#startThread();
    return status === "over";
  }

  /** Returns whether there is a session. It is opened only once the runs are frequent enough to repay a thread. */
  #connect(): boolean {
    if (this.#session !== null) return true;
    if (++this.#skippedRuns <= RUNS_BEFORE_THREAD || performance.now() < this.#retryAtMs) return false;
    try {
      // Node.js may be built without this module, and --permission forbids sessions.
      const session = new (process.getBuiltinModule("node:inspector").Session)();
      session.connect();
      this.#session = session;
      this.#setEntry(this.#enter);
    } catch {
      this.#suspend();
    }
    return this.#session !== null;
  }

  #startThread(): void {
    try {
      // Turbopack must see `eval` in an object without a spread, or it takes the source text for the path of a file.
      this.#thread = new threads.Worker(WATCHDOG, {
        eval: true,
        name: "paxos time limit",
        // The application's loaders and agents are not meant for this thread.
        execArgv: [],
        env: {},
        resourceLimits: { maxYoungGenerationSizeMb: 1 },
        workerData: this.#cells,
      });
    } catch {
      return this.#suspend();
    }
    this.#thread.on("error", () => this.#suspend()).on("exit", () => {
      Atomics.store(this.#cells, STATE, UNWATCHED);
      this.#thread = null;
      this.#disconnect();
    }).unref();
  }

  /** Without further runs, the thread ends by itself. */
  #suspend(): void {
    this.#retryAtMs = performance.now() + RETRY_MS;
    this.#disconnect();
  }

  /** The session and the variable would keep this module in memory after a test runner has dropped it. */
  #disconnect(): void {
    this.#session?.disconnect();
    this.#session = null;
    this.#skippedRuns = 0;
    this.#setEntry(null);
  }

  #evaluate(code: () => void): Status {
    this.#status = "unwatched";
    this.#code = code;
    this.#session!.post("Runtime.evaluate", this.#request, this.#onReply);
    return this.#status;
  }

  readonly #enter: Entry = (template) => {
    const cells = this.#cells;
    if (template !== this.#template) {
      this.#template = template;
      this.#status = "recompiled";
      return;
    }
    const run = cells[LAST_RUN]! % MAX_INT32 + 1;
    Atomics.store(cells, LAST_RUN, run);
    if (Atomics.compareExchange(cells, STATE, IDLE, run) !== IDLE) return;
    this.#status = "running";
    this.#code!();
    if (Atomics.compareExchange(cells, STATE, run, IDLE) === run) this.#status = "over";
    else this.#awaitTermination();
  };

  /**
   * Each wait handles the messages that have been sent. This returns if an evaluation within the run, such as a
   * debugger's, has used up the termination.
   */
  #awaitTermination(): void {
    const cells = this.#cells;
    for (let isSent = false; !isSent; Atomics.wait(cells, NEVER_SET, 0, 1)) {
      isSent = Atomics.load(cells, STATE) === TERMINATION_SENT;
    }
  }

  /**
   * The reply comes before `post` returns. It comes even if the application's own `node:vm` timeout unwinds our
   * callers, after which the watchdog must not take the run for a current one.
   */
  readonly #onReply = (): void => {
    this.#code = null;
    if (this.#status !== "running") return;
    Atomics.store(this.#cells, STATE, IDLE);
    this.#status = "over";
  };
}
