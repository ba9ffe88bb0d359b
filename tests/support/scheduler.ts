// Virtual time and seeded randomness for real servers and clients in one process.
import { nextTick } from "node:process";
import { Random } from "../../src/machine/define/random.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { serverPlatform } from "../../src/system/platform/server_platform.ts";

/** A simulated OS process. Killing it cancels everything that it has scheduled. */
export interface Process {
  readonly host: string;
  isAlive: boolean;
}

interface Task {
  readonly dueMs: number;
  readonly process: Process;
  run: (() => void) | null;
}

interface SchedulerOptions {
  /** The host of the main process. */
  readonly host?: string;
  /** Whether timers fire after exactly their delay. By default they take at least 1 ms, as real ones do. */
  readonly exactTimers?: boolean;
}

const TASKS_PER_REAL_TURN = 100;

const realSetImmediate = globalThis.setImmediate;

/** Replaces the clocks, timers and random numbers of the runtime until it is disposed. */
export class Scheduler implements Disposable {
  /** A test may add to it to simulate a pause, after which overdue tasks run late. */
  nowMs = 0;
  /** The process of the test itself, and of its clients. */
  readonly main: Process;
  /** The process whose task is running. Its continuations all run before the next task, so they inherit it. */
  current: Process;
  /** The next task is last. */
  readonly #tasks: Task[] = [];
  readonly #realWork = new Set<Promise<unknown>>();
  readonly #undo = new DisposableStack();

  constructor(seed: number, { host = "10.0.1.1", exactTimers = false }: SchedulerOptions = {}) {
    this.current = this.main = { host, isAlive: true };
    const minDelayMs = exactTimers ? 0 : 1;
    const random = new Random(seed, 1);
    const hex = () => random.below(2 ** 32).toString(16).padStart(8, "0");
    const cancel = (task?: Task) => void (task && (task.run = null));
    this.replace(Math, { random: () => random.unit() });
    // Nodes draw their numbers as words. Keys and nonces are bytes, and stay random.
    const getRandomValues = crypto.getRandomValues.bind(crypto);
    this.replace(crypto, {
      getRandomValues(list: Uint8Array<ArrayBuffer> | Uint32Array) {
        if (!(list instanceof Uint32Array)) return getRandomValues(list);
        list.forEach((_, at) => list[at] = random.below(2 ** 32));
        return list;
      },
    });
    this.replace(crypto, { randomUUID: () => `${hex()}-0000-4000-8000-0000${hex()}` });
    this.replace(performance, { now: () => this.nowMs });
    this.replace(Date, { now: () => 1_800_000_000_000 + Math.floor(this.nowMs) });
    this.replace(globalThis, {
      setTimeout: (run: () => void, delayMs = 0) => this.schedule(Math.max(delayMs, minDelayMs), run),
      setImmediate: (run: () => void) => this.schedule(0, run),
      clearTimeout: cancel,
    });
    // Simulated nodes would measure the real host's disk and memory in every virtual second.
    this.replace(serverPlatform, { mayAsk: () => false, residentBytes: () => 0 });
    this.replace(platform, {
      startTimer: (delayMs: number, run: () => void) => {
        const task = this.schedule(Math.max(exactTimers ? delayMs : Math.ceil(delayMs), minDelayMs), run);
        return () => cancel(task);
      },
    });
  }

  /** Overrides properties until the scheduler is disposed. */
  replace(target: object, properties: object): void {
    for (const [key, value] of Object.entries(properties)) {
      const before = Object.getOwnPropertyDescriptor(target, key);
      Object.defineProperty(target, key, { value, configurable: true, writable: true });
      this.#undo.defer(() =>
        void (before ? Object.defineProperty(target, key, before) : Reflect.deleteProperty(target, key))
      );
    }
  }

  schedule(delayMs: number, run: () => void, process: Process = this.current): Task {
    const task = { dueMs: this.nowMs + delayMs, process, run };
    this.#tasks.splice(this.#tasks.findLastIndex(({ dueMs }) => dueMs > task.dueMs) + 1, 0, task);
    return task;
  }

  /** Continues in the main process after the delay. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.schedule(delayMs, resolve, this.main));
  }

  /** Runs a function in another process, and returns to the main one. */
  async within<T>(process: Process, run: () => T | Promise<T>): Promise<T> {
    await new Promise<void>((resolve) => this.schedule(0, resolve, process));
    try {
      return await run();
    } finally {
      await this.sleep(0);
    }
  }

  /**
   * Stops virtual time until real work, such as a dynamic import, is done. Otherwise its duration would change the run.
   */
  pauseFor<T>(work: Promise<T>): Promise<T> {
    this.#realWork.add(work);
    return work.finally(() => this.#realWork.delete(work));
  }

  /** Advances time until the promise settles. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    promise.then(() => isSettled = true, () => isSettled = true);
    for (let turn = 0;; turn++) {
      // A tick that a continuation asks for follows all other continuations, and costs less than the real event loop.
      const needsEventLoop = turn % TASKS_PER_REAL_TURN === 0 || this.#realWork.size > 0;
      await new Promise<void>((resolve) => needsEventLoop ? realSetImmediate(resolve) : nextTick(resolve));
      if (isSettled) return await promise;
      if (this.#realWork.size > 0) continue;
      let task = this.#tasks.pop();
      while (task !== undefined && (task.run === null || !task.process.isAlive)) task = this.#tasks.pop();
      if (task === undefined) throw new Error("deadlock: the promise is pending and no timer is set");
      this.nowMs = Math.max(this.nowMs, task.dueMs);
      this.current = task.process;
      task.run!();
    }
  }

  [Symbol.dispose](): void {
    this.#undo.dispose();
  }
}
