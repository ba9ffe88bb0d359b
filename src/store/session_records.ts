// The session table, as plain data.
import type { Row } from "./steps.ts";
import type { StoreState } from "./store.ts";

/**
 * The last update of a session, with its instance and its result. A write to the store has its position as the result.
 */
export type SessionState = readonly [
  openedAt: number,
  id: string,
  sequence: number,
  instanceNumber: number,
  applied: boolean,
  result?: string | number,
];

/** The sessions and the store, as plain data. */
export interface SessionsState {
  /** The sessions, in the order in which they were first used. */
  readonly sessions: readonly SessionState[];
  /** The last instance in which any evicted session was used; -1 if none was evicted. */
  readonly watermark: number;
  /** New sessions opened at or before this instance are refused. Absent if the table has never been full. */
  readonly closedUpTo?: number;
  /**
   * The codes of the results that are refusals. Absent if there are none.
   *
   * @internal
   */
  readonly refusalCodes?: readonly (readonly [id: string, code: string])[];
  /**
   * The same for the data of refusals, as JSON.
   *
   * @internal
   */
  readonly refusalData?: readonly (readonly [id: string, data: string])[];
  /** The rows of the store. */
  readonly machine: readonly Row[];
  /**
   * The leases and recent deletions of the store. Absent until there are any.
   *
   * @internal
   */
  readonly store?: StoreState;
}

/**
 * The sessions alone.
 *
 * @internal
 */
export type SessionTable = Omit<SessionsState, "machine" | "store">;
