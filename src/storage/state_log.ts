// Encodes the saves of state formats 4 and 5, in which each slot holds a checkpoint and a log of patches. This module does no I/O.
//
// The log records how the state changed, not the entries that changed it: replaying entries would need the state machine, and would give
// another result once its code has been edited.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { checkInvariants, encodeState, formatOf, type NodeState, type Owner } from "../node/node_state.ts";
import { COPIES } from "../node/state_copies.ts";
import { diff } from "./json_patch.ts";
import { logPreamble, logTrailer, MAX_HEADER_BYTES } from "./state_slots.ts";

const SMALLEST_LOG_SLOT_BYTES = 32_768;
/** The last block of a slot is never overwritten, which distinguishes an incomplete copy of the file from a torn write. */
const RESERVED_BYTES = 4096;
const SPACE = 0x20;

/** Bytes to write to both slots of a pair, at an offset within the slot. */
export interface SlotWrite {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The length and checksum of a slot's content before its trailer. */
interface Tail {
  readonly offset: number;
  readonly sum: number;
}

const EMPTY: Tail = { offset: 0, sum: 0 };

/** Tracks the content of one file, and computes the write for each save. */
export class StateLog {
  /** The trailer of the last save. */
  trailer = "";
  readonly #tails: Tail[] = [];
  #snapshot: unknown;
  #log: unknown;
  #fields = new Map<string, string>();
  #lastPatch = "";

  private constructor(readonly owner: Owner, readonly slotBytes: number, private readonly format: number) {}

  /** Returns the content of a new file, with the state as save 0 in every slot, and the log that continues it. */
  static create(state: NodeState, owner: Owner): { log: StateLog; content: Uint8Array } {
    const checkpoint = encodeState(state, owner);
    const log = new StateLog(owner, slotBytesFor(checkpoint), formatOf(state));
    const slot = Buffer.alloc(log.slotBytes, " ").fill("\n", log.slotBytes - 1);
    slot.set(log.#append(0, EMPTY, `${logPreamble(log.slotBytes)}${checkpoint}\n`).bytes);
    log.#tails[1] = log.#tails[0]!;
    log.#snapshot = state.snapshot;
    log.#log = state.log;
    log.#patchTo(state);
    return { log, content: Buffer.alloc(COPIES * log.slotBytes, slot) };
  }

  /** Returns the write for the next save; `null` if the state needs a file of another size or format. */
  next(save: number, state: NodeState): SlotWrite | null {
    if (formatOf(state) !== this.format) return null;
    checkInvariants(state);
    const tail = this.#tails[save % 2]!;
    // The pairs alternate, so this one also lacks the previous patch.
    const missed = this.#lastPatch;
    this.#lastPatch = this.#patchTo(state);
    const lines = missed + this.#lastPatch;
    const freeBytes = this.slotBytes - RESERVED_BYTES - MAX_HEADER_BYTES - tail.offset;
    if (Buffer.byteLength(lines) <= freeBytes) return this.#append(save, tail, lines);

    const checkpoint = encodeState(state, this.owner);
    const needed = slotBytesFor(checkpoint);
    // The tail of the change log grows and shrinks all the time, so the file shrinks only at startup.
    if (needed > this.slotBytes || (4 * needed < this.slotBytes && state.log === undefined)) return null;
    return this.#append(save, EMPTY, `${logPreamble(this.slotBytes)}${checkpoint}\n`, tail.offset);
  }

  /** Encodes lines and a new trailer over the old trailer, and blanks an old log that ended at `oldEnd`. */
  #append(save: number, { offset, sum }: Tail, lines: string, oldEnd = 0): SlotWrite {
    const bytes = Buffer.allocUnsafe(Math.max(Buffer.byteLength(lines), oldEnd) + MAX_HEADER_BYTES);
    const length = bytes.write(lines);
    const tail = this.#tails[save % 2] = { offset: offset + length, sum: crc32(bytes.subarray(0, length), sum) };
    this.trailer = logTrailer(save, tail.offset, tail.sum);
    // `Buffer.fill` is far slower.
    Uint8Array.prototype.fill.call(bytes, SPACE, length);
    bytes.write(this.trailer, length);
    return { offset, bytes };
  }

  /** Fields outside the snapshot and the change log are compared as text, because a strategy may add its own and mutate them. */
  #patchTo({ snapshot, log, ...rest }: NodeState): string {
    const fields = new Map<string, string>();
    const changes: string[] = [];
    for (const [key, value] of Object.entries(rest)) {
      const text: string | undefined = JSON.stringify(value);
      if (text === undefined) continue;
      fields.set(key, text);
      if (text !== this.#fields.get(key)) changes.push(`${JSON.stringify(key)}:[${text}]`);
    }
    for (const key of this.#fields.keys()) if (!fields.has(key)) changes.push(`${JSON.stringify(key)}:null`);
    const patch = diff(this.#snapshot, snapshot);
    if (patch !== null) changes.push(`"snapshot":${JSON.stringify(patch)}`);
    const logPatch = diff(this.#log, log);
    if (logPatch !== null) changes.push(`"log":${log === undefined ? null : JSON.stringify(logPatch)}`);
    this.#log = log;
    this.#fields = fields;
    this.#snapshot = snapshot;
    return `{"patch":{${changes.join(",")}}}\n`;
  }
}

/** The log gets at least half the checkpoint's size, so checkpoints add only a constant factor to the bytes written. */
function slotBytesFor(checkpoint: string): number {
  const bytes = 1.5 * Buffer.byteLength(checkpoint) + 2 * RESERVED_BYTES;
  return Math.max(SMALLEST_LOG_SLOT_BYTES, 2 ** Math.ceil(Math.log2(bytes)));
}
