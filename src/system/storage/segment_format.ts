// The content of a segment file: two equal halves, each a line with a length and a checksum, the segment as JSON, and
// padding. This module does no I/O.
import { Buffer } from "node:buffer";
import * as zlib from "node:zlib";
import type { Segment } from "../../node/log/segment.ts";
import { Scratch } from "../platform/bytes.ts";

const HEADER = /^\{"bytes":(\d{1,9}),"checksum":"([0-9a-f]{8})"\}\n/;
const MAX_HEADER_BYTES = 48;
/** The copies share no disk block, so one bad block cannot damage both. */
const BLOCK_BYTES = 4096;
const SPACE = 0x20;
const NEWLINE = 0x0a;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Returns the content of a segment file, in `scratch`. */
export function encodeSegment(segment: Segment, scratch: Scratch = new Scratch()): Uint8Array {
  const text = JSON.stringify(segment);
  // ASCII needs no buffer of its own, which would bring the next major garbage collection forward.
  const body = scratch.take(2 * (MAX_HEADER_BYTES + text.length + BLOCK_BYTES)).subarray(-text.length);
  return fileOf(encoder.encodeInto(text, body).read === text.length ? body : encoder.encode(text), scratch);
}

/** Returns the first intact copy in a file or in its first half; `null` if there is none. */
export function decodeSegment(file: Uint8Array): Segment | null {
  const body = intactBody(file);
  if (body === null) return null;
  try {
    const segment: Segment = JSON.parse(decoder.decode(body));
    const { changes, weights, page: { next, rows, leases }, sweeps } = segment;
    const isWhole = [changes, weights, rows, leases].every(Array.isArray) && typeof next === "string";
    return isWhole && Number.isInteger(sweeps) ? segment : null;
  } catch {
    return null;
  }
}

/** Returns what a file should contain, without parsing it: the same array if it is intact, and `null` if no copy is. */
export function repairedSegment(file: Uint8Array): Uint8Array | null {
  const body = intactBody(file);
  if (body === null) return null;
  const repaired = fileOf(body, new Scratch());
  return Buffer.compare(repaired, file) === 0 ? file : repaired;
}

/** `body` may lie in the second half of `scratch`. */
function fileOf(body: Uint8Array, scratch: Scratch): Uint8Array {
  const header = Buffer.from(`{"bytes":${body.length},"checksum":"${checksumOf(body)}"}\n`);
  const half = Math.ceil((header.length + body.length + 1) / BLOCK_BYTES) * BLOCK_BYTES;
  const file = scratch.take(2 * half);
  file.set(header);
  file.set(body, header.length);
  file.fill(SPACE, header.length + body.length, half)[half - 1] = NEWLINE;
  return file.copyWithin(half, 0, half);
}

/**
 * The second copy is searched for, because a file that has lost its last padding or has grown no longer has it in the
 * middle.
 */
function intactBody(file: Uint8Array): Uint8Array | null {
  for (let start = 0; start < file.length; start += BLOCK_BYTES) {
    const match = HEADER.exec(String.fromCharCode(...file.subarray(start, start + MAX_HEADER_BYTES)));
    if (match === null) continue;
    const body = file.subarray(start + match[0].length, start + match[0].length + Number(match[1]));
    if (body.length > 0 && checksumOf(body) === match[2]) return body;
  }
  return null;
}

/** Returns the CRC-32 as eight hexadecimal digits. */
export function checksumOf(body: Uint8Array): string {
  return zlib.crc32(body).toString(16).padStart(8, "0");
}
