import { OPEN_ID, TCP_ID_SUFFIX } from "../../../protocol/requests.ts";
import { setBounded } from "../../../common/bounded_map.ts";
import { SLOW_MS } from "../time_limit.ts";
import type { Asker } from "../../../node/replication/pending_updates.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import type { BatchRun, QueryRun } from "../runtime.ts";
import { ParsedAnswer } from "./parsed_answer.ts";
import type { QueryRunner } from "./query_runner.ts";
import { InFlightMap } from "../../../common/in_flight_map.ts";
import { Call } from "../call.ts";

/** Maximum number of a token's requests that wait for their turn. */
const MAX_WAITING = 4096;
/** Minimum time that a request may wait for its turn. A local read may have no timeout of its own. */
const MIN_WAIT_MS = 1000;
/** How long after a slow query the node may still get copies of its requests. */
const DUPLICATES_WITHIN_MS = 5000;
const MAX_ANSWERS = 16;

interface Waiter {
  readonly id: string;
  readonly deadlineMs: number;
  /** Gets `null` if the node has no time for the query. */
  readonly respond: (run: QueryRun | null) => void;
}

/**
 * Holds the requests for queries. A request arrives here once the node's state is recent enough to answer it. Any later
 * state is recent enough too, so equal queries that wait together can share one run.
 *
 * @internal
 */
export class Queries {
  /** The waiting requests by token and query, and then by sender. */
  readonly #waiting = new InFlightMap<string, Map<string, Waiter>>();
  /** The senders of the batches that are not answered yet. */
  readonly #batches = new InFlightMap<string, true>();
  readonly #countByToken = new Map<string | undefined, number>();
  /**
   * The answers to recent slow queries. A client repeats its request while one runs, and each copy would block the node
   * as long. So a copy gets the same answer, which was current after the request began.
   */
  readonly #answers = new Map<ReadonlySet<string>, Readonly<{ text: string; run: QueryRun; untilMs: number }>>();

  constructor(private readonly node: RuntimeNode, private readonly runner: QueryRunner) {}

  ask(asker: Asker, text: string, deadlineMs: number, respond: Waiter["respond"]): void {
    const { address, requestId, token, isUnguarded } = asker;
    const { env, state, state: { clusterId } } = this.node;
    const id = requestId.replace(TCP_ID_SUFFIX, "");
    for (const [ids, known] of this.#answers) {
      if (env.now() > known.untilMs) this.#answers.delete(ids);
      else if (ids.has(id) && known.text === text) return respond(known.run);
    }
    const key = `${token ?? ""} ${text}`;
    const sender = `${address} ${requestId}`;
    const waiters = this.#waiting.get(key) ?? new Map<string, Waiter>();
    if (waiters.has(sender)) return;
    if ((this.#countByToken.get(token) ?? 0) >= MAX_WAITING) return respond(null);
    this.#count(token, 1);
    waiters.set(sender, { id, deadlineMs: Math.max(deadlineMs, env.now() + MIN_WAIT_MS), respond });
    if (waiters.size > 1) return;
    this.#waiting.set(key, waiters);
    this.runner.add({
      call: new Call("query", text, token),
      isUnguarded,
      isWanted: () =>
        state.clusterId === clusterId && !this.node.isOutvoted &&
        [...waiters.values()].some(({ deadlineMs }) => env.now() < deadlineMs),
      done: (run) => {
        this.#waiting.delete(key);
        this.#count(token, -waiters.size);
        if (run !== null && run.tookMs >= SLOW_MS) this.#keep(text, run, [...waiters.values()]);
        for (const { respond } of waiters.values()) respond(run);
      },
    });
  }

  /** See `BatchService.askAll`. */
  askAll(
    { address, requestId, token, isUnguarded }: Asker,
    texts: readonly string[],
    deadlineMs: number,
    respond: (runs: (BatchRun | null)[]) => void,
  ): void {
    const { env, state, state: { clusterId } } = this.node;
    const sender = `${address} ${requestId}`;
    if (this.#batches.has(sender)) return;
    const runs = texts.map((): BatchRun | null => null);
    if ((this.#countByToken.get(token) ?? 0) + texts.length > MAX_WAITING) return respond(runs);
    this.#batches.set(sender, true);
    this.#count(token, texts.length);
    const untilMs = Math.max(deadlineMs, env.now() + MIN_WAIT_MS);
    const isWanted = (): boolean => state.clusterId === clusterId && !this.node.isOutvoted && env.now() < untilMs;
    let open = texts.length + 1;
    const close = (): void => {
      if (--open > 0) return;
      this.#batches.delete(sender);
      this.#count(token, -texts.length);
      respond(runs);
    };
    texts.forEach((text, at) => {
      const parsed = new ParsedAnswer(text, token);
      const done = (run: QueryRun | null): void => {
        runs[at] = run && { answer: run.answer, parsed };
        close();
      };
      this.runner.add({ call: parsed.call, isWanted, isImpatient: true, isUnguarded, done });
    });
    close();
  }

  #keep(text: string, run: QueryRun, waiters: readonly Waiter[]): void {
    // A script whose IDs lack the prefix `OPEN_ID` may use one ID for all its requests. Its next request would look
    // like a copy, and get a stale answer.
    const ids = new Set(waiters.map(({ id }) => id).filter((id) => id.startsWith(OPEN_ID)));
    const untilMs = this.node.env.now() + run.tookMs + DUPLICATES_WITHIN_MS;
    setBounded(this.#answers, ids, { text, run, untilMs }, MAX_ANSWERS);
  }

  #count(token: string | undefined, change: number): void {
    const count = (this.#countByToken.get(token) ?? 0) + change;
    if (count === 0) this.#countByToken.delete(token);
    else this.#countByToken.set(token, count);
  }
}
