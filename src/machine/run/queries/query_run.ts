// The run of a query, and those that wait for it.
import type { QueryPosition } from "../../../protocol/responses.ts";
import type { Refusal } from "../../../store/refusals.ts";
import type { TimedQuery } from "../time_limit.ts";
import type { AnswerCopy } from "./answer_copy.ts";
import type { ReadSet } from "./read_set.ts";

/**
 * The client that waits for a query.
 *
 * @internal
 */
export interface Requester {
  readonly address: string;
  readonly requestId: string;
  readonly token?: string | undefined;
  /** Set if the response is not encoded. */
  readonly isInProcess?: boolean;
}

/** @internal */
export interface QueryRun extends TimedQuery {
  /** Set if `screen` has refused the query. */
  readonly refusal?: Refusal | null | undefined;
  /** If the query has not failed, and this has `json`, that is the answer instead of `text`. */
  readonly copy: Pick<AnswerCopy, "json"> | undefined;
  /** What it has read, if a live query needs to know. */
  readonly reads: ReadSet | undefined;
  readonly ranAt: QueryPosition;
}

/**
 * A request, or a live query, that waits for runs.
 *
 * @internal
 */
export interface QueryWaiter {
  /** A `batch` does not wait for an account that is slow. */
  readonly kind: "single" | "batch" | "live";
  /** Whether it can take a long answer as a copy, which it then owns. */
  readonly takesCopy?: boolean;
  readonly requester?: Requester;
  /** Called when a query's turn has come. The query runs only if this returns `true` for one of its waiters. */
  isWaiting(): boolean;
  /** Gets `null` if the query was no longer wanted, or would have had to wait. */
  done(run: QueryRun | null, position: number): void;
}

/**
 * What wakes a watcher. With `over_limit`, this node cannot hold the live query, and with `unsure`, it cannot tell
 * which answer is right. In both cases, the client must get the answer with an ordinary read.
 *
 * @internal
 */
export type QueryNews = QueryRun | "over_limit" | "unsure";
