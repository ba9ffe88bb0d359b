// Runs workers in virtual time, with a standalone machine in place of the cluster.
import type { Reply } from "../../../src/client/actions/claim_keeper.ts";
import type { RunningAttempt, WorkOptions } from "../../../src/client/actions/types.ts";
import { work } from "../../../src/client/actions/work.ts";
import type { Handler } from "../../../src/client/actions/attempt.ts";
import type { Calls } from "../../../src/client/actions/worker.ts";
import { callErrorOf, type CallFailure } from "../../../src/client/calls/call_error.ts";
import type { Attempt } from "../../../src/machine/machine.ts";
import { Post, standalone, START_MS } from "../../machine/actions/post.ts";
import { sleep } from "../../support/until.ts";
import { VirtualRuntime } from "../../support/virtual_runtime.ts";

const LATENCY_MS = 5;
const WATCH_MS = 50;

export const UNKNOWN: Reply<never> = { outcome: "unknown", reason: "no node answers" };
export const STORE_FULL: Reply<never> = {
  outcome: "not_chosen",
  reason: "full",
  kind: "unavailable",
  cause: "no_room",
};

/** A handler that runs until its signal aborts, as a `fetch` without a response does. */
export const untilAborted: Handler = (_, { signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

export class FakeConnection implements Calls {
  post = standalone({ attempts: 5 });
  readonly sent: string[] = [];
  readonly attempts: RunningAttempt[] = [];
  readonly errors: { error: unknown; attempt: Attempt | undefined }[] = [];
  /** Replaces the reply to a call, given as JSON. The call takes effect only through `run`. */
  intercept = (_call: string, run: () => Reply<never>): Reply<never> | Promise<Reply<never>> => run();
  watchError: Error | null = null;
  isClosed = false;
  readonly #stopping = new AbortController();
  readonly #workers: Promise<void>[] = [];
  readonly #startedMs = performance.now();

  work(handler: Handler, options: WorkOptions = {}, name = "mail", { definition } = Post): Promise<void> {
    const counted: Handler = (argument, attempt) => (this.attempts.push(attempt), handler(argument, attempt));
    const working = work({ calls: this, definition, version: 1 }, name, counted, {
      signal: this.#stopping.signal,
      onError: (error, attempt) => this.errors.push({ error, attempt }),
      ...options,
    });
    this.#workers.push(working);
    return working;
  }

  /** Returns how long the workers have taken to stop. */
  async stop(): Promise<number> {
    const beganMs = performance.now();
    this.#stopping.abort();
    await Promise.all(this.#workers);
    return performance.now() - beganMs;
  }

  async do(name: string, argument: object): Promise<unknown> {
    this.sent.push(name);
    await sleep(LATENCY_MS);
    this.#setTime();
    const reply = await this.intercept(JSON.stringify([name, argument]), () => {
      try {
        return { outcome: "chosen", answer: this.post.do<never>(name, argument) };
      } catch (error) {
        return { outcome: "not_chosen", kind: "argument", reason: String(error) };
      }
    });
    if (reply.outcome === "chosen") return reply.answer;
    throw callErrorOf(name, { ...reply, node: "A" } as CallFailure);
  }

  async *watch(name: string, argument: object, { signal }: { signal: AbortSignal }): AsyncIterable<unknown> {
    if (this.watchError !== null) throw this.watchError;
    for (let last: unknown; !signal.aborted && !this.isClosed; await sleep(WATCH_MS)) {
      this.#setTime();
      const answer = this.post.ask(name, argument);
      if (answer !== last) yield last = answer;
    }
  }

  #setTime(): void {
    this.post.wait(START_MS + Math.round(performance.now() - this.#startedMs) - this.post.now);
  }
}

export function workerTest(
  name: string,
  body: (connection: FakeConnection, runtime: VirtualRuntime) => Promise<void>,
): void {
  Deno.test(name, async () => {
    using runtime = new VirtualRuntime();
    const connection = new FakeConnection();
    await runtime.run(body(connection, runtime).then(() => connection.stop()));
  });
}
