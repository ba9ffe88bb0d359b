import { setBounded } from "../../../common/bounded_map.ts";
import { InFlightMap } from "../../../common/in_flight_map.ts";
import { copyJson } from "../../../common/json_copy.ts";
import { OPEN_ID, TCP_ID_SUFFIX } from "../../../protocol/requests.ts";
import { type Refusal, RefusalError } from "../../../store/refusals.ts";
import type { Call } from "../call.ts";
import { nameOf } from "../call_names.ts";
import { describeThrown, describeWithoutValues, refusalOf } from "../machine_errors.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import type { Scheduler } from "../scheduler.ts";
import { SLOW_MS, type TimeLimit } from "../time_limit.ts";
import { AnswerCopy } from "./answer_copy.ts";
import { LiveQueries } from "./live_queries.ts";
import type { QueryRun, QueryWaiter, Requester } from "./query_run.ts";
import { ReadSet } from "./read_set.ts";

/** Maximum number of a token's queries that wait for their turn. */
const MAX_WAITING = 4096;
/** Minimum time that a request may wait for its turn. A local read may have no timeout of its own. */
const MIN_WAIT_MS = 1000;
/** How long after a slow query the node may still get copies of its requests. */
const DUPLICATES_WITHIN_MS = 5000;
const MAX_SLOW_RUNS = 16;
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

/** One query that has yet to run. `position` is its place in the waiter's request. */
interface Job {
  readonly call: Call;
  waiters: { readonly waiter: QueryWaiter; readonly position: number }[];
}

/**
 * Runs the queries of a machine. A query arrives once the node's state is recent enough to answer it. Any later state
 * is recent enough too, so equal queries that wait together share one run.
 *
 * Queries wait until the node has seen all inputs that arrived together, so that those of one account can share a turn.
 * A turn has one timeout and one crash marker, which cost more than most queries. The price is that a query may exceed
 * the time limit by a slice.
 *
 * @internal
 */
export class Queries {
  readonly live: LiveQueries;
  /** Set by a runtime that refuses some queries without running them. */
  screen: ((call: Call) => Refusal | null) | undefined;
  /** The waiting queries by account, which includes the token, and then by text. */
  readonly #jobs = new InFlightMap<string, Map<string, Job>>();
  /** The senders of the requests that are not answered yet. */
  readonly #senders = new InFlightMap<string, true>();
  readonly #countByToken = new Map<string | undefined, number>();
  /** The first query of each account that the scheduler does not know yet. */
  readonly #unscheduled: Call[] = [];
  /** The latest batch of the outbox for which `afterInputs` has been called. */
  #endedBatch = -1;
  /** The accounts whose queries were slow in their last turn. */
  readonly #slowAccounts = new Map<string, true>();
  /**
   * Recent slow runs, by the IDs of their requests. A client repeats its request while one runs, and each copy would
   * block the node as long. So a copy gets the same answer, which was current after the request began.
   */
  readonly #slowRuns = new Map<ReadonlySet<string>, Readonly<{ run: QueryRun; untilMs: number }>>();
  readonly #quietUntilMs = new Map<string, number>();

  constructor(
    private readonly node: RuntimeNode,
    private readonly scheduler: Scheduler,
    private readonly timeLimit: TimeLimit,
  ) {
    this.live = new LiveQueries(node, this);
  }

  /** Runs the queries of one request. One has no run if the node has no time for it, or it would delay its batch. */
  ask(
    requester: Requester,
    { calls, isBatch }: Readonly<{ calls: readonly Call[]; isBatch: boolean }>,
    deadlineMs: number,
    respond: (runs: readonly (QueryRun | null)[]) => void,
  ): void {
    const { node, node: { env, state: { clusterId } } } = this;
    const sender = `${requester.address} ${requester.requestId}`;
    if (this.#senders.has(sender)) return;
    const runs = new Array<QueryRun | null>(calls.length).fill(null);
    const token = calls[0]?.token;
    const count = (this.#countByToken.get(token) ?? 0) + calls.length;
    if (calls.length === 0 || count > MAX_WAITING) return respond(runs);
    this.#senders.set(sender, true);
    this.#countByToken.set(token, count);
    const untilMs = Math.max(deadlineMs, env.now() + MIN_WAIT_MS);
    let open = calls.length;
    const waiter: QueryWaiter = {
      // The node's own client sends a lone query as a batch too. It delays no other, so it waits for its turn.
      kind: isBatch && !(requester.isInProcess && calls.length === 1) ? "batch" : "single",
      takesCopy: isBatch && requester.isInProcess === true,
      requester,
      isWaiting: () => node.state.clusterId === clusterId && !node.isOutvoted && env.now() < untilMs,
      done: (run, position) => {
        runs[position] = run;
        if (--open > 0) return;
        this.#senders.delete(sender);
        const left = this.#countByToken.get(token)! - calls.length;
        if (left === 0) this.#countByToken.delete(token);
        else this.#countByToken.set(token, left);
        respond(runs);
      },
    };
    for (let position = 0; position < calls.length; position++) this.add(calls[position]!, waiter, position);
  }

  add(call: Call, waiter: QueryWaiter, position: number = 0): void {
    for (const [ids, { run, untilMs }] of this.#slowRuns) {
      if (this.node.env.now() > untilMs) this.#slowRuns.delete(ids);
      else if (ids.has(originalIdOf(waiter)) && run.call.text === call.text) return waiter.done(run, position);
    }
    const account = this.scheduler.accountOf(call);
    if (waiter.kind === "batch" && this.#slowAccounts.has(account)) return waiter.done(null, position);
    const known = this.#jobs.get(account);
    const job = known?.get(call.text);
    if (job !== undefined) return void job.waiters.push({ waiter, position });
    const jobs = (known ?? new Map<string, Job>()).set(call.text, { call, waiters: [{ waiter, position }] });
    if (known !== undefined) return;
    this.#jobs.set(account, jobs);
    this.#unscheduled.push(call);
    // The node proposes after it has called `afterInputs`, and that can unblock a waiting read. No further call of
    // `afterInputs` would schedule that read's query in this batch.
    if (this.#endedBatch === this.node.out.batch) this.afterInputs();
  }

  /** Call this at the end of each batch of inputs. */
  afterInputs(): void {
    this.#endedBatch = this.node.out.batch;
    for (const call of this.#unscheduled.splice(0)) {
      this.scheduler.schedule(call, () => this.#takeTurn(this.scheduler.accountOf(call)));
    }
  }

  /** Runs the first queries of an account, as many as fit in the slice. Returns whether it has queries left. */
  #takeTurn(account: string): boolean {
    const { node: { instanceNumber, state, replication: { time } }, scheduler } = this;
    const jobs = this.#jobs.get(account)!;
    const now = time.forQuery;
    const ranAt = [instanceNumber, Math.floor(now)] as const;
    const runs: QueryRun[] = [];
    for (const { call, waiters } of jobs.values()) {
      let isWanted = false;
      let takesCopy = true;
      let reads: ReadSet | undefined;
      for (const { waiter } of waiters) {
        isWanted ||= waiter.isWaiting();
        takesCopy &&= waiter.takesCopy === true;
        if (waiter.kind === "live") reads = new ReadSet();
      }
      if (!isWanted) {
        finish(jobs, call, null);
        continue;
      }
      call.isLimited = true;
      const copy = call.taker = takesCopy ? new AnswerCopy() : undefined;
      const run = { call, refusal: this.screen?.(call), text: null, failure: null, tookMs: 0, copy, reads, ranAt };
      if (runs.push(run) === MAX_PER_TURN) break;
    }
    const answer = ({ call, refusal, reads }: QueryRun): string | null => {
      if (refusal) throw new RefusalError(refusal);
      return state.query(call, instanceNumber, now, reads);
    };
    const count = runs.length === 0 ? 0 : this.timeLimit.queries(runs, answer, scheduler.leftMs);
    let totalMs = 0;
    for (let at = 0; at < count; at++) {
      const run = runs[at]!;
      totalMs += run.tookMs;
      scheduler.charge(run.call, run.tookMs, at === count - 1);
      this.#report(run);
      if (run.tookMs >= SLOW_MS) this.#keep(run, jobs.get(run.call.text)!);
      finish(jobs, run.call, run);
    }
    if (totalMs > count * MAX_QUICK_MS) this.#markSlow(account, jobs);
    else this.#slowAccounts.delete(account);
    if (jobs.size === 0) this.#jobs.delete(account);
    return jobs.size > 0;
  }

  /** Sends the account's batches away without their remaining runs. */
  #markSlow(account: string, jobs: Map<string, Job>): void {
    setBounded(this.#slowAccounts, account, true, MAX_NAMES);
    for (const [text, job] of jobs) {
      for (const { waiter, position } of job.waiters) if (waiter.kind === "batch") waiter.done(null, position);
      job.waiters = job.waiters.filter(({ waiter }) => waiter.kind !== "batch");
      if (job.waiters.length === 0) jobs.delete(text);
    }
  }

  #keep(run: QueryRun, { waiters }: Job): void {
    // A script whose IDs lack the prefix `OPEN_ID` may use one ID for all its requests. Its next request would look
    // like a copy, and get a stale answer.
    const ids = new Set(waiters.map(({ waiter }) => originalIdOf(waiter)).filter((id) => id.startsWith(OPEN_ID)));
    const untilMs = this.node.env.now() + run.tookMs + DUPLICATES_WITHIN_MS;
    if (ids.size > 0) setBounded(this.#slowRuns, ids, { run, untilMs }, MAX_SLOW_RUNS);
  }

  /** Counts a run, and logs it if it has found a bug of the machine. */
  #report({ call, failure }: QueryRun): void {
    const code = failure && refusalOf(failure.error).code;
    this.scheduler.counts.count(call, code);
    if (code !== "machine_failed" && code !== "too_large") return;
    const { env, out } = this.node;
    const name = nameOf(call);
    if (env.now() < (this.#quietUntilMs.get(name) ?? -Infinity)) return;
    setBounded(this.#quietUntilMs, name, env.now() + LOG_INTERVAL_MS, MAX_NAMES);
    const subject = `the state machine has made a mistake in the query ${name}`;
    const redactedText = `${subject}: ${describeWithoutValues(failure!.error)}`;
    const text = `${subject}: ${describeThrown(failure!.error)}`;
    out.put({ kind: "trouble", code: "query_failed", text, redactedText });
  }
}

function finish(jobs: Map<string, Job>, { text }: Call, run: QueryRun | null): void {
  const { waiters } = jobs.get(text)!;
  jobs.delete(text);
  waiters.forEach(({ waiter, position }, at) => {
    const isTaken = at > 0 && run?.copy?.json;
    waiter.done(isTaken ? { ...run, copy: { json: copyJson(run.copy!.json) } } : run, position);
  });
}

/** Returns the ID that all copies of a single query's request share; empty for any other waiter. */
function originalIdOf({ kind, requester }: QueryWaiter): string {
  return kind === "single" ? requester!.requestId.replace(TCP_ID_SUFFIX, "") : "";
}
