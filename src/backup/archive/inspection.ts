// Checks a whole archive, and reads the versions of keys.
import type { OnProgress } from "../item.ts";
import { type Database, UnreadableArchive } from "./database.ts";
import { FIND_NAME, hashOf, type LogRow, nameOf, textOf, type Version, versionOf } from "./format.ts";
import { type PeriodSpan, SPANS } from "./points.ts";
import { itemsAt } from "./reader.ts";

type HashedRow = LogRow & { readonly hash: number | null };

/** The part of a period in which versions have the time of their arrival, because 0.9 has chosen or stored them. */
export type Delay = { readonly period: number; readonly from: number; readonly to: number };

/** Returns the number of versions. Throws `UnreadableArchive` if any part is damaged. */
export function checkArchive(database: Database, periods: readonly PeriodSpan[], onProgress: OnProgress): number {
  const { integrity_check: problem } = database.get<{ integrity_check: string }>("PRAGMA integrity_check(1)")!;
  if (problem !== "ok") throw new UnreadableArchive(database.path, problem.split("\n").at(-1)!);
  let count = 0;
  const sql = "SELECT store_key, revision, is_binary, flags, value, hash FROM _log LEFT JOIN _names n ON n.id = name";
  for (const row of database.iterate<HashedRow & { store_key: string | null }>(sql)) {
    checked(database, textOf(row.store_key ?? ""), row);
    onProgress("checking", ++count, null);
  }
  for (const { last } of periods) if (last.is_final) itemsAt(database, last, onProgress)[Symbol.dispose]();
  return count;
}

export function delaysOf(database: Database): Delay[] {
  return database.all<Delay>(
    `SELECT period, min(complete_at) AS "from", max(next_time) AS "to" FROM (${SPANS}) WHERE NOT is_exact GROUP BY period`,
  );
}

/** Returns the versions of a key below a revision, newest first. */
export function versionsOf(database: Database, key: string, before: number, limit: number): Version[] {
  // Readers see only a transaction's last write to the key.
  const sql = `SELECT * FROM _log l WHERE name = (${FIND_NAME}) AND revision < ? AND (revision, time) IS NOT
    (SELECT revision, time FROM _log WHERE name = l.name AND position > l.position ORDER BY position LIMIT 1)
    ORDER BY position DESC LIMIT ?`;
  return database.all<HashedRow>(sql, ...nameOf(key), before, limit).map((row) => checked(database, key, row));
}

/** Yields the versions that a collection's items were given after one position and up to another, oldest first. */
export function* versionsBetween(
  database: Database,
  collection: string,
  from: number,
  to: number = Number.MAX_SAFE_INTEGER,
): Generator<readonly [key: string, value: string | null], void> {
  const sql = `SELECT * FROM _log CROSS JOIN _names n ON n.id = name
    WHERE position > ? AND position <= ? AND collection = ? ORDER BY position`;
  for (const row of database.iterate<HashedRow & { store_key: string }>(sql, from, to, collection)) {
    const key = textOf(row.store_key);
    yield [key, checked(database, key, row).item?.value ?? null];
  }
}

function checked(database: Database, key: string, row: HashedRow): Version {
  const version = versionOf(key, row);
  if (hashOf(version) === row.hash) return version;
  throw new UnreadableArchive(database.path, `a version of revision ${row.revision} does not match its checksum`);
}
