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

type Layout = { readonly page_size: number; readonly page_count: number; readonly auto_vacuum: number };

/**
 * Zeroes the unused space of the pages that the WAL has changed, which no query reads. Call it after a complete
 * checkpoint and before the WAL is emptied, so that SQLite repairs a page that a power cut tears. No other program may
 * write the file meanwhile.
 */
export function clearUnusedSpace(database: Database, file: string, descriptor: number): void {
  const layout = database.get<Layout>("SELECT * FROM pragma_page_size, pragma_page_count, pragma_auto_vacuum")!;
  // `auto_vacuum`, which we never set, adds pages that could be taken for those of a table.
  if (layout.page_count >= MAX_PAGES || layout.auto_vacuum) return;
  const page = Buffer.alloc(layout.page_size);
  const zeros = Buffer.alloc(page.length);
  let written = 0;
  for (const number of pagesInWal(file, page.length)) {
    const offset = (number - 1) * page.length;
    if (number === 0 || readSync(descriptor, page, 0, page.length, offset) < page.length) continue;
    const headerBytes = HEADER_BYTES[page[0]!];
    if (headerBytes === undefined) continue;
    const start = headerBytes + 2 * page.readUInt16BE(CELL_COUNT_OFFSET);
    const unused = page.subarray(start, page.readUInt16BE(CELLS_START_OFFSET));
    if (unused.equals(zeros.subarray(0, unused.length))) continue;
    written += writeSync(descriptor, zeros, 0, unused.length, offset + start);
  }
  if (written > 0) fsyncSync(descriptor);
}
