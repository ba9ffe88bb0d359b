// The rows that hold the answers for idempotency keys. An answer is the row `TIME/TOKEN/KEY`, where `TIME` is its
// expiry. Answers expire in a few groups, so a key has few places to be looked up in, and expiry needs no index.
import { endOfPrefix } from "../../../common/key_order.ts";
import { FULL_INSTANCE_WEIGHT, IDEMPOTENCY_PREFIX } from "../../../store/limits.ts";
import { tryParse } from "../../../common/json.ts";
import type { Table } from "../../../store/rows/table.ts";
import { paddedTime, timeOf } from "../../timers/timer_rows.ts";
import type { Rows, Workspace } from "../workspace.ts";

/**
 * The layout up to 0.9, which states, backups and archives may still have: the answer `a/TOKEN/KEY`, its expiry
 * `e/TIME/TOKEN/KEY`, and sums of sizes, which nothing reads. All these rows expire together, as one group.
 */
const OLD = {
  answers: `${IDEMPOTENCY_PREFIX}a/`,
  sums: `${IDEMPOTENCY_PREFIX}bytes`,
  expiries: `${IDEMPOTENCY_PREFIX}e/`,
};

/** Holds the last `Countdown`. It sorts after the rows of both layouts. */
export const COUNTDOWN_KEY = `${IDEMPOTENCY_PREFIX}left`;

/** For each group, how much real time it must still be kept, in milliseconds. */
export type Countdown = Readonly<Record<string, number>>;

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

/** Also counts the few other rows. */
export function countAnswers(rows: Pick<Table<unknown>, "rank">): number {
  return rows.rank(endOfPrefix(IDEMPOTENCY_PREFIX)) - rows.rank(IDEMPOTENCY_PREFIX);
}

function firstKey(rows: Rows, start: string, end: string): string | null {
  const [row] = rows.from(start);
  return row !== undefined && row[0] < end ? row[0] : null;
}

function endOf(group: string): string {
  return endOfPrefix(group === OLD.answers ? OLD.expiries : group);
}

/** Returns the cluster time at which each stored group expires. */
export function groupExpiries(rows: Rows): Map<string, number> {
  const expiries = new Map(storedGroups(rows).map((group) => [group, timeOf(group.slice(IDEMPOTENCY_PREFIX.length))]));
  const [last] = rows.before(endOf(OLD.answers));
  if (last !== undefined && last[0] >= OLD.answers) {
    expiries.set(OLD.answers, timeOf(last[0].slice(OLD.expiries.length)));
  }
  return expiries;
}

/** Leaves out what is not a number, because a restore can write any value. */
export function readCountdown(rows: Rows): Countdown {
  const stored = Object(tryParse(rows.get(COUNTDOWN_KEY)?.[1] ?? "{}"));
  return Object.fromEntries(Object.entries<number>(stored).filter(([, leftMs]) => Number.isFinite(leftMs)));
}

/** The built-in call `.idempotency.countdown`. */
export function saveCountdown(keys: Workspace, countdown: Countdown): void {
  keys.set(COUNTDOWN_KEY, Object.keys(countdown).length === 0 ? null : JSON.stringify(countdown));
}

/** The argument of `expireAnswers`. */
export interface ExpiryPage {
  readonly groups: readonly string[];
  /** About how many answers to delete. */
  readonly count: number;
}

/** The weight of an answer counts when it is read and again when it is deleted, so no entry adds more than this. */
const MAX_PAGE_WEIGHT = 2 * FULL_INSTANCE_WEIGHT;

/** The built-in call `.idempotency.expire`. */
export function expireAnswers(keys: Workspace, { groups, count }: ExpiryPage): void {
  for (const group of groups) {
    for (let start = group; count > 0 && keys.weight < MAX_PAGE_WEIGHT;) {
      const rows = keys.scanAhead(start, endOf(group));
      if (rows.length === 0) break;
      for (const [key] of rows) keys.set(key, null);
      start = `${rows.at(-1)![0]}\0`;
      count -= rows.length;
    }
  }
}
