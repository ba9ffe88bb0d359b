// `secure_delete` overwrites a row where it is. But when SQLite rebuilds a page, it leaves copies of the rows that it
// has moved in the unused space between the page's cell pointers and its cells. Only a VACUUM of the whole file would
// clear that space. See https://sqlite.org/fileformat2.html#b_tree_pages.
import { Buffer } from "node:buffer";
import { fsyncSync, readSync, writeSync } from "node:fs";
import type { Database } from "./database.ts";
import { pagesInWal } from "./side_files.ts";

/** The size of the header, by the first byte of a page of a table or an index. */
const HEADER_BYTES: Readonly<Record<number, number>> = { 2: 12, 5: 12, 10: 8, 13: 8 };
const CELL_COUNT_OFFSET = 3;
const CELLS_START_OFFSET = 5;
/** Other pages begin with a page number, whose first byte is below 2 in a file with fewer pages than this. */
const MAX_PAGES = 2 ** 25;

/** SQLite stores nothing in the page at this offset, and Windows refuses to read it. */
const LOCK_OFFSET = 2 ** 30;
const PAGES_PER_STEP = 5000;

type Layout = { readonly page_size: number; readonly page_count: number; readonly auto_vacuum: number };

/**
 * Zeroes the unused space of the pages that the WAL has changed. Earlier writers and VACUUM leave copies too, so it
 * also does that for some pages from `first` on, and returns where to continue.
 *
 * Call it after a complete checkpoint, while no other program can write the file. No query reads that space, and by
 * SQLite's own assumption a power cut changes no byte outside a write: see https://sqlite.org/psow.html.
 */
export function clearUnusedSpace(database: Database, file: string, descriptor: number, first: number): number {
  const layout = database.get<Layout>("SELECT * FROM pragma_page_size, pragma_page_count, pragma_auto_vacuum")!;
  // `auto_vacuum`, which we never set, adds pages that could be taken for those of a table.
  if (layout.page_count >= MAX_PAGES || layout.auto_vacuum) return first;
  const page = Buffer.alloc(layout.page_size);
  const zeros = Buffer.alloc(page.length);
  const numbers = pagesInWal(file, page.length);
  const next = first > layout.page_count ? Infinity : first + PAGES_PER_STEP;
  for (let number = first; number < next && number <= layout.page_count; number++) numbers.add(number);
  let written = 0;
  for (const number of numbers) {
    const offset = (number - 1) * page.length;
    if (offset < 0 || offset === LOCK_OFFSET || readSync(descriptor, page, 0, page.length, offset) < page.length) {
      continue;
    }
    const [start, end] = unusedSpaceOf(page);
    if (page.subarray(start, end).equals(zeros.subarray(start, end))) continue;
    written += writeSync(descriptor, zeros, 0, end - start, offset + start);
  }
  if (written > 0) fsyncSync(descriptor);
  return next;
}

/** The range is empty unless the page belongs to a table or an index. A damaged page is left as it is, for a rescue. */
function unusedSpaceOf(page: Buffer): [start: number, end: number] {
  const headerBytes = HEADER_BYTES[page[0]!] ?? Infinity;
  const start = headerBytes + 2 * page.readUInt16BE(CELL_COUNT_OFFSET);
  const end = page.readUInt16BE(CELLS_START_OFFSET);
  if (start > end || end > page.length) return [0, 0];
  for (let pointer = headerBytes; pointer < start; pointer += 2) if (page.readUInt16BE(pointer) < end) return [0, 0];
  return [start, end];
}
