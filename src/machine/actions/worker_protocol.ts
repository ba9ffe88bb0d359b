// What the workers of actions exchange with the nodes, through built-in calls.

import { explain } from "../../common/error_text.ts";
import { markOf } from "../../store/refusals.ts";

/** How long a claim lasts unless it is renewed. It outlasts an election, and a command with the default time limit. */
export const CLAIM_MS = 10_000;
/** The longest term that a renewal can ask for. A dead worker delays its actions by at most this long. */
export const MAX_CLAIM_MS = 300_000;

/** Maximum number of actions in one call. This many of the largest records still fit in a transaction. */
export const MAX_ACTION_BATCH = 64;

/** The longest error that is stored, in UTF-16 units. */
export const MAX_ACTION_ERROR = 300;

/** An action that `.actions.claim` has handed out. */
export interface Claim {
  /** Identifies this attempt in later calls. */
  readonly claim: string;
  readonly id: string;
  readonly argument?: unknown;
  readonly attempt: number;
  readonly attempts: number;
  /** Set if the action may have crashed its last worker. */
  readonly suspect?: true;
}

export interface ClaimAnswer {
  readonly actions: readonly Claim[];
  readonly lease_ms: number;
  /**
   * The longest `lease_ms` that a renewal may ask for. Absent if there are no `actions`, or if a renewal cannot ask.
   */
  readonly max_lease_ms?: number;
  /** The actions that have no attempt left, or cannot be converted. */
  readonly failed?: readonly Readonly<{ id: string; error: string }>[];
  /** Hashes of the fields in `actions` that the node's own schema ignores, as after a rollback. */
  readonly ignored?: readonly number[];
}

/** How an attempt has ended. With none of these fields, it has succeeded and has no result. */
export interface AttemptEnd {
  /** The call that records its result. */
  readonly command?: unknown;
  readonly error?: string;
  /** Set to `false` if the error would recur. */
  readonly retry?: boolean;
  /** Gives the action back without counting the attempt. */
  readonly release?: boolean;
}

/**
 * Returns whether a worker may record its result with this call. A built-in command is refused, because it would run
 * with more rights than the worker has.
 */
export function isResultCall(call: unknown): call is readonly [name: string, argument?: unknown] {
  return Array.isArray(call) && call.length <= 2 && typeof call[0] === "string" && /^[^.]/.test(call[0]);
}

/** Returns how an attempt ends if its handler throws this. Only a `Refusal` has data. */
export function endAfterError(thrown: unknown): AttemptEnd {
  const { data } = markOf(thrown);
  const text = [explain(thrown, MAX_ACTION_ERROR), data].filter(Boolean).join(": ");
  return {
    error: text.slice(0, MAX_ACTION_ERROR).toWellFormed() || "the handler gave no reason",
    retry: data === undefined,
  };
}
