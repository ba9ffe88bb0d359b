// The file of an archive while its follower has it open. It is then in WAL mode, because with a rollback journal the
// readers and the follower would lock each other out. At rest it is not, so that it is one file that anybody can read.
import { chmodSync, chownSync, closeSync, openSync, realpathSync, rmSync, statSync } from "node:fs";
import { ConfigurationError, ignoreErrors, ReportedError } from "../../system/platform/errors.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import { BUSY_MS, Database, isArchive, isDatabase, readArchive, reasonOf } from "./database.ts";
import { SCHEMA } from "./format.ts";
import {
  type Base,
  CREATE_MARK,
  hasBase,
  isInWalMode,
  isProtected,
  NEXT_MARK,
  READ_BASE,
  sideFilesOf,
  sizeOf,
  walStateOf,
} from "./side_files.ts";
import { clearUnusedSpace } from "./unused_space.ts";

/**
 * - Applications delete what they have read back, so a commit must survive a power cut.
 * - What `--keep` drops may be personal data, so it is overwritten.
 */
const SETTINGS = "PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA wal_autocheckpoint = 0";
/** A change of the mode writes only the header. A journal on disk could outlive a crash, and meet another copy. */
const LEAVE_WAL = "PRAGMA journal_mode = MEMORY";
/** Closing waits about a second for readers. */
const CLOSING_ATTEMPTS = 50;
const CLOSING_PAUSE_MS = 20;

/** A query that began while no follower ran has locked the archive. */
export class ArchiveInUse extends ReportedError {
  constructor(path: string, cause: unknown) {
    super(`another program is reading ${path} (${reasonOf(cause)})`, { cause });
  }
}

export class FollowedFile implements Disposable {
  readonly database: Database;
  readonly #owned: DisposableStack;
  /** Side files are beside the target of a link. */
  readonly #file: string;
  readonly #inode: bigint;
  /** It is closed after the database, because closing it drops SQLite's locks. */
  readonly #descriptor: number;
  /** The last connection that closes writes the WAL into the file, unless it is read-only like the one in here. */
  readonly #lastConnection = new DisposableStack();
  #base!: Base;
  /** False while a query keeps the first mark, or another program's changes, out of the file. */
  #fileHadBase = false;
  /** SQLite's `data_version` before the last checkpoint. */
  #dataVersion = 0;
  /** Copies of rows matter only once some are dropped. Until then, nothing but SQLite writes the file. */
  #dropsData = false;
  /** Where `clearUnusedSpace` continues its pass over the whole file. */
  #nextPage = 1;

  /** Creates the archive if there is none. */
  constructor(private readonly path: string, private readonly warn: (text: string) => void) {
    using owned = new DisposableStack();
    closeSync(openSync(path, "a", 0o600));
    const stats = statSync(path, { bigint: true });
    if (!stats.isFile() || (stats.size > 0 && !isDatabase(path))) {
      throw new ConfigurationError(`${path} exists, and is no archive or a damaged one. Name another file.`);
    }
    // `sqlite3` leaves an empty file that everybody can read if it is run too early.
    if (stats.size === 0n && stats.mode & 0o007n) chmodSync(path, 0o600);
    [this.#file, this.#inode] = [realpathSync(path), stats.ino];
    this.#lock(owned);
    if (isArchive(path)) this.#clearSideFiles();
    this.#descriptor = owned.adopt(openSync(path, "r+"), closeSync);
    owned.use(this.#lastConnection);
    const needsWal = !isInWalMode(path);
    const database = this.database = owned.adopt(new Database(path), (database) => database.close());
    const isNew = database.all("SELECT 1 FROM sqlite_master").length === 0;
    if (!isNew) database.checkFormat();
    database.exec(SETTINGS);
    if (needsWal) this.#enterWal();
    database.exec(`BEGIN IMMEDIATE; ${isNew ? SCHEMA : ""} ${CREATE_MARK}; COMMIT`);
    this.#checkpoint();
    this.#lastConnection.adopt(new Database(path, { readOnly: true }), (database) => database.close());
    this.#owned = owned.move();
  }

  begin(): void {
    this.#checkInPlace();
    this.database.run(NEXT_MARK, this.#base.text);
    this.database.exec("BEGIN IMMEDIATE");
  }

  commit(dropsData: boolean): void {
    this.#dropsData ||= dropsData;
    this.#checkInPlace();
    this.database.exec("COMMIT");
    this.#checkpoint();
  }

  /** Rolls an unfinished transaction back. */
  [Symbol.dispose](): void {
    if (this.#owned.disposed) return;
    using _owned = this.#owned;
    ignoreErrors(() => this.database.exec("ROLLBACK"));
    // Nothing may be written into a file that has taken the archive's place.
    if (!ignoreErrors(() => this.#isInPlace())) return;
    this.#lastConnection.dispose();
    this.#leaveWal();
  }

  /** SQLite locks only during a transaction, and on some systems a lock on its own file would block it. */
  #lock(owned: DisposableStack): void {
    const path = `${this.#file}.lock`;
    const inode = () => statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;
    closeSync(openSync(path, "a", 0o600));
    const before = inode();
    const lock = owned.adopt(serverPlatform.files.openSync(path, { write: true }), (lock) => lock.close());
    // A follower that stops deletes the file, and a lock on a deleted file would keep nobody out.
    if (!lock.tryLockSync(true) || inode() !== before) {
      throw new ReportedError(`Another process is writing ${this.path}. Stop it first, or name another file.`);
    }
    owned.defer(() => void ignoreErrors(() => inode() === before && rmSync(path)));
  }

  /** Deletes the side files of a replaced archive, and those that another user's query has left. */
  #clearSideFiles(): void {
    const [wal, shm] = sideFilesOf(this.#file);
    const state = walStateOf(this.#file);
    if (state === "stale") {
      for (const path of [wal, shm]) rmSync(path, { force: true });
      this.warn(`deleted ${wal}, which was left from a file that ${this.path} has replaced`);
    }
    // Reading refuses a WAL that does not fit, and changes nothing.
    if (state === "unmarked") readArchive(this.path, () => {});
    if (state === "empty" && isProtected(wal)) rmSync(wal);
    if (isProtected(wal)) throw new ConfigurationError(`${wal} has changes of the archive. Let this user write it.`);
    if (!isProtected(shm)) return;
    // A running query has its locks in that file. This mode excludes all queries, and does without the file.
    let database: Database;
    try {
      database = new Database(this.path, { setUp: "PRAGMA locking_mode = EXCLUSIVE; PRAGMA user_version" });
    } catch (error) {
      throw new ArchiveInUse(this.path, error);
    }
    try {
      rmSync(shm);
    } finally {
      database.close();
    }
  }

  #enterWal(): void {
    try {
      this.#withoutWaiting(`${LEAVE_WAL}; PRAGMA journal_mode = WAL`);
    } catch (error) {
      // This throws too, unless only readers are in the way.
      this.database.exec("BEGIN IMMEDIATE; ROLLBACK");
      throw new ArchiveInUse(this.path, error);
    }
  }

  #leaveWal(): void {
    for (let attempt = 0; attempt < CLOSING_ATTEMPTS; attempt++) {
      if (ignoreErrors(() => this.#checkpoint()) === null) break;
      if (ignoreErrors(() => this.#withoutWaiting(LEAVE_WAL)) !== null) return;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CLOSING_PAUSE_MS);
    }
    if (sizeOf(`${this.#file}-wal`) === 0) return;
    this.warn(`warning: a query or a full disk keeps changes in ${this.#file}-wal, so copy that file with the archive`);
  }

  /** Empties the WAL unless a query needs it. The file is then whole by itself, and dropped data is in neither. */
  #checkpoint(): void {
    const { database } = this;
    const dataVersion = this.#readDataVersion();
    if (dataVersion !== this.#dataVersion) [this.#dataVersion, this.#nextPage] = [dataVersion, 1];
    const { log, checkpointed } = database.get<{ log: number; checkpointed: number }>("PRAGMA wal_checkpoint")!;
    if (log >= 0 && log === checkpointed) {
      if (this.#dropsData) this.#clearUnusedSpace();
      this.#withoutWaiting("PRAGMA wal_checkpoint(TRUNCATE)");
    }
    this.#base = database.get<Base>(READ_BASE, Number(sizeOf(`${this.#file}-wal`) === 0))!;
    this.#fileHadBase = hasBase(this.#descriptor, this.#base);
    const { mode, gid } = statSync(this.#file, { bigint: true });
    // Whoever may read the archive needs these too. SQLite copies only the mode, and only when it creates them.
    for (const path of sideFilesOf(this.#file)) {
      ignoreErrors(() => {
        const side = statSync(path, { bigint: true });
        if (side.gid !== gid) chownSync(path, Number(side.uid), Number(gid));
        if (side.mode !== mode) chmodSync(path, Number(mode & 0o777n));
      });
    }
  }

  #clearUnusedSpace(): void {
    // With the write lock, and no commit since the checkpoint, no other program can be writing the file.
    this.database.exec("BEGIN IMMEDIATE");
    if (!this.#hasOtherCommits()) {
      this.#nextPage = clearUnusedSpace(this.database, this.#file, this.#descriptor, this.#nextPage);
    }
    this.database.exec("ROLLBACK");
  }

  /** Waiting for a long query would hold up the follower, and could lock new queries out. */
  #withoutWaiting(sql: string): void {
    try {
      this.database.exec(`PRAGMA busy_timeout = 0; ${sql}`);
    } finally {
      this.database.exec(`PRAGMA busy_timeout = ${BUSY_MS}`);
    }
  }

  #readDataVersion(): number {
    return this.database.get<{ data_version: number }>("PRAGMA data_version")!.data_version;
  }

  /** Returns whether another program has committed since the last checkpoint began, as with a VACUUM. */
  #hasOtherCommits(): boolean {
    return this.#readDataVersion() !== this.#dataVersion;
  }

  #isInPlace(): boolean {
    if (ignoreErrors(() => statSync(this.path, { bigint: true }).ino) !== this.#inode) return false;
    return !this.#fileHadBase || hasBase(this.#descriptor, this.#base) || this.#hasOtherCommits();
  }

  /** SQLite would go on writing to a file that nobody can open, or write its cached pages into a copy. */
  #checkInPlace(): void {
    if (this.#isInPlace()) return;
    throw new ReportedError(`${this.path} was moved, deleted or replaced. Stop this command before you do that.`);
  }
}
