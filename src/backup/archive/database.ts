// Opens the SQLite file of an archive, and explains its errors.
import { Buffer } from "node:buffer";
import { existsSync, realpathSync } from "node:fs";
import process from "node:process";
import type { DatabaseSync, SQLInputValue, StatementSync } from "node:sqlite";
import { explained } from "../../system/config/text_file.ts";
import { ConfigurationError, ignoreErrors, osCode, osReason } from "../../system/platform/errors.ts";
import { platform } from "../../system/platform/platform.ts";
import { temporaryDirectory } from "../../system/storage/temporary_directory.ts";
import { SQLITE_SIGNATURE } from "../input.ts";
import { APPLICATION_ID, FORMAT } from "./format.ts";
import { copyArchive, isInWalMode, isProtected, sideFilesOf, walStateOf } from "./side_files.ts";

/** How long to wait for another program's lock. */
export const BUSY_MS = 5000;
/** The inner pages of a large archive do not fit in the default. */
const CACHE_KB = 48_000;
const APPLICATION_ID_OFFSET = 68;

/** SQLite or a checksum has found that an archive cannot be read. */
export class UnreadableArchive extends ConfigurationError {
  constructor(path: string, reason: string) {
    super(`Cannot read the archive ${path}: ${reason}. If it is damaged, keep it, and try another point or copy.`);
  }
}

export function isDatabase(path: string): boolean {
  return headerOf(path) !== null;
}

export function isArchive(path: string): boolean {
  return headerOf(path)?.readUInt32BE(APPLICATION_ID_OFFSET) === APPLICATION_ID;
}

/** Returns `null` unless the path names an SQLite file. A pipe is not read, because it can be read only once. */
function headerOf(path: string): Buffer | null {
  return ignoreErrors(() => {
    if (!platform.statSync(path).isFile) return null;
    const header = Buffer.alloc(APPLICATION_ID_OFFSET + 4);
    const file = platform.openSync(path);
    try {
      file.readSync(header);
    } finally {
      file.close();
    }
    return header.toString("latin1").startsWith(SQLITE_SIGNATURE) ? header : null;
  }) ?? null;
}

/** Returns the error for a file that `option` cannot use. It throws a better one if the file is missing. */
export function notAnArchive(path: string, option: string): ConfigurationError {
  const advice = "Name a file that `paxos backup --follow` has written";
  if (path !== "-") {
    explained(`the archive ${path}`, advice, () => platform.statSync(path).isFile && platform.openSync(path).close());
  }
  return new ConfigurationError(`${path} is not an archive, or is damaged, so ${option} cannot be used. ${advice}.`);
}

/** Deno's errors lack SQLite's result code, so their kinds cannot be told apart. */
function isSqliteError(error: unknown): boolean {
  return osCode(error) === "ERR_SQLITE_ERROR";
}

/** A damaged cell may also hold a number that is too large, another type, or a blob that is no JSON. */
export function isDamage(error: unknown): boolean {
  return isSqliteError(error) || ["ERR_OUT_OF_RANGE", "ERR_INVALID_ARG_TYPE"].includes(osCode(error) ?? "") ||
    error instanceof SyntaxError;
}

/** A connection that keeps its prepared statements. */
export class Database {
  readonly #connection: DatabaseSync;
  readonly #statements = new Map<string, StatementSync>();

  /** `file` may be a copy of `path`. `setUp` runs before anything else reads it. */
  constructor(readonly path: string, { readOnly = false, file = path, setUp = "" } = {}) {
    // An import would load SQLite also in programs that never open an archive.
    const sqlite = process.getBuiltinModule("node:sqlite");
    this.#connection = new sqlite.DatabaseSync(file, { readOnly });
    try {
      this.exec(`${setUp}; PRAGMA busy_timeout = ${BUSY_MS}; PRAGMA cache_size = -${CACHE_KB}`);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Throws a `ConfigurationError` unless this is an archive in our format. */
  checkFormat(): void {
    const { user_version: format } = this.get<{ user_version: number }>("PRAGMA user_version")!;
    if (this.get<{ application_id: number }>("PRAGMA application_id")!.application_id !== APPLICATION_ID) {
      throw new ConfigurationError(`${this.path} is an SQLite file, but no archive of paxos. Name another file.`);
    }
    if (format !== FORMAT) {
      throw new ConfigurationError(
        `${this.path} has archive format ${format}, and this release knows only format ${FORMAT}. Upgrade paxos.`,
      );
    }
  }

  exec(sql: string): void {
    this.#connection.exec(sql);
  }

  /** Returns the ID of an inserted row. */
  run(sql: string, ...values: SQLInputValue[]): number {
    return Number(this.#prepared(sql).run(...values).lastInsertRowid);
  }

  get<Row>(sql: string, ...values: SQLInputValue[]): Row | undefined {
    return this.#prepared(sql).get(...values) as Row | undefined;
  }

  all<Row>(sql: string, ...values: SQLInputValue[]): Row[] {
    return this.#prepared(sql).all(...values) as Row[];
  }

  iterate<Row>(sql: string, ...values: SQLInputValue[]): Iterable<Row> {
    return this.#prepared(sql).iterate(...values) as Iterable<Row>;
  }

  close(): void {
    this.#connection.close();
  }

  #prepared(sql: string): StatementSync {
    let statement = this.#statements.get(sql);
    if (statement === undefined) this.#statements.set(sql, statement = this.#connection.prepare(sql));
    return statement;
  }
}

/** Runs `read` on one snapshot of the archive, while its follower goes on. Throws a `ConfigurationError`. */
export function readArchive<T>(path: string, read: (database: Database) => T): T {
  let database: Database | null = null;
  let directory: ReturnType<typeof temporaryDirectory> | undefined;
  try {
    const file = withAdvice(path, () => realpathSync(path));
    const wal = withAdvice(path, () => walStateOf(file));
    if (wal !== "stale") database = openInPlace(path, file);
    if (database === null) {
      directory = withAdvice(path, () => temporaryDirectory("paxos-archive-"));
      database = openCopy(path, file, `${directory.path}/archive.db`);
    }
    database.exec("BEGIN");
    database.checkFormat();
    // Except on Windows, an open copy can be deleted. It then does not outlive a process that is killed.
    ignoreErrors(() => directory?.[Symbol.dispose]());
    if (wal === "unmarked") checkWalFits(database, file);
    return read(database);
  } catch (error) {
    throw isDamage(error) ? new UnreadableArchive(path, reasonOf(error)) : error;
  } finally {
    database?.close();
    directory?.[Symbol.dispose]();
  }
}

/** Returns `null` if SQLite cannot use side files there, or would leave some that the archive's owner cannot write. */
function openInPlace(path: string, file: string): Database | null {
  const open = () => new Database(path, { readOnly: true });
  if (!isInWalMode(file)) return open();
  return isProtected(file) && !sideFilesOf(file).every((side) => existsSync(side)) ? null : ignoreErrors(open);
}

function openCopy(path: string, file: string, copy: string): Database {
  if (withAdvice(path, () => copyArchive(file, copy))) return new Database(path, { readOnly: true, file: copy });
  throw new ConfigurationError(`Cannot read the archive ${path}: a follower has just started to write it. Try again.`);
}

function checkWalFits(database: Database, file: string): void {
  const result = ignoreErrors(() => database.get<{ integrity_check: string }>("PRAGMA integrity_check(1)"));
  if (result?.integrity_check === "ok") return;
  throw new ConfigurationError(
    `${file}-wal does not fit the archive, or one of them is damaged. Move it away if the archive is a copy.`,
  );
}

function withAdvice<T>(path: string, step: () => T): T {
  const advice = "Check that this user may read its -wal file, and that $TMPDIR has space for a copy";
  return explained(`the archive ${path}`, advice, step);
}

export function reasonOf(error: unknown): string {
  return isDamage(error) ? (error as Error).message : osReason(error);
}
