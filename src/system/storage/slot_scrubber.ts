// Checks a state file against what was written to it, with a bounded amount of reading per call, and
// repairs a slot.
import * as zlib from "node:zlib";
import { COPIES, pairOf } from "../../node/log/state_copies.ts";
import { FROM_END } from "../platform/file_system.ts";
import { closing, type Machine, type OpenedFile, openFile, readAt, step, writeAt } from "./atomic_file.ts";
import type { Pair, StateLog } from "./state_log.ts";

/** How much of the content one call reads. */
const PIECE_BYTES = 262_144;

/** Reads all trailers in each call, and the content in turn. */
export class SlotScrubber {
  #slot = 0;
  /** How far that slot has been read, and after which checkpoint. */
  #read: Pick<Pair, "offset" | "sum" | "since"> | null = null;

  /** Returns whether all that it has read is as it should be. */
  looksIntact(file: OpenedFile, log: StateLog): boolean {
    if (file.seekSync(0, FROM_END) !== COPIES * log.slotBytes) return false;
    for (let slot = 0; slot < COPIES; slot++) if (!hasTrailer(file, log, slot)) return false;
    for (let budget = PIECE_BYTES, count = 0; budget > 0 && count < COPIES; count++) {
      const pair = log.pairs[this.#slot >> 1]!;
      const from = this.#read?.since === pair.since ? this.#read : { offset: 0, sum: 0 };
      const length = Math.min(budget, pair.offset - from.offset);
      const sum = zlib.crc32(readAt(file, this.#slot * log.slotBytes + from.offset, new Uint8Array(length)), from.sum);
      this.#read = { offset: from.offset + length, sum, since: pair.since };
      budget -= length;
      if (this.#read.offset < pair.offset) break;
      [this.#slot, this.#read] = [(this.#slot + 1) % COPIES, null];
      if (sum !== pair.sum) return false;
    }
    return true;
  }
}

/** Returns whether a copy of the last save ends as it should. */
export function hasSave(file: OpenedFile, log: StateLog, save: number): boolean {
  return pairOf(save).some((slot) => hasTrailer(file, log, slot));
}

function hasTrailer(file: OpenedFile, log: StateLog, slot: number): boolean {
  const { offset, trailer } = log.pairs[slot >> 1]!;
  const found = readAt(file, slot * log.slotBytes + offset, new Uint8Array(trailer.length));
  return String.fromCharCode(...found) === trailer;
}

/**
 * Copies a slot to the other one of its pair, after a save that reached only one. Startup deletes the segments that
 * this save has dropped, so damage to that slot must not bring the previous save back.
 */
export function mirrorSlot(machine: Machine, path: string, bytes: Uint8Array, slot: number): void {
  const slotBytes = bytes.length / COPIES;
  const content = bytes.subarray(slot * slotBytes, (slot + 1) * slotBytes);
  closing(openFile(machine, path, { write: true }), (file) => {
    step("write", path, () => writeAt(file, (slot ^ 1) * slotBytes, content));
    step("sync", path, () => file.syncDataSync());
  });
}
