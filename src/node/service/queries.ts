import { OPEN_ID, TCP_ID_SUFFIX } from "../protocol/requests.ts";
import { setBounded } from "../replica/bounded_map.ts";
import type { Call } from "../replica/commands/call_names.ts";
import { SLOW_MS } from "../replica/commands/time_limit.ts";
import { type Context, PARTS } from "../replica/context.ts";
import type { InternalParts } from "../replica/internal_parts.ts";
import type { Asker } from "../replica/pending_updates.ts";

/** Maximum number of a token's requests that wait for their turn. */
const MAX_WAITING = 4096;
/** A request may wait this long whatever its timeout, which a local read need not have. */
const MIN_WAIT_MS = 1000;
/** How long after a slow query the node may still get copies of its requests. */
const DUPLICATES_WITHIN_MS = 5000;
const MAX_ANSWERS = 16;

/** Returns the answer to a query, or throws what it has thrown. */
type Answer = () => string | null;

interface Waiter {
  readonly id: string;
  readonly deadlineMs: number;
  /** Gets `null` if the node has no time for the query. */
  readonly respond: (answer: Answer | null) => void;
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
  readonly #answers = new Map<ReadonlySet<string>, Readonly<{ text: string; answer: Answer; untilMs: number }>>();

  constructor(private readonly node: Context & { readonly [PARTS]: InternalParts }) {}

  ask(asker: Asker, text: string, deadlineMs: number, read: Answer, respond: Waiter["respond"]): void {
    const { address, requestId, token } = asker;
    const { env, state, state: { clusterId }, [PARTS]: { scheduler } } = this.node;
    const id = requestId.replace(TCP_ID_SUFFIX, "");
    for (const [ids, known] of this.#answers) {
      if (env.now() > known.untilMs) this.#answers.delete(ids);
      else if (ids.has(id) && known.text === text) return respond(known.answer);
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
    scheduler.schedule(call, () => {
      this.#waiting.delete(key);
      this.#count(token, -waiters.size);
      const all = [...waiters.values()];
      const isCurrent = state.clusterId === clusterId && !this.node.isOutvoted;
      const isAwaited = all.some(({ deadlineMs }) => env.now() < deadlineMs);
      const answer = isCurrent && isAwaited ? this.#run(call, read, all) : null;
      for (const { respond } of all) respond(answer);
    });
  }

  #run(call: Call, read: Answer, waiters: readonly Waiter[]): Answer {
    const { env, [PARTS]: { scheduler, timeLimit } } = this.node;
    const { answer, tookMs } = timeLimit.query(call.text, read);
    scheduler.charge(call, tookMs);
    scheduler.counts.queried(call.text, answer);
    if (tookMs < SLOW_MS) return answer;
    // A script without `OPEN_ID` may use one ID for all its requests.
    const ids = new Set(waiters.map(({ id }) => id).filter((id) => id.startsWith(OPEN_ID)));
    const untilMs = env.now() + tookMs + DUPLICATES_WITHIN_MS;
    setBounded(this.#answers, ids, { text: call.text, answer, untilMs }, MAX_ANSWERS);
    return answer;
  }

  #count(token: string | undefined, change: number): void {
    const count = (this.#countByToken.get(token) ?? 0) + change;
    if (count === 0) this.#countByToken.delete(token);
    else this.#countByToken.set(token, count);
  }
}
