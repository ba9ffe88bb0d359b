// The rows that hold the answers for idempotency keys. An answer is the row `TIME/TOKEN/KEY`, where `TIME` is its
// expiry. Answers expire in a few groups, so a key has few places to be looked up in, and expiry needs no index.
import { endOfPrefix } from "../../../common/key_order.ts";
import { FULL_INSTANCE_WEIGHT, IDEMPOTENCY_PREFIX } from "../../../store/limits.ts";
import type { Row } from "../../../store/steps.ts";
import type { Table } from "../../../store/rows/table.ts";
import { endOfDue, paddedTime, TIME_DIGITS, timeOf } from "../../timers/timer_rows.ts";
import type { Rows, Workspace } from "../workspace.ts";

/**
 * The layout up to 0.9, which states, backups and archives may still have: the answer `a/TOKEN/KEY`, its expiry
 * `e/TIME/TOKEN/KEY`, and sums of sizes, which nothing reads.
 */
const OLD = {
  answers: `${IDEMPOTENCY_PREFIX}a/`,
  sums: `${IDEMPOTENCY_PREFIX}bytes`,
  expiries: `${IDEMPOTENCY_PREFIX}e/`,
};

/** More groups would make the lookup slower, and fewer would keep answers for longer than they must stay. */
const GROUPS_PER_TTL = 4;

/** Returns the prefix of the answers that are stored at this time. */
export function groupFor(now: number, ttlMs: number): string {
  const stepMs = Math.ceil(ttlMs / GROUPS_PER_TTL);
  return `${IDEMPOTENCY_PREFIX}${paddedTime(Math.ceil((now + ttlMs) / stepMs) * stepMs)}/`;
}

/** Returns the prefixes of the stored answers. They cannot be computed, because the lifetime may have changed. */
export function storedGroups(rows: Rows): string[] {
  const groups: string[] = [];
  for (let start = IDEMPOTENCY_PREFIX;;) {
    const key = firstKey(rows, start, OLD.sums);
    if (key === null) return groups;
    const group = key.slice(0, key.indexOf("/", IDEMPOTENCY_PREFIX.length) + 1);
    // A restore can write any key.
    if (group !== "") groups.push(group);
    start = group === "" ? `${key}\0` : endOfPrefix(group);
  }
}

/** Also counts the other rows of the old layout. */
export function countAnswers(rows: Pick<Table<unknown>, "rank">): number {
  return rows.rank(endOfPrefix(IDEMPOTENCY_PREFIX)) - rows.rank(IDEMPOTENCY_PREFIX);
}

function firstKey(rows: Rows, start: string, end: string): string | null {
  const [row] = rows.from(start);
  return row !== undefined && row[0] < end ? row[0] : null;
}

function expiredRanges(time: number): (readonly [start: string, end: string])[] {
  const expired = [IDEMPOTENCY_PREFIX, OLD.expiries].map((start) => [start, endOfDue(start, time)] as const);
  return [...expired, [OLD.sums, endOfPrefix(OLD.sums)]];
}

export function hasExpiredAnswers(rows: Rows, time: number): boolean {
  return expiredRanges(time).some(([start, end]) => firstKey(rows, start, end) !== null);
}

/** Returns the cluster time at which the last stored answer expires; 0 if there is none. */
export function lastExpiry(rows: Pick<Table<Row>, "before">): number {
  return Math.max(...[IDEMPOTENCY_PREFIX, OLD.expiries].map((start) => {
    // ":" is the character after the digits.
    const [row] = rows.before(`${start}:`);
    return row?.[0].startsWith(start) ? timeOf(row[0].slice(start.length)) : 0;
  }));
}

/** The argument of `expireAnswers`. */
export interface ExpiryPage {
  /** The cluster time up to which answers have expired. */
  readonly time: number;
  /** About how many to delete. */
  readonly count: number;
}

/** The weight of an answer counts when it is read and again when it is deleted, so no entry adds more than this. */
const MAX_PAGE_WEIGHT = 2 * FULL_INSTANCE_WEIGHT;

/** The built-in call `.idempotency.expire`. */
export function expireAnswers(keys: Workspace, { time, count }: ExpiryPage): void {
  for (let [start, end] of expiredRanges(time)) {
    while (count > 0 && keys.weight < MAX_PAGE_WEIGHT) {
      const rows = keys.scanAhead(start, end);
      if (rows.length === 0) break;
      for (const [key] of rows) {
        keys.set(key, null);
        if (key.startsWith(OLD.expiries)) {
          keys.set(OLD.answers + key.slice(OLD.expiries.length + TIME_DIGITS + 1), null);
        }
      }
      start = `${rows.at(-1)![0]}\0`;
      count -= rows.length;
    }
  }
}
