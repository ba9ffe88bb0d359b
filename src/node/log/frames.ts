// The unit of every stored file: a header line with a length and a checksum, and a line of JSON that is padded to whole
// blocks. Frames share no block, so one bad block cannot damage two copies, and no write touches an earlier frame.

export const BLOCK_BYTES = 4096;
export const NEWLINE = 0x0a;
const SPACE = 0x20;
const MAX_HEADER_BYTES = 80;
/** The segments of format 5 have no `save`, and their checksums cover only the JSON. */
const HEADER = /^(\{"save":(\d{1,16}),|\{)("bytes":(\d{1,9}),)"checksum":"([0-9a-f]{8})"\}\n/;

/** What the host provides for handling bytes. */
export interface Codec {
  /** Returns the length of a text in UTF-8. */
  byteLength(text: string): number;
  encodeInto(text: string, bytes: Uint8Array): void;
  decode(bytes: Uint8Array): string;
  /** Continues a CRC-32. */
  checksum(data: Uint8Array | string, previous: number): number;
}

/** Returns the bytes of a file at an offset, or fewer at its end. They are valid until the next call. */
export type ReadBytes = (offset: number, length: number) => Uint8Array;

export interface Header {
  /** The number of a journal's record. Other frames have 0. */
  readonly save: number;
  /** The offset and the length of the JSON. */
  readonly start: number;
  readonly length: number;
  /** The size of the frame with its padding. */
  readonly frameBytes: number;
  /** The part of the header that the checksum covers. */
  readonly covered: string;
  readonly checksum: number;
}

interface FrameOptions {
  readonly save?: number;
  readonly copies: number;
  /** Returns the size of a frame that needs this many bytes. */
  readonly round?: (bytes: number) => number;
  /** Returns a buffer with any content. */
  readonly allocate?: (length: number) => Uint8Array;
}

export function wholeBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

/** Returns the copies of a frame, one after the other. */
export function encodeFrame(text: string, codec: Codec, options: FrameOptions): Uint8Array {
  const { save = 0, copies, round = wholeBlocks, allocate = (length) => new Uint8Array(length) } = options;
  const length = codec.byteLength(text);
  const covered = `{"save":${save},"bytes":${length},`;
  const headerWith = (sum: number) => `${covered}"checksum":"${sum.toString(16).padStart(8, "0")}"}\n`;
  const start = headerWith(0).length;
  const frameBytes = round(start + length + 1);
  const bytes = allocate(copies * frameBytes);
  const body = bytes.subarray(start, start + length);
  codec.encodeInto(text, body);
  codec.encodeInto(headerWith(codec.checksum(body, codec.checksum(covered, 0))), bytes);
  bytes.fill(SPACE, start + length, frameBytes)[frameBytes - 1] = NEWLINE;
  for (let copy = 1; copy < copies; copy++) bytes.copyWithin(copy * frameBytes, 0, frameBytes);
  return bytes;
}

/** Returns the header at an offset, which may still be damaged; `null` if there is none. */
export function headerAt(read: ReadBytes, offset: number, codec: Codec): Header | null {
  const match = HEADER.exec(codec.decode(read(offset, MAX_HEADER_BYTES)));
  if (match === null) return null;
  const [line, saveField, save, bytesField, bytes, checksum] = match;
  const length = Number(bytes);
  return {
    save: Number(save ?? 0),
    start: offset + line.length,
    length,
    frameBytes: wholeBlocks(line.length + length + 1),
    covered: save === undefined ? "" : `${saveField}${bytesField}`,
    checksum: parseInt(checksum!, 16),
  };
}

/** Returns the JSON that follows a header; `null` if its checksum is wrong. */
export function checkedBody(read: ReadBytes, header: Header, codec: Codec): Uint8Array | null {
  const { start, length, covered, checksum } = header;
  // The length may be damaged, and must not allocate more than the file has.
  if (length === 0 || read(start + length - 1, 1).length === 0) return null;
  const body = read(start, length);
  return codec.checksum(body, codec.checksum(covered, 0)) === checksum ? body : null;
}

/** Yields the header of each block that has one, from an offset to the end of the file. */
export function* headersFrom(read: ReadBytes, offset: number, codec: Codec): Generator<Header, void> {
  for (; read(offset, 1).length > 0; offset += BLOCK_BYTES) {
    const header = headerAt(read, offset, codec);
    if (header !== null) yield header;
  }
}

/** Returns the JSON of the first intact copy in a file with one frame; `null` if there is none. */
export function firstIntactCopy(read: ReadBytes, codec: Codec): string | null {
  for (const header of headersFrom(read, 0, codec)) {
    const body = checkedBody(read, header, codec);
    if (body !== null) return codec.decode(body);
  }
  return null;
}

export function readerOf(file: Uint8Array): ReadBytes {
  return (offset, length) => file.subarray(offset, offset + length);
}

/** Returns whether a file consists of nothing but intact frames. */
export function isWhollyIntact(file: Uint8Array, codec: Codec): boolean {
  const read = readerOf(file);
  let offset = 0;
  do {
    const header = headerAt(read, offset, codec);
    if (header === null || checkedBody(read, header, codec) === null) return false;
    offset += header.frameBytes;
  } while (offset < file.length);
  return true;
}
