// Reads a point of an archive as a backup.
import { DEFAULT_QUOTA_BYTES } from "../../store/limits.ts";
import { type ContentAttributes, pickContent } from "../../store/rows/row.ts";
import { instanceOf } from "../../store/steps.ts";
import { counted } from "../../system/platform/counted.ts";
import type { Backup, Item, Items, OnProgress, ReadOptions } from "../item.ts";
import { Spool } from "../spool.ts";
import { type Database, isDatabase, notAnArchive, readArchive, UnreadableArchive } from "./database.ts";
import { hashOf, type LogRow, type Period, type Point, textOf, versionOf } from "./format.ts";
import { describePoint, PointFinder } from "./points.ts";

export type ArchivedBackup = Backup & { readonly point: Point };

const AT_POSITION = `
  SELECT store_key, revision, is_binary, flags, value FROM _names n
  CROSS JOIN _log ON position = (SELECT max(position) FROM _log WHERE name = n.id AND position <= ?)
  WHERE value IS NOT NULL`;

/**
 * Returns the point of an archive for `at`, and says which it is; `null` if the file is no SQLite file. Throws a
 * `ReportedError` with exit code 2, which names `option` as the source of `at`.
 */
export function readIfArchive(
  path: string,
  at: string | undefined,
  options: ReadOptions,
  option?: string,
): ArchivedBackup | null {
  if (!isDatabase(path)) {
    if (at === undefined) return null;
    throw notAnArchive(path, "a point");
  }
  return readArchive(path, (database) => {
    const point = new PointFinder(database, options.warn, option).find(at, Date.now());
    const backup = backupAt(database, point, options.onProgress);
    const which = at === undefined ? ", the latest point; --at selects an earlier one" : "";
    options.warn(`using ${describePoint(point)} from ${path}, with ${counted(backup.count, "value")}${which}`);
    return backup;
  });
}

function backupAt(database: Database, point: Point, onProgress?: OnProgress): ArchivedBackup {
  const { cluster, cluster_id, machine, prefix } = database.get<Period>(
    "SELECT * FROM _periods WHERE id = ?",
    point.period,
  )!;
  const { quota } = point;
  const origin = {
    ...{ cluster, cluster_id, instance: instanceOf(point.revision) + 1 },
    ...(prefix !== "" ? { prefix } : quota !== null && quota !== DEFAULT_QUOTA_BYTES && { quota }),
    ...(machine !== null && { backup_machine: machine }),
  };
  return { ...itemsAt(database, point, onProgress), source: database.path, origin, isIntact: true, point };
}

/** Copies the items, because they are read several times and in key order, and checks them against the checksum. */
export function itemsAt(database: Database, point: Point, onProgress?: OnProgress): Items & Disposable {
  const spool = new Spool<readonly [key: string, value: string, attributes?: ContentAttributes]>();
  const dispose = (): void => spool[Symbol.dispose]();
  let count = 0;
  let checksum = 0;
  try {
    for (const row of database.iterate<LogRow & { store_key: string }>(AT_POSITION, point.position)) {
      const version = versionOf(textOf(row.store_key), row);
      const { key, value } = version.item!;
      const attributes = pickContent(version.item!);
      spool.add(attributes ? [key, value, attributes] : [key, value]);
      checksum = checksum + hashOf(version)! | 0;
      count++;
      onProgress?.("reading", count, null);
    }
    if (checksum !== point.checksum) {
      throw new UnreadableArchive(database.path, `${describePoint(point)} does not match its checksum`);
    }
  } catch (error) {
    dispose();
    throw error;
  }
  function* items(): Generator<Item, void> {
    for (const [key, value, attributes] of spool) yield { key, value, ...attributes };
  }
  return { count, items, [Symbol.dispose]: dispose };
}
