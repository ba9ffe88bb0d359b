// SQLite's FILE-wal and FILE-shm, which an archive has while it is followed, and after a crash. SQLite lays any WAL
// over the file beside it, also over a copy that was put back, so each WAL names the state that it continues.
//
// Closing a file drops the locks that this process has on it. So once SQLite has opened an archive, pass a descriptor.
import { Buffer } from "node:buffer";
import { closeSync, copyFileSync, existsSync, openSync, readSync, statSync } from "node:fs";
import { ignoreErrors } from "../../system/platform/errors.ts";

// See https://sqlite.org/fileformat2.html for these.
const READ_VERSION_OFFSET = 19;
const WAL_VERSION = 2;
/** Of its lower 16 bits. */
const PAGE_SIZE_OFFSET = 10;
/** A frame begins with the number of its page. */
const FIRST_FRAME_OFFSET = 32;
const FRAME_HEADER_BYTES = 24;
const FIRST_PAGE_OFFSET = FIRST_FRAME_OFFSET + FRAME_HEADER_BYTES;

/** A mark has three random parts of 16 digits. Its row is the only one of its page, and so is at the page's end. */
export const CREATE_MARK = `
  CREATE TABLE IF NOT EXISTS _wal (mark TEXT);
  INSERT INTO _wal SELECT 'wal:' || hex(randomblob(24)) WHERE NOT EXISTS (SELECT 1 FROM _wal)`;
const MARK = /wal:([\dA-F]{32})[\dA-F]{16}$/;

/**
 * Is committed before each transaction, so that every WAL begins with a mark. Its parameter is the WAL's base: the last
 * two parts of the file's mark when the WAL was empty. All marks of one WAL begin with that base, so the file has it at
 * any stage of a checkpoint, whereas an older or a foreign copy does not.
 */
export const NEXT_MARK = "UPDATE _wal SET mark = 'wal:' || ? || hex(randomblob(8))";

/** The base of a WAL, and the page of the file that has it. */
export type Base = { readonly text: string; readonly page: number; readonly pageSize: number };

/** Its parameter is 1 if the WAL is empty. */
export const READ_BASE = `
  SELECT substr(mark, iif(?, 21, 5), 32) AS text, rootpage AS page, page_size AS pageSize
  FROM _wal, sqlite_master, pragma_page_size WHERE name = '_wal'`;

export function hasBase(descriptor: number, { text, page, pageSize }: Base): boolean {
  // `vacuum into` copies the mark, but not the mode.
  return isInWalMode(descriptor) && pageOf(descriptor, page, pageSize).includes(text);
}

/** Returns whether the WAL continues this file. If the marks cannot tell, as after 0.9, it is "unmarked". */
export function walStateOf(file: string): "empty" | "own" | "stale" | "unmarked" {
  const wal = `${file}-wal`;
  const header = sizeOf(wal) === 0 ? Buffer.alloc(0) : bytesAt(wal, 0, FIRST_PAGE_OFFSET);
  if (header.length < FIRST_PAGE_OFFSET) return "empty";
  if (!isInWalMode(file)) return "stale";
  const pageSize = header.readUInt16BE(PAGE_SIZE_OFFSET);
  const page = bytesAt(wal, FIRST_PAGE_OFFSET, pageSize);
  if (page.length < pageSize) return "empty";
  const [, base] = MARK.exec(page.toString("latin1")) ?? [];
  if (base === undefined) return "unmarked";
  const [mark] = MARK.exec(pageOf(file, header.readUInt32BE(FIRST_FRAME_OFFSET), pageSize)) ?? [];
  // A VACUUM in this WAL may have moved the mark. Deleting the WAL would then leave half of its pages in the file.
  if (mark === undefined) return "unmarked";
  return mark.includes(base) ? "own" : "stale";
}

/** Returns the page numbers in all frames, also in invalid ones. SQLite has no locks on the WAL, so it may be open. */
export function pagesInWal(file: string, pageSize: number): Set<number> {
  const pages = new Set<number>();
  const number = Buffer.alloc(4);
  const descriptor = openSync(`${file}-wal`, "r");
  try {
    for (let at = FIRST_FRAME_OFFSET; readSync(descriptor, number, 0, 4, at) > 0; at += FRAME_HEADER_BYTES + pageSize) {
      pages.add(number.readUInt32BE());
    }
    return pages;
  } finally {
    closeSync(descriptor);
  }
}

export function isInWalMode(file: string | number): boolean {
  return bytesAt(file, READ_VERSION_OFFSET, 1)[0] === WAL_VERSION;
}

export function sideFilesOf(file: string): [wal: string, shm: string] {
  return [`${file}-wal`, `${file}-shm`];
}

/** Returns whether the file exists, and this user may not write it. */
export function isProtected(file: string): boolean {
  return existsSync(file) && ignoreErrors(() => closeSync(openSync(file, "r+"))) === null;
}

export function sizeOf(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.size ?? 0;
}

/** Copies an archive, with its WAL unless that is stale. Returns `false` if a follower has written meanwhile. */
export function copyArchive(file: string, copy: string): boolean {
  const version = () => [file, `${file}-wal`].map((path) => sizeOf(path) && statSync(path).mtimeMs).join();
  const before = version();
  const wal = walStateOf(file);
  copyFileSync(file, copy);
  if (wal === "own" || wal === "unmarked") copyFileSync(`${file}-wal`, `${copy}-wal`);
  return version() === before;
}

function pageOf(file: string | number, number: number, pageSize: number): string {
  return bytesAt(file, (number - 1) * pageSize, pageSize).toString("latin1");
}

function bytesAt(file: string | number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  const descriptor = typeof file === "number" ? file : openSync(file, "r");
  try {
    return bytes.subarray(0, readSync(descriptor, bytes, 0, length, offset));
  } finally {
    if (descriptor !== file) closeSync(descriptor);
  }
}
