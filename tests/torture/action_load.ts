// Runs the actions of action_journal.ts during an upgrade.
import type { PaxosClient } from "../../src/client/client.ts";
import { QUEUE_PREFIX, RESULT_PREFIX } from "../../src/node/machine/actions/replicated/rows.ts";
import { SHARED_PREFIX } from "../../src/node/machine/actions/replicated/shared_claims.ts";
import { ALL_TIMERS } from "../../src/node/machine/timers/replicated/timer_rows.ts";
import { sleep, until } from "../support/until.ts";
import type { default as ActionJournal, Delivery } from "./action_journal.ts";
import { actionProblemsOf, countByPhase, type Period, receiptsAt } from "./action_receipts.ts";

/** How long handlers take. The slowest must renew their claims. The length is prime, so failures hit each duration. */
const DURATIONS_MS = [0, 0, 20, 50, 100, 300, 2500];
/** The first attempt fails for each line whose number is a multiple of this. */
const FAILING_LINES = 5;
/** Each worker must finish this many handlers between two restarts. */
const MIN_PROGRESS = 10;
const CONCURRENCY = 50;
/** Where actions of any state are stored, with their claims and their results, which are timers until they have run. */
const ROW_PREFIXES = [ALL_TIMERS, QUEUE_PREFIX, SHARED_PREFIX, RESULT_PREFIX];

class PlannedFailure extends Error {}

interface Worker {
  readonly release: Delivery["release"];
  succeeded: number;
  /** Whether its next successful handler must wait for the end of the upgrade. */
  mustHold: boolean;
}

/** One worker for each client. */
export class ActionLoad {
  readonly #workers: Worker[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #stopping = new AbortController();
  readonly #upgraded = Promise.withResolvers<void>();
  readonly #upgrade: Period = { fromMs: Infinity, toMs: Infinity };
  readonly #deliveries: Delivery[] = [];
  readonly #violations: string[] = [];
  /** What the test is waiting for each worker to do. */
  #goal: { readonly isMetBy: (worker: Worker) => boolean; readonly over: Promise<unknown> } | null = null;
  /** What the report of the upgrade shows. */
  readonly counts: Record<string, number> = {};

  constructor(clients: readonly PaxosClient[], OldClient: typeof PaxosClient, private readonly timeoutMs: number) {
    for (const client of clients) {
      const worker: Worker = { release: client instanceof OldClient ? "old" : "new", succeeded: 0, mustHold: false };
      this.#workers.push(worker);
      this.#running.push(
        client.machine<typeof ActionJournal>({ version: 1 }).work(
          "deliver",
          async (line, { attempt }) => ["delivered", await this.#deliver(worker, line, attempt)],
          {
            concurrency: CONCURRENCY,
            signal: this.#stopping.signal,
            onError: (error) => this.#count(error instanceof PlannedFailure ? "failed attempts" : `error: ${error}`),
          },
        ).catch((error) => void this.#violations.push(`a worker of the ${worker.release} release failed: ${error}`)),
      );
    }
  }

  /**
   * Makes each worker start a handler that lasts until `afterUpgrade`. So on a host of any speed, claims of both
   * releases must survive this restart, all later ones, and the change of the protocol version.
   */
  async beforeRestart(): Promise<void> {
    await this.#awaitProgress();
    for (const worker of this.#workers) worker.mustHold = true;
    await this.#untilEachWorker("starts a long handler", ({ mustHold }) => !mustHold);
    this.#upgrade.fromMs = Math.min(this.#upgrade.fromMs, Date.now());
  }

  /** Call it once all nodes have the newest protocol version. */
  async afterUpgrade(): Promise<void> {
    this.#upgrade.toMs = Date.now();
    this.#upgraded.resolve();
    await this.#awaitProgress();
  }

  /** Stops the workers once nothing is waiting, claimed or failed. The commands must have ended. */
  async end(client: PaxosClient): Promise<void> {
    const { timeoutMs } = this;
    const list = () => Promise.all(ROW_PREFIXES.map((prefix) => client.kv.list(prefix, { limit: 2, timeoutMs })));
    await until("no action, claim or result is left", list, {
      holds: (pages) => pages.every((page) => "entries" in page && page.entries.length === 0),
      timeoutMs,
      intervalMs: 200,
    }).catch((error) => this.#violations.push(error.message));
    this.#stopping.abort();
    await Promise.all(this.#running);
  }

  /** Reads the results from each node, and completes `counts`. Returns the violations. */
  async check(client: PaxosClient, nodes: readonly string[]): Promise<string[]> {
    const violations = [...this.#violations];
    for (const node of nodes) {
      const lines = await receiptsAt(client, node, this.timeoutMs);
      if (typeof lines === "string") return [...violations, lines];
      const problems = actionProblemsOf(lines, this.#deliveries, this.#upgrade);
      if (problems.length > 0) violations.push(`node ${node}: ${problems[0]} (${problems.length} in all)`);
      Object.assign(this.counts, { scheduled: lines.length }, countByPhase(lines, this.#upgrade));
    }
    return violations;
  }

  async #deliver(worker: Worker, line: number, attempt: number): Promise<Delivery> {
    const delivery = { line, attempt, release: worker.release, startedMs: Date.now() };
    const fails = attempt === 1 && line % FAILING_LINES === 0;
    if (worker.mustHold && !fails) {
      worker.mustHold = false;
      this.#count("held until the new protocol version");
      await this.#upgraded.promise;
    } else await sleep(DURATIONS_MS[line % DURATIONS_MS.length]!);
    if (fails) throw new PlannedFailure();
    // Workers race for each action, and the slowest may lose every time. So the others let their slots fill up.
    if (this.#goal?.isMetBy(worker)) await this.#goal.over;
    worker.succeeded++;
    this.#deliveries.push(delivery);
    return delivery;
  }

  #awaitProgress(): Promise<void> {
    for (const worker of this.#workers) worker.succeeded = 0;
    return this.#untilEachWorker(`finishes ${MIN_PROGRESS} handlers`, ({ succeeded }) => succeeded >= MIN_PROGRESS);
  }

  async #untilEachWorker(what: string, isMetBy: (worker: Worker) => boolean): Promise<void> {
    const options = { holds: (workers: Worker[]) => workers.every(isMetBy), timeoutMs: this.timeoutMs };
    const over = until(`each worker ${what}`, () => this.#workers, options)
      .catch((error) => this.#violations.push(error.message));
    this.#goal = { isMetBy, over };
    await over;
    this.#goal = null;
  }

  #count(what: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
  }
}
