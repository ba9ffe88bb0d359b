// Appends to an archive. Each point is one transaction, so a crash or a full disk leaves the previous point.
import { aligned } from "../aligned.ts";
import { isSameContent } from "../../store/rows/row.ts";
import { osCode, ReportedError } from "../../system/platform/errors.ts";
import type { Item } from "../item.ts";
import { type Database, isDamage, reasonOf } from "./database.ts";
import { FollowedFile } from "./followed_file.ts";
import {
  collectionView,
  columnsOf,
  FIND_NAME,
  hashOf,
  type LogRow,
  nameOf,
  type Period,
  type Point,
  textOf,
  type Version,
  versionOf,
} from "./format.ts";
import { prune, type Retention } from "./pruning.ts";
import { itemsAt } from "./reader.ts";

/** Pruning looks at this many versions more than a commit adds, so that it catches up. */
const PRUNING_LEAD = 5000;
/** A listing pauses after this many keys. */
const KEYS_PER_STEP = 5000;

/** Marks the times of the versions after a point as exact. See `Point.complete_at`. */
const COMPLETE_UNTIL_NEXT_VERSION = `
  UPDATE _points SET complete_at = coalesce((SELECT time FROM _log WHERE position = _points.position + 1), complete_at)
  WHERE id >= ?`;

/** What the follower knows about a point. */
export type Stamp = Pick<Point, "revision" | "time" | "complete_at" | "quota">;

export class ArchiveWriter implements Disposable {
  /** The latest point and its period; `undefined` in a new archive. */
  last: Point | undefined;
  period: (Period & { readonly id: number }) | undefined;
  /** The stored `clock` of the last `Retention`. */
  pruningClock: number | null = null;
  /** Whether keys under `_machine/` are items. Without a machine, anybody who may write keys could add views. */
  hasCollections = false;
  readonly #file: FollowedFile;
  readonly #database: Database;
  #position = 0;
  #checksum = 0;
  readonly #collections = new Set<string>();

  /** Creates the archive if there is none. Throws a `ReportedError`, such as `ArchiveInUse`. */
  constructor(readonly path: string, private readonly warn: (text: string) => void) {
    using owned = new DisposableStack();
    try {
      this.#file = owned.use(new FollowedFile(path, warn));
      this.#database = this.#file.database;
      this.#readLast();
    } catch (error) {
      throw this.#explained(error);
    }
    owned.move();
  }

  /**
   * Adds the changes since the last point. It also drops some of what `retention` does not cover, and returns
   * whether there may be more.
   */
  append(versions: readonly Version[], stamp: Stamp, retention?: Retention): boolean {
    try {
      const { id, period, position, quota } = this.last!;
      this.#file.begin();
      for (const [index, version] of versions.entries()) {
        // The times within a point must ascend, so one ends where the clocks have gone back.
        const { revision, time } = versions[index - 1] ?? version;
        if (time > version.time) this.#addPoint(period, { ...stamp, revision, time, complete_at: time });
        this.#add(version);
      }
      if (this.#position > position || stamp.quota !== quota) this.#addPoint(period, stamp);
      else {
        const sql = "UPDATE _points SET last_revision = ?, complete_at = ? WHERE id = ?";
        this.#database.run(sql, stamp.revision, stamp.complete_at, id);
      }
      if (!versions.some(({ isLate }) => isLate)) this.#database.run(COMPLETE_UNTIL_NEXT_VERSION, id);
      const hasMore = retention !== undefined && prune(this.#database, retention, versions.length + PRUNING_LEAD);
      this.#commit(retention?.keepMs !== undefined);
      return hasMore;
    } catch (error) {
      throw this.#explained(error);
    }
  }

  /** Returns the last version, unless it comes from a listing. */
  lastChange(): Version | undefined {
    const sql = `SELECT * FROM _log JOIN _names n ON n.id = name WHERE position = ?
      AND position > (SELECT position FROM _points WHERE period = ? ORDER BY revision, id)`;
    try {
      const row = this.#database.get<LogRow & { store_key: string }>(sql, this.last!.position, this.last!.period);
      return row && versionOf(textOf(row.store_key), row);
    } catch (error) {
      throw this.#explained(error);
    }
  }

  /** Returns the items of the last point, for `beginPeriod`. */
  lastItems(): ReturnType<typeof itemsAt> | null {
    try {
      return this.last ? itemsAt(this.#database, this.last) : null;
    } catch (error) {
      throw this.#explained(error);
    }
  }

  /**
   * Starts a period with the differences between the last point's items and those of the store. It yields often, so
   * that the caller can keep up with new changes. `isFork` says that the cluster has lost changes of the archive.
   * Dispose of the writer unless the generator has finished.
   */
  *beginPeriod(
    period: Period & { readonly isFork?: boolean },
    stamp: Stamp,
    old: Iterable<Item>,
    items: Iterable<Item>,
  ): Generator<void, void> {
    const database = this.#database;
    try {
      this.#file.begin();
      const { last } = this;
      if (last && (this.period!.cluster_id !== period.cluster_id || period.isFork)) {
        database.run("UPDATE _points SET is_final = 1 WHERE id = ?", last.id);
      }
      const { cluster, cluster_id, machine, prefix } = period;
      const id = database.run("INSERT INTO _periods VALUES (NULL, ?, ?, ?, ?)", cluster, cluster_id, machine, prefix);
      this.period = { ...period, id };
      let count = 0;
      for (const [key, before, item] of aligned(old, items)) {
        const isSame = before && item && before.value === item.value && isSameContent(before, item);
        if (!isSame) this.#add({ key, revision: stamp.revision, time: stamp.time, item });
        if (++count % KEYS_PER_STEP === 0) yield;
      }
      this.#addPoint(id, stamp);
      this.#commit();
    } catch (error) {
      throw this.#explained(error);
    }
  }

  /** Closing rolls an unfinished transaction back. */
  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]();
  }

  #add(version: Version): void {
    const database = this.#database;
    const { key, revision, time, item } = version;
    const name = nameOf(key);
    const known = database.get<{ id: number; hash: number | null }>(
      `SELECT id, (SELECT hash FROM _log WHERE name = id ORDER BY position DESC) AS hash FROM (${FIND_NAME})`,
      ...name,
    );
    const replaced = known?.hash ?? null;
    if (item === null && replaced === null) return;
    const id = known?.id ?? database.run("INSERT INTO _names VALUES (NULL, ?, ?, ?)", ...name);
    if (name[0] !== "" && !this.#collections.has(name[0]) && this.hasCollections) this.#addView(name[0]);
    const hash = hashOf(version);
    this.#checksum = this.#checksum - (replaced ?? 0) + (hash ?? 0) | 0;
    const [isBinary, flags, value] = columnsOf(item);
    database.run(
      "INSERT INTO _log VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)",
      ...[++this.#position, id, revision, time, isBinary, flags, hash, this.#checksum, value],
    );
  }

  #addView(collection: string): void {
    const database = this.#database;
    this.#collections.add(collection);
    if (database.get("SELECT 1 FROM _collections WHERE collection = ?", collection)) return;
    // SQLite ignores case in names, and reserves some.
    const isTaken = (name: string) =>
      /^sqlite_/i.test(name) || database.get("SELECT 1 FROM sqlite_master WHERE name = ? COLLATE NOCASE", name);
    let view = collection;
    for (let number = 2; isTaken(view); number++) view = `_${collection}_${number}`;
    database.exec(collectionView(view, collection));
    database.run("INSERT INTO _collections VALUES (?, ?)", collection, view);
    if (view !== collection) this.warn(`warning: SQLite cannot name a view ${collection}, so it is called ${view}`);
  }

  #addPoint(period: number, { revision, time, complete_at, quota }: Stamp): void {
    this.#database.run(
      "INSERT INTO _points VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?, 0)",
      ...[period, this.#position, revision, revision, time, complete_at, quota, this.#checksum],
    );
  }

  #commit(dropsData = false): void {
    this.#file.commit(dropsData);
    this.#readLast();
  }

  #readLast(): void {
    this.pruningClock = this.#database.get<{ clock: number | null }>("SELECT clock FROM _pruned")!.clock;
    const last = this.last = this.#database.get<Point>("SELECT * FROM _points ORDER BY id DESC");
    if (last === undefined) return;
    this.period = this.#database.get("SELECT * FROM _periods WHERE id = ?", last.period);
    [this.#position, this.#checksum] = [last.position, last.checksum];
  }

  #explained(error: unknown): unknown {
    if (error instanceof ReportedError || (osCode(error) === null && !isDamage(error))) return error;
    const advice = isDamage(error)
      ? "It keeps what it has. Start again once the disk has free space, and no other program is writing it. " +
        "If `paxos verify` finds damage, follow into a new file"
      : "Check that its directory exists and has space, and that this user may write to it and to any .lock, -wal " +
        "or -shm file of the archive";
    return new ReportedError(`Cannot write the archive ${this.path}: ${reasonOf(error)}. ${advice}.`, { cause: error });
  }
}
