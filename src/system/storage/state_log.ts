// Encodes the saves of a state file, in which each slot holds a checkpoint and a log of patches. This module
// does no I/O.
//
// The log records how the state changed, not the entries that changed it: replaying entries would need the state
// machine, and would give another result once its code has been edited.
import * as zlib from "node:zlib";
import { checkInvariants, encodeState, type NodeState, type Owner } from "../../node/node_state.ts";
import { entryJson } from "../../protocol/wire/datagram.ts";
import { encodeText, Scratch } from "../platform/bytes.ts";
import { diff, withField } from "./json_patch.ts";
import { logPreamble, logTrailer, MAX_HEADER_BYTES } from "./state_slots.ts";

const SMALLEST_LOG_SLOT_BYTES = 32_768;
/**
 * The last block of a slot is never overwritten, which distinguishes an incomplete copy of the file from a torn write.
 */
const RESERVED_BYTES = 4096;
const SPACE = 0x20;
/**
 * One save overwrites this much of an older log with spaces. Overwriting megabytes at once would be a noticeable pause.
 */
const BLANKS = new Uint8Array(32_768).fill(SPACE);
/** A larger file is prepared when a checkpoint of twice the size, or of this many bytes more, would need it. */
const MAX_HEADROOM_BYTES = 600_000;

/** Bytes to write to both slots of a pair, at an offset within the slot. */
export interface SlotWrite {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** What both slots of a pair hold. */
export interface Pair {
  /** The length and checksum of the content before the trailer. */
  readonly offset: number;
  readonly sum: number;
  readonly trailer: string;
  /** The save that wrote the checkpoint. Until the next one, content is only appended. */
  readonly since: number;
  /** Where the remains of an older log end. Readers stop at the first trailer, so they do no harm. */
  readonly staleEnd: number;
}

/** Tracks the content of one file, and computes the writes for each save. */
export class StateLog {
  readonly pairs: Pair[] = [];
  /**
   * The slot size that the last checkpoint calls for. If it is larger than this file's, there is time to prepare
   * another.
   */
  wantedSlotBytes = 0;
  /** The fields of the last save. Those that are compared as text are kept as text. */
  #saved: Record<string, unknown> = {};
  #lastPatch: Uint8Array = new Uint8Array();
  readonly #scratch = new Scratch();

  private constructor(readonly owner: Owner, readonly slotBytes: number) {}

  /**
   * Returns the log of a new file, and what each of its blank slots begins with: the state as save 0. The slots have
   * `spareSlotBytes` if that is enough. Otherwise `savesSpace` makes them as small as possible.
   */
  static create(
    state: NodeState,
    owner: Owner,
    spareSlotBytes = 0,
    savesSpace = false,
  ): { log: StateLog; start: Uint8Array } {
    const checkpoint = encodeText(`${encodeState(state, owner)}\n`);
    const bytes = checkpoint.length;
    const slotBytes = bytes + 2 * RESERVED_BYTES <= spareSlotBytes ? spareSlotBytes : slotBytesFor(bytes, savesSpace);
    const log = new StateLog(owner, slotBytes);
    const start = log.#restart(0, checkpoint)[0]!.bytes;
    log.pairs[1] = log.pairs[0]!;
    log.#saved = { snapshot: state.snapshot, log: state.log };
    log.#patchTo(state);
    return { log, start };
  }

  /**
   * Returns the writes for the next save, which are valid until the next call; `null` if the state needs a file of
   * another size.
   */
  next(save: number, state: NodeState): SlotWrite[] | null {
    checkInvariants(state);
    const pair = this.pairs[save % 2]!;
    // The pairs alternate, so this one also lacks the previous patch.
    const missed = this.#lastPatch;
    const patch = this.#lastPatch = this.#patchTo(state);
    const freeBytes = this.slotBytes - RESERVED_BYTES - MAX_HEADER_BYTES - pair.offset;
    if (missed.length + patch.length <= freeBytes) return this.#append(save, pair, missed, patch);

    const checkpoint = encodeText(`${encodeState(state, this.owner)}\n`);
    const bytes = checkpoint.length;
    // The tail of the change log grows and shrinks all the time, so the file grows early, and shrinks only at startup.
    if (bytes + 2 * RESERVED_BYTES > this.slotBytes) return null;
    this.wantedSlotBytes = slotBytesFor(bytes + Math.min(bytes, MAX_HEADROOM_BYTES));
    return this.#restart(save, checkpoint);
  }

  /**
   * Returns the writes that begin this log in a pair with unknown content. `state` must be the one that it was created
   * with.
   */
  takeOver(save: number, state: NodeState): SlotWrite[] {
    this.pairs[save % 2] = { ...this.pairs[save % 2]!, staleEnd: this.slotBytes - RESERVED_BYTES };
    return this.#restart(save, encodeText(`${encodeState(state, this.owner)}\n`));
  }

  #restart(save: number, checkpoint: Uint8Array): SlotWrite[] {
    const old = this.pairs[save % 2];
    const staleEnd = old === undefined ? 0 : Math.max(old.offset + MAX_HEADER_BYTES, old.staleEnd);
    const empty = { offset: 0, sum: 0, trailer: "", since: save, staleEnd };
    return this.#append(save, empty, encodeText(logPreamble(this.slotBytes)), checkpoint);
  }

  /** Writes lines and a new trailer over the old trailer, and blanks a part of an older log. */
  #append(save: number, pair: Pair, first: Uint8Array, second: Uint8Array): SlotWrite[] {
    const length = first.length + second.length;
    const offset = pair.offset + length;
    const end = offset + MAX_HEADER_BYTES;
    const staleEnd = Math.max(pair.staleEnd - BLANKS.length, end);
    const isLastPart = staleEnd === end;
    const bytes = this.#scratch.take(Math.max(end, isLastPart ? pair.staleEnd : 0) - pair.offset);
    bytes.set(first);
    bytes.set(second, first.length);
    const sum = zlib.crc32(bytes.subarray(0, length), pair.sum);
    const trailer = logTrailer(save, offset, sum);
    this.pairs[save % 2] = { offset, sum, trailer, since: pair.since, staleEnd };
    bytes.fill(SPACE, length);
    for (let at = 0; at < trailer.length; at++) bytes[length + at] = trailer.charCodeAt(at);
    const write = { offset: pair.offset, bytes };
    return isLastPart ? [write] : [write, { offset: staleEnd, bytes: BLANKS }];
  }

  #patchTo(state: NodeState): Uint8Array {
    const saved = this.#saved;
    const fields: Record<string, unknown> = this.#saved = { ...state };
    let changes = "";
    for (const key in fields) {
      const value = fields[key];
      if (value === undefined) continue;
      let patch: string | null;
      if (key === "snapshot" || key === "log") patch = diff(saved[key], value);
      else {
        // The other fields are compared as text, because a strategy may add its own and mutate them.
        const text = fields[key] = key === "acceptor" ? acceptorJson(state.acceptor) : JSON.stringify(value);
        patch = text === saved[key] || text === undefined ? null : `[${text}]`;
      }
      if (patch !== null) changes = withField(changes, key, patch);
    }
    for (const key in saved) {
      if (saved[key] !== undefined && fields[key] === undefined) changes = withField(changes, key, "null");
    }
    return encodeText(`{"patch":{${changes}}}\n`);
  }
}

function acceptorJson({ promisedId, acceptedId, acceptedValue }: NodeState["acceptor"]): string {
  const ids = JSON.stringify({ promisedId, acceptedId }).slice(0, -1);
  return `${ids},"acceptedValue":${acceptedValue === null ? "null" : entryJson(acceptedValue)}}`;
}

/** The log gets at least half the checkpoint's size, so checkpoints add only a constant factor to the bytes written. */
export function slotBytesFor(checkpointBytes: number, savesSpace = false): number {
  const bytes = (savesSpace ? 1 : 1.5) * checkpointBytes + 2 * RESERVED_BYTES;
  return Math.max(SMALLEST_LOG_SLOT_BYTES, 2 ** Math.ceil(Math.log2(bytes)));
}
