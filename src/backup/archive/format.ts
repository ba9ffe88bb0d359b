// The tables of an archive. Files keep them for years, so any change needs a new `FORMAT` and a migration. Users query
// only the views, which src/docs/reference/archives.md describes.
//
// `_log` has the versions of all keys, in the order of their writes. The store at a position of that log consists of
// the last version of each key up to there. Our names start with an underscore, which those of collections cannot.
// side_files.ts adds the table `_wal`, which no query reads, and which an archive may lack.
import { Buffer } from "node:buffer";
import { decodeKey } from "../../machine/define/key_encoding.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { createRow, pickContent, rowHash } from "../../store/rows/row.ts";
import type { Item } from "../item.ts";
import { RESTORES_KEY } from "../../store/limits.ts";

export const FORMAT = 1;
/** The letters "Paxs". */
export const APPLICATION_ID = 0x50617873;

/** A key as it was written. `item` is `null` if it was deleted, or has got a lease that will delete it. */
export interface Version {
  readonly key: string;
  readonly revision: number;
  /** The time of its entry in Unix milliseconds, or a later one if it comes from a listing or from 0.9. */
  readonly time: number;
  /** Set on a new version if its entry has no time. */
  readonly isLate?: boolean;
  readonly item: Item | null;
}

/** A row of `_periods`: a span of revisions of which the archive has every change. It begins with a listing. */
export interface Period {
  readonly cluster: string;
  readonly cluster_id: string;
  readonly machine: string | null;
  readonly prefix: string;
}

/** A row of `_points`: a state of the store. Each commit that changes something adds one. */
export interface Point {
  readonly id: number;
  readonly period: number;
  /** The last row of `_log` that belongs to it. */
  readonly position: number;
  /** The store was in this state from `revision` to `last_revision`. */
  readonly revision: number;
  readonly last_revision: number;
  /** None of its changes was made after this time. */
  readonly time: number;
  /**
   * It lacks no change that was acknowledged before this time. If that is the time of the next version, all versions of
   * the next point have the times of their entries, in ascending order. Otherwise they have those of their arrival.
   */
  readonly complete_at: number;
  readonly quota: number | null;
  /** The sum of the hashes of its items. */
  readonly checksum: number;
  /** 1 for the last point of a cluster that another has replaced. */
  readonly is_final: number;
}

/** The columns of `_log` that hold a version. */
export interface LogRow {
  readonly revision: number;
  readonly time: number;
  readonly value: string | Uint8Array | null;
  readonly is_binary: number;
  readonly flags: string | null;
}

const utc = (column: string): string => `strftime('%Y-%m-%dT%H:%M:%fZ', ${column} / 1000.0, 'unixepoch')`;
const latest = (condition = ""): string => `(SELECT max(position) FROM _log WHERE name = n.id ${condition})`;

export const SCHEMA = `
  CREATE TABLE _periods (id INTEGER PRIMARY KEY, cluster TEXT, cluster_id TEXT, machine TEXT, prefix TEXT);
  CREATE TABLE _points (
    id INTEGER PRIMARY KEY, period INTEGER, position INTEGER, revision INTEGER, last_revision INTEGER, time INTEGER,
    complete_at INTEGER, quota INTEGER, checksum INTEGER, is_final INTEGER DEFAULT 0
  );
  CREATE INDEX _points_by_revision ON _points (period, revision);
  CREATE INDEX _points_final ON _points (position) WHERE is_final;
  CREATE TABLE _names (id INTEGER PRIMARY KEY, collection TEXT, key, store_key TEXT);
  CREATE INDEX _names_by_key ON _names (collection, key);
  CREATE TABLE _log (
    position INTEGER PRIMARY KEY, name INTEGER, revision INTEGER, time INTEGER, is_binary INTEGER, flags TEXT,
    hash INTEGER, checksum INTEGER, value TEXT
  );
  CREATE INDEX _log_by_name ON _log (name, position, hash);
  CREATE TABLE _pruned (point INTEGER, position INTEGER, clock INTEGER);
  INSERT INTO _pruned VALUES (0, 0, NULL);
  CREATE TABLE _collections (collection TEXT PRIMARY KEY, view TEXT);

  CREATE VIEW _versions AS
    SELECT collection, key, value, revision, ${utc("time")} AS time, position, store_key, is_binary, flags
    FROM _names n JOIN _log ON name = n.id WHERE store_key != '${RESTORES_KEY}';
  CREATE VIEW _items AS
    SELECT collection, key, kept.value, kept.revision, ${utc("kept.time")} AS time,
      CASE WHEN last.value IS NULL THEN ${utc("last.time")} END AS deleted_at, store_key, kept.is_binary, kept.flags
    FROM _names n
    CROSS JOIN _log kept ON kept.position = ${latest("AND hash IS NOT NULL")}
    CROSS JOIN _log last ON last.position = ${latest()} WHERE store_key != '${RESTORES_KEY}';
  CREATE VIEW _status AS
    SELECT last_revision AS revision, ${utc("complete_at")} AS time,
      round(abs((julianday('now') - 2440587.5) * 86400 - complete_at / 1000.0), 1) AS age_seconds
    FROM _points ORDER BY id DESC LIMIT 1;
  PRAGMA application_id = ${APPLICATION_ID};
  PRAGMA user_version = ${FORMAT};`;

/** SQLite's views take no parameters. `CROSS JOIN` keeps its planner from scanning old versions. */
export function collectionView(view: string, collection: string): string {
  return `CREATE VIEW "${view.replaceAll('"', '""')}" AS
    SELECT key, value, revision, ${utc("time")} AS time, store_key
    FROM _names n CROSS JOIN _log ON position = ${latest()}
    WHERE collection = '${collection.replaceAll("'", "''")}' AND value IS NOT NULL`;
}

type Cell = string | Uint8Array;

/** Text with a NUL or a lone surrogate would not come back unchanged, so it is stored as a blob of JSON. */
function cellOf(text: string): Cell {
  return text.isWellFormed() && !text.includes("\0") ? text : Buffer.from(JSON.stringify(text));
}

export function textOf(cell: Cell): string {
  return typeof cell === "string" ? cell : JSON.parse(Buffer.from(cell).toString());
}

export const FIND_NAME = "SELECT id FROM _names WHERE collection = ? AND key = ? AND store_key = ?";

const ITEM_KEY = new RegExp(`^${MACHINE_PREFIX}([a-zA-Z][\\w-]*)/`);

/** Returns the columns of `_names`. A key that is no item of a collection has the empty collection. */
export function nameOf(storeKey: string): readonly [collection: string, key: Cell | bigint, storeKey: Cell] {
  const [prefix, collection] = ITEM_KEY.exec(storeKey) ?? [];
  const cell = cellOf(storeKey);
  if (prefix === undefined) return ["", cell, cell];
  const key = decodeKey(storeKey.slice(prefix.length));
  // `node:sqlite` would bind a number as a float.
  if (Number.isSafeInteger(key)) return [collection!, BigInt(key as number), cell];
  return [collection!, typeof key === "string" ? cellOf(key) : JSON.stringify(key), cell];
}

/** Returns the columns `is_binary`, `flags` and `value`. */
export function columnsOf(item: Item | null): readonly [number, string | null, Cell | null] {
  return [item?.binary ? 1 : 0, item?.flags ?? null, item && cellOf(item.value)];
}

export function versionOf(key: string, { revision, time, value, is_binary, flags }: LogRow): Version {
  if (value === null) return { key, revision, time, item: null };
  const item = { key, value: textOf(value), ...(is_binary && { binary: true as const }), ...(flags && { flags }) };
  return { key, revision, time, item };
}

export function hashOf({ revision, item }: Version): number | null {
  return item && rowHash(createRow(item.key, item.value, revision, revision, pickContent(item)));
}
