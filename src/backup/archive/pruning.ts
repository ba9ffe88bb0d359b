// Drops what `--keep` no longer covers, a little with each commit.
import type { Database } from "./database.ts";
import type { Point } from "./format.ts";

const POINTS_PER_STEP = 1000;

export interface Retention {
  /** No change has been made after this time. */
  readonly now: number;
  /** The time from which `keepMs` counts back. */
  readonly clock: number;
  readonly keepMs?: number | undefined;
}

/**
 * Advances the `clock` that the archive has stored. It passes none of the hosts' `clocks`, and runs at most twice as
 * fast as real time, so that clocks that jump ahead together drop nothing at once.
 */
export function retentionAt(clocks: readonly number[], stored: number | null, elapsedMs: number): Retention {
  const earliest = Math.min(...clocks);
  const clock = stored === null ? earliest : Math.max(Math.min(earliest, stored + 2 * elapsedMs), stored);
  return { now: Math.max(...clocks), clock: Math.floor(clock) };
}

/** `point` is the oldest one that is kept. The versions up to `position` have dropped those that they replace. */
type Progress = { readonly point: number; readonly position: number };
type Row = { readonly position: number; readonly name: number; readonly hash: number | null };

/**
 * Keeps the last point before the retention, all later ones, and the last point of each earlier cluster. Looks at up to
 * `limit` versions, and returns whether there may be more to drop.
 */
export function prune(database: Database, { now, clock, keepMs }: Retention, limit: number): boolean {
  database.run("UPDATE _pruned SET clock = ?", clock);
  if (keepMs === undefined) return false;
  let { point, position } = database.get<Progress>("SELECT * FROM _pruned")!;
  let end = database.get<Point>("SELECT * FROM _points WHERE id = ?", point)?.position ?? 0;
  if (position >= end) {
    let next: Point | undefined;
    // The search ends at the first later point, so that one with a wrong time does not take its predecessors along.
    // One from the future says nothing, and must not hold up pruning until then. `now` alone may be behind.
    const sql = "SELECT * FROM _points WHERE id > ? AND time <= ? ORDER BY id LIMIT ?";
    for (const candidate of database.iterate<Point>(sql, point, Math.max(now, clock), POINTS_PER_STEP)) {
      if (candidate.time > clock - keepMs) break;
      next = candidate;
    }
    if (next === undefined) return false;
    database.run("DELETE FROM _points WHERE id < ? AND NOT is_final", next.id);
    [point, end] = [next.id, next.position];
  }
  const sql = "SELECT position, name, hash FROM _log WHERE position > ? AND position <= ? ORDER BY position LIMIT ?";
  const rows = database.all<Row>(sql, position, end, limit);
  for (const row of rows) dropReplaced(database, row);
  database.run("UPDATE _pruned SET point = ?, position = ?", point, rows.length < limit ? end : rows.at(-1)!.position);
  return true;
}

function dropReplaced(database: Database, { position, name, hash }: Row): void {
  // A version from before the end of an earlier cluster is part of that point, or has been dropped already.
  const finalPosition = "SELECT coalesce(max(position), 0) FROM _points WHERE is_final AND position < ?2";
  database.run(`DELETE FROM _log WHERE name = ?1 AND position < ?2 AND position > (${finalPosition})`, name, position);
  if (hash !== null || database.get("SELECT 1 FROM _log WHERE name = ? AND position < ?", name, position)) return;
  // Nothing is left of a deleted key, not even its name.
  database.run("DELETE FROM _log WHERE position = ?", position);
  database.run("DELETE FROM _names WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM _log WHERE name = ?1)", name);
}
