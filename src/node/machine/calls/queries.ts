import { OPEN_ID, TCP_ID_SUFFIX } from "../../protocol/requests.ts";
import { setBounded } from "../../replica/bounded_map.ts";
import { type Call, nameOf } from "./call_names.ts";
import { captureOutcome, SLOW_MS, type TimeLimit } from "./time_limit.ts";
import type { Asker } from "../../replica/pending_updates.ts";
import type { ReadSet } from "../replicated/read_set.ts";
import { describeThrown, refusalOf } from "../../state/machine_errors.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import type { QueryRun } from "../runtime.ts";
import type { Scheduler } from "./scheduler.ts";

/** Maximum number of a token's requests that wait for their turn. */
const MAX_WAITING = 4096;
/** A request may wait this long whatever its timeout, which a local read need not have. */
const MIN_WAIT_MS = 1000;
/** How long after a slow query the node may still get copies of its requests. */
const DUPLICATES_WITHIN_MS = 5000;
const MAX_ANSWERS = 16;
/** How often the bugs of one query are logged. Its callers could otherwise fill the disk. */
const LOG_INTERVAL_MS = 10_000;
const MAX_LOGGED_NAMES = 1000;

interface Waiter {
  readonly id: string;
  readonly deadlineMs: number;
  /** Gets `null` if the node has no time for the query. */
  readonly respond: (run: QueryRun | null) => void;
}

/**
 * Runs queries in their turn. A request comes here once the state is current enough for it, so any later state is too,
 * and equal queries that wait together share one run.
 *
 * @internal
 */
export class Queries {
  /** The waiting requests by token and query, and then by sender. */
  readonly #waiting = new Map<string, Map<string, Waiter>>();
  readonly #countByToken = new Map<string | undefined, number>();
  /**
   * The answers to recent slow queries. A client repeats its request while one runs, and each copy would block the node
   * as long. So a copy gets the same answer, which was current after the request began.
   */
  readonly #answers = new Map<ReadonlySet<string>, Readonly<{ text: string; run: QueryRun; untilMs: number }>>();
  readonly #quietUntilMs = new Map<string, number>();

  constructor(
    private readonly node: RuntimeNode,
    private readonly scheduler: Scheduler,
    private readonly timeLimit: TimeLimit,
  ) {}

  ask(asker: Asker, text: string, deadlineMs: number, respond: Waiter["respond"]): void {
    const { address, requestId, token } = asker;
    const { env, state, state: { clusterId } } = this.node;
    // The `read` of a class has no time limit, so it takes no turns.
    if (state.runner.policyOf() === null) return respond(this.run({ kind: "query", text }));
    const id = requestId.replace(TCP_ID_SUFFIX, "");
    for (const [ids, known] of this.#answers) {
      if (env.now() > known.untilMs) this.#answers.delete(ids);
      else if (ids.has(id) && known.text === text) return respond(known.run);
    }
    const key = `${token ?? ""} ${text}`;
    const sender = `${address} ${requestId}`;
    const waiters = this.#waiting.get(key) ?? new Map<string, Waiter>();
    if (waiters.has(sender)) return;
    if (this.#countByToken.get(token) === MAX_WAITING) return respond(null);
    this.#count(token, 1);
    waiters.set(sender, { id, deadlineMs: Math.max(deadlineMs, env.now() + MIN_WAIT_MS), respond });
    if (waiters.size > 1) return;
    this.#waiting.set(key, waiters);
    const call: Call = { kind: "query", text, token };
    this.scheduler.schedule(call, () => {
      this.#waiting.delete(key);
      this.#count(token, -waiters.size);
      const all = [...waiters.values()];
      const isCurrent = state.clusterId === clusterId && !this.node.isOutvoted;
      const isAwaited = all.some(({ deadlineMs }) => env.now() < deadlineMs);
      const run = isCurrent && isAwaited ? this.#runFor(call, all) : null;
      for (const { respond } of all) respond(run);
    });
  }

  /** Runs a query now. Call it in the query's turn, if the machine has a time limit. */
  run(call: Call, reads?: ReadSet): QueryRun {
    const { instanceNumber, state, time: { forQuery } } = this.node;
    const ranAt = [instanceNumber, Math.floor(forQuery)] as const;
    const read = (): string | null => state.read(call.text, instanceNumber, forQuery, reads);
    if (state.runner.policyOf() === null) return { answer: captureOutcome(read), ranAt, tookMs: 0, isCall: false };
    const { answer, tookMs } = this.timeLimit.query(call.text, read);
    this.scheduler.charge(call, tookMs);
    this.scheduler.counts.queried(call.text, answer);
    this.#logMistake(call, answer);
    return { answer, ranAt, tookMs, isCall: true };
  }

  #logMistake(call: Call, answer: QueryRun["answer"]): void {
    try {
      answer();
    } catch (error) {
      const { env, out } = this.node;
      const name = nameOf(call.text);
      if (env.now() < (this.#quietUntilMs.get(name) ?? -Infinity)) return;
      if (refusalOf(error).code !== "machine_failed") return;
      const mistake = describeThrown(error);
      setBounded(this.#quietUntilMs, name, env.now() + LOG_INTERVAL_MS, MAX_LOGGED_NAMES);
      const text = `the state machine has made a mistake in the query ${name}: ${mistake}`;
      out.put({ kind: "trouble", code: "query_failed", text });
    }
  }

  #runFor(call: Call, waiters: readonly Waiter[]): QueryRun {
    const run = this.run(call);
    if (run.tookMs < SLOW_MS) return run;
    // A script without `OPEN_ID` may use one ID for all its requests.
    const ids = new Set(waiters.map(({ id }) => id).filter((id) => id.startsWith(OPEN_ID)));
    const untilMs = this.node.env.now() + run.tookMs + DUPLICATES_WITHIN_MS;
    setBounded(this.#answers, ids, { text: call.text, run, untilMs }, MAX_ANSWERS);
    return run;
  }

  #count(token: string | undefined, change: number): void {
    const count = (this.#countByToken.get(token) ?? 0) + change;
    if (count === 0) this.#countByToken.delete(token);
    else this.#countByToken.set(token, count);
  }
}
