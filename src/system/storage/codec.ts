import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { Codec, ReadBytes } from "../../node/log/frames.ts";
import { Scratch } from "../platform/bytes.ts";
import { type OpenedFile, readBlocks } from "./atomic_file.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/** A frame is read with several small calls, which one call of this size serves. */
const READ_AHEAD_BYTES = 65_536;

export const CODEC: Codec = {
  byteLength: (text) => Buffer.byteLength(text),
  encodeInto: (text, bytes) => encoder.encodeInto(text, bytes),
  decode: (bytes) => decoder.decode(bytes),
  checksum: crc32,
};

/** Reads an open file through a buffer, which does not follow later writes. */
export function bufferedReader(file: OpenedFile, scratch: Scratch = new Scratch()): ReadBytes {
  let start = 0;
  let buffer: Uint8Array = new Uint8Array();
  return (offset, length) => {
    if (offset < start || offset + length > start + buffer.length) {
      buffer = readBlocks(file, start = offset, scratch.take(Math.max(length, READ_AHEAD_BYTES)));
    }
    return buffer.subarray(offset - start, offset - start + length);
  };
}
