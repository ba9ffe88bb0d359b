// Tears and damages the bytes of a journal at every record.
import { BLOCK_BYTES, encodeFrame, readerOf } from "../../../src/node/log/frames.ts";
import { BLANK, JournalScan, SECTOR_BYTES } from "../../../src/node/log/journal_scan.ts";
import { StateDamage } from "../../../src/node/node_state.ts";
import { concat } from "../../../src/system/platform/bytes.ts";
import { CODEC } from "../../../src/system/storage/codec.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";

/** One fills its block exactly, one is a byte longer, and one has a value that looks like a header and blank space. */
const RECORDS = [
  "x".repeat(600),
  "x".repeat(4047),
  "x".repeat(4048),
  `é\n{"save":4,"bytes":2,"checksum":"00000000"}\n${"\t".repeat(600)}`.repeat(7),
  "x",
].map((value) => JSON.stringify(value));

const blank = (bytes: number) => new Uint8Array(bytes).fill(BLANK);

/** Returns a journal that ends with this record, and where each copy of it begins. */
function journalUpTo(last: number, copies: number) {
  const frames = RECORDS.slice(0, last + 1).map((text, save) => encodeFrame(text, CODEC, { save, copies }));
  const frameBytes = frames[last]!.length / copies;
  const start = concat(frames.slice(0, last)).length;
  const starts = Array.from({ length: copies }, (_, copy) => start + copy * frameBytes);
  return {
    file: concat([...frames, blank(3 * BLOCK_BYTES)]),
    start,
    starts,
    frameBytes,
    end: start + copies * frameBytes,
  };
}

/** Returns how many records are read, all of which must be right, or `"damaged"`. */
function read(file: Uint8Array, copies: number): number | "damaged" {
  const found: string[] = [];
  try {
    new JournalScan("journal", readerOf(file), copies, CODEC).readAll((text) => found.push(text));
  } catch (error) {
    if (error instanceof StateDamage) return "damaged";
    throw error;
  }
  assertEquals(found, RECORDS.slice(0, found.length));
  return found.length;
}

for (const copies of [1, 2]) {
  sampledTest(`a torn last record is dropped or whole, whichever sectors were written: ${copies} copies`, (scale) => {
    const random = randomFrom(1);
    for (const last of RECORDS.keys()) {
      const { file, start, end } = journalUpTo(last, copies);
      const outcomes = new Set<unknown>();
      for (let round = 0; round < scale(60, 2000); round++) {
        const torn = file.slice();
        const luck = random();
        for (let at = start; at < end; at += SECTOR_BYTES) if (random() > luck) torn.fill(BLANK, at, at + SECTOR_BYTES);
        // A power cut while the file grows can leave zeros after the blank block.
        if (round % 2 === 0) torn.fill(0, end + BLOCK_BYTES);
        outcomes.add(read(torn, copies));
      }
      assertEquals([...outcomes].sort(), [last, last + 1]);
    }
  });

  sampledTest(`damage to every copy of any record is never taken for a shorter journal: ${copies} copies`, (scale) => {
    const random = randomFrom(2);
    for (const record of RECORDS.keys()) {
      const { starts } = journalUpTo(record, copies);
      for (const last of new Set([record, RECORDS.length - 1])) {
        const { file } = journalUpTo(last, copies);
        const textBytes = file.indexOf(0x0a, starts[0]) + 1 - starts[0]! + CODEC.byteLength(RECORDS[record]!);
        const damages = [
          ...Array.from({ length: 44 }, (_, at) => at),
          ...Array.from({ length: scale(10, 500) }, () => Math.floor(random() * textBytes)),
        ].flatMap((at) => [
          (bytes: Uint8Array) => bytes[at]! ^= 1 << Math.floor(random() * 8),
          (bytes: Uint8Array) => bytes[at] = bytes[at] === 0x39 ? 0x38 : 0x39,
          (bytes: Uint8Array) => bytes.fill(0, at - at % SECTOR_BYTES, at - at % SECTOR_BYTES + SECTOR_BYTES),
        ]);
        for (const damage of damages) {
          const damaged = file.slice();
          for (const [copy, start] of starts.entries()) {
            damage(damaged.subarray(start));
            assertEquals(
              read(damaged, copies),
              copy < copies - 1 ? last + 1 : "damaged",
              `record ${record}: ${damage}`,
            );
          }
        }
      }
    }
  });

  Deno.test(`a journal that is cut off, or has lost an earlier write, is damaged: ${copies} copies`, () => {
    const { file, end } = journalUpTo(RECORDS.length - 1, copies);
    for (let length = 0; length <= end; length += 256) assertEquals(read(file.subarray(0, length), copies), "damaged");
    for (let record = 0; record < RECORDS.length - 1; record++) {
      const lost = journalUpTo(record, copies);
      assertEquals(read(file.slice().fill(BLANK, lost.start, lost.end), copies), "damaged");
    }
  });
}

Deno.test("a reader without the lock follows the records that are appended while it reads", () => {
  const { file } = journalUpTo(RECORDS.length - 1, 1);
  const before = file.slice().fill(BLANK, journalUpTo(2, 1).start);
  let hasGrown = false;
  const readBytes = (offset: number, length: number) => {
    hasGrown ||= offset >= journalUpTo(4, 1).start;
    return readerOf(hasGrown ? file : before)(offset, length);
  };
  const { records } = new JournalScan("journal", readBytes, 1, CODEC).readAll(() => {});
  assert(hasGrown);
  assertEquals(records, RECORDS.length);
});
