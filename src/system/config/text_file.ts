// Reads the files that people write: limited in size, in UTF-8 or UTF-16, with or without a byte-order mark.
import { ConfigurationError, isNamed, osReason } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";

export const MAX_FILE_BYTES = 4_000_000;

/**
 * Reads a text file. Throws a `ConfigurationError` that calls it `what`, such as "the backup", and ends with `advice`.
 */
export function readText(path: string, what: string, advice: string, maxBytes: number = MAX_FILE_BYTES): string {
  return explained(`${what} ${path}`, advice, () => decodeText(readBytes(path, maxBytes), path));
}

/** Runs a read, and turns an OS error into a `ConfigurationError` with this subject and advice. */
export function explained<T>(subject: string, advice: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof ConfigurationError || isNamed(error, "NotCapable")) throw error;
    throw new ConfigurationError(`Cannot read ${subject}: ${osReason(error)}. ${advice}.`, { cause: error });
  }
}

/**
 * Reads a file, or throws if it exceeds `maxBytes`. Pipes and devices have no size, so they are read up to the limit.
 */
export function readBytes(path: string, maxBytes: number = MAX_FILE_BYTES): Uint8Array {
  const file = platform.openSync(path);
  try {
    const { size } = file.statSync();
    // A buffer of the limit's size would cause a garbage collection every few polls of a small file.
    let buffer = new Uint8Array(Math.min(size, maxBytes) + 1);
    for (let length = 0; Math.max(size, length) <= maxBytes;) {
      // Pages that are never written take no memory.
      if (length === buffer.length) {
        const start = buffer;
        (buffer = new Uint8Array(maxBytes + 1)).set(start);
      }
      const count = file.readSync(buffer.subarray(length));
      if (count === null) return buffer.subarray(0, length);
      length += count;
    }
    throw new RangeError(`it exceeds the limit of ${maxBytes} bytes`);
  } finally {
    file.close();
  }
}

/** Decodes UTF-8 or UTF-16. Throws a `ConfigurationError` for any other encoding. */
export function decodeText(bytes: Uint8Array, source: string): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    const text = new TextDecoder(encoding).decode(bytes);
    throw new ConfigurationError(notUtf8Message(source, lineOf(text, text.indexOf("\ufffd"))), { cause: error });
  }
}

export function notUtf8Message(source: string, line: number): string {
  return `${source}:${line} has a character that is not UTF-8. Save the file as UTF-8.`;
}

/** All our formats begin with an ASCII character, so two bytes show the encoding even without a byte-order mark. */
export function encodingOf(bytes: Uint8Array): string {
  const isBigEndian = bytes[0] === 0 || (bytes[0] === 0xfe && bytes[1] === 0xff);
  const isLittleEndian = bytes[1] === 0 || (bytes[0] === 0xff && bytes[1] === 0xfe);
  return isBigEndian ? "utf-16be" : isLittleEndian ? "utf-16le" : "utf-8";
}

/** Returns the 1-based line number of a position. */
export function lineOf(text: string, position: number): number {
  return text.slice(0, position).split(/\r\n|\r|\n/).length;
}
