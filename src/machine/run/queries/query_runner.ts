import type { Scheduler } from "../scheduler.ts";
import type { Call } from "../call.ts";
import { nameOf } from "../call_names.ts";
import type { BatchRun, QueryRun } from "../runtime.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import { throwing, type TimeLimit } from "../time_limit.ts";
import { describeThrown, describeWithoutValues, refusalOf } from "../machine_errors.ts";
import { type Refusal, RefusalError } from "../../../store/refusals.ts";
import { setBounded } from "../../../common/bounded_map.ts";
import { InFlightMap } from "../../../common/in_flight_map.ts";
import { MAX_UNIT_BYTES, MAX_UPDATE_BYTES } from "../../../store/limits.ts";
import { ParsedAnswer } from "./parsed_answer.ts";
import type { ReadSet } from "./read_set.ts";

/**
 * Maximum number of queries in a turn. All of them are announced to the `CallGuard` before the first runs, so this
 * bounds the work that is wasted if the first is slow, and the number of calls that are suspected after a crash.
 */
const MAX_PER_TURN = 64;
/** How often the bugs of one query are logged. Its callers could otherwise fill the disk. */
const LOG_INTERVAL_MS = 10_000;
const MAX_NAMES = 1000;
/** A query that takes longer on average gains little from a batch, and would delay the others in it. */
const MAX_QUICK_MS = 1;

export interface QueryJob {
  readonly call: Call;
  /** Records what a live query reads. */
  readonly reads?: ReadSet;
  /** Called when the query's turn has come. The query runs only if this returns `true`. */
  readonly isWanted: () => boolean;
  /** Set if other queries wait for this one's answer, so it must not wait for an account that is slow. */
  readonly isImpatient?: boolean;
  /** Set if it needs no time limit and no crash marker. It still gets both in a turn with a query that does. */
  readonly isUnguarded?: boolean | undefined;
  /** Gets `null` if the query was no longer wanted, or would have had to wait. */
  readonly done: (run: QueryRun | null) => void;
}

/**
 * Runs the queries of a machine with a time limit. They wait until the node has seen all inputs that arrived together,
 * so that those of one account can share a turn. A turn has one timeout and one crash marker, which cost more than most
 * queries. The price is that a query may exceed the time limit by a slice.
 *
 * @internal
 */
export class QueryRunner {
  /** Set by a runtime that refuses some queries without running them. */
  screen: ((call: Call) => Refusal | null) | undefined;
  readonly #byAccount = new InFlightMap<string, Set<QueryJob>>();
  /** The first query of each account that the scheduler does not know yet. */
  readonly #unscheduled: Call[] = [];
  /** The latest batch of the outbox for which `afterInputs` has been called. */
  #endedBatch = -1;
  /** The accounts whose queries were slow in their last turn. */
  readonly #slowAccounts = new Map<string, true>();
  #time = { now: 0, instanceNumber: 0, untilMs: -Infinity };
  readonly #quietUntilMs = new Map<string, number>();

  constructor(
    private readonly node: RuntimeNode,
    private readonly scheduler: Scheduler,
    private readonly timeLimit: TimeLimit,
  ) {}

  add(job: QueryJob): void {
    const account = this.scheduler.accountOf(job.call);
    if (job.isImpatient && this.#slowAccounts.has(account)) return job.done(null);
    const jobs = this.#byAccount.get(account);
    if (jobs !== undefined) return void jobs.add(job);
    this.#byAccount.set(account, new Set([job]));
    this.#unscheduled.push(job.call);
    // The node proposes after it has called `afterInputs`, and that can unblock a waiting read. No further call of
    // `afterInputs` would schedule that read's query in this batch.
    if (this.#endedBatch === this.node.out.batch) this.afterInputs();
  }

  afterInputs(): void {
    this.#endedBatch = this.node.out.batch;
    for (const call of this.#unscheduled.splice(0)) {
      this.scheduler.schedule(call, () => this.#takeTurn(this.scheduler.accountOf(call)));
    }
  }

  /** Returns whether the account has queries left. */
  #takeTurn(account: string): boolean {
    const jobs = this.#byAccount.get(account)!;
    const finish = (job: QueryJob, run: QueryRun | null): void => {
      jobs.delete(job);
      job.done(run);
    };
    const wanted: QueryJob[] = [];
    for (const job of jobs) {
      if (!job.isWanted()) finish(job, null);
      else if (wanted.push(job) === MAX_PER_TURN) break;
    }
    const runs = wanted.length === 0 ? [] : this.#run(wanted);
    runs.forEach((run, position) => finish(wanted[position]!, run));
    if (runs.reduce((sum, { tookMs }) => sum + tookMs, 0) > runs.length * MAX_QUICK_MS) {
      setBounded(this.#slowAccounts, account, true, MAX_NAMES);
      for (const job of jobs) if (job.isImpatient) finish(job, null);
    } else this.#slowAccounts.delete(account);
    if (jobs.size === 0) this.#byAccount.delete(account);
    return jobs.size > 0;
  }

  /** Returns the runs of the first queries, as many as fit in the slice. */
  #run(jobs: readonly QueryJob[]): QueryRun[] {
    const { node: { instanceNumber, state, replication: { time: { forQuery } } }, scheduler } = this;
    const ranAt = [instanceNumber, Math.floor(forQuery)] as const;
    const calls = jobs.map(({ call }) => call);
    const refusals = calls.map((call) => this.screen?.(call));
    const read = (at: number): string | null => {
      if (refusals[at]) throw new RefusalError(refusals[at]);
      return state.read(calls[at]!.text, instanceNumber, forQuery, jobs[at]!.reads, calls[at]);
    };
    const outcomes = this.timeLimit.queries(calls, read, scheduler.leftMs, jobs.some((job) => !job.isUnguarded));
    return outcomes.map(({ answer, tookMs }, position, { length }) => {
      const { call } = jobs[position]!;
      scheduler.charge(call, tookMs, position === length - 1);
      scheduler.counts.queried(call, answer);
      this.#logMistake(call, answer);
      return { answer, ranAt, tookMs };
    });
  }

  /** See `BatchService.runNow`. The caller repeats a query without a run in the usual way, which counts and logs it. */
  runNow(text: string): BatchRun | null {
    const parsed = new ParsedAnswer(text);
    const { call } = parsed;
    const { node: { env, instanceNumber, state, replication: { time } }, scheduler: { counts } } = this;
    if (this.screen?.(call) || this.timeLimit.knownRefusal(call)) return null;
    const startMs = env.now();
    // Estimating the cluster's time takes as long as a small query.
    if (startMs >= this.#time.untilMs || instanceNumber !== this.#time.instanceNumber) {
      this.#time = { now: time.forQuery, instanceNumber, untilMs: startMs + 1 };
    }
    let answer: QueryRun["answer"];
    try {
      const result = state.read(text, instanceNumber, this.#time.now, undefined, call);
      if (result !== null && result.length > MAX_UPDATE_BYTES / MAX_UNIT_BYTES) return null;
      answer = () => result;
    } catch (error) {
      if (refusalOf(error).code !== "machine") return null;
      answer = throwing(error);
    }
    counts.ran(call, env.now() - startMs);
    counts.queried(call, answer);
    return { answer, parsed };
  }

  #logMistake(call: Call, answer: QueryRun["answer"]): void {
    try {
      answer();
    } catch (error) {
      const { env, out } = this.node;
      const name = nameOf(call);
      if (env.now() < (this.#quietUntilMs.get(name) ?? -Infinity)) return;
      if (refusalOf(error).code !== "machine_failed") return;
      setBounded(this.#quietUntilMs, name, env.now() + LOG_INTERVAL_MS, MAX_NAMES);
      const subject = `the state machine has made a mistake in the query ${name}`;
      const redactedText = `${subject}: ${describeWithoutValues(error)}`;
      out.put({ kind: "trouble", code: "query_failed", text: `${subject}: ${describeThrown(error)}`, redactedText });
    }
  }
}
