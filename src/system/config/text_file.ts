// Reads the files that users give us: limited in size, in UTF-8, or in UTF-16 with a byte-order mark.
import { ConfigurationError, isNamed, osReason } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";

export const MAX_FILE_BYTES = 4_000_000;
const BYTE_ORDER_MARKS = new Map([[0xfffe, "utf-16le"], [0xfeff, "utf-16be"]]);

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

/** Decodes a whole file, as `FileDecoder` does. */
export function decodeText(bytes: Uint8Array, source: string): string {
  return new FileDecoder(bytes, source).decode(bytes, { stream: false });
}

/** Decodes UTF-8, or the UTF-16 that a byte-order mark announces. Throws a `ConfigurationError` at anything else. */
export class FileDecoder {
  readonly #decoder: TextDecoder;
  /** The line on which the next chunk begins. */
  #line = 1;

  /** `start` has at least the first four bytes, unless the file is shorter. */
  constructor(start: Uint8Array, private readonly source: string) {
    const encoding = BYTE_ORDER_MARKS.get(start[0]! << 8 | start[1]!) ?? "utf-8";
    this.#decoder = new TextDecoder(encoding, { fatal: true });
    // ASCII in UTF-16 or UTF-32 is also valid UTF-8, so the decoder alone would accept it with zeros in between.
    if (new TextDecoder(encoding).decode(start.subarray(0, 4)).includes("\0")) {
      throw new ConfigurationError(
        `${source} has an encoding that is neither UTF-8 nor UTF-16 with a byte-order mark. Save the file as UTF-8.`,
      );
    }
  }

  /** `stream` is true if more chunks follow. */
  decode(chunk: Uint8Array, options: { readonly stream: boolean }): string {
    try {
      const text = this.#decoder.decode(chunk, options);
      this.#line += countLineBreaks(text);
      return text;
    } catch (error) {
      const { encoding } = this.#decoder;
      // Invalid bytes at the start may be the rest of a character from the previous chunk.
      const text = new TextDecoder(encoding).decode(chunk).replace(this.#line > 1 ? /^\ufffd+/ : "", "");
      const line = this.#line + countLineBreaks(text.slice(0, text.indexOf("\ufffd") + 1));
      throw new ConfigurationError(
        `${this.source}:${line} has a character that is not ${encoding.toUpperCase()}. ` +
          "The file has another encoding, or is damaged. Save it as UTF-8.",
        { cause: error },
      );
    }
  }
}

/** A `\r` at the end does not count, because the next chunk may begin with its `\n`. */
function countLineBreaks(text: string): number {
  return text.match(/\n|\r(?=[^\n])/g)?.length ?? 0;
}
