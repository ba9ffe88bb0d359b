// Reads a file or standard input once, in chunks, so that pipes work too.
import { Buffer } from "node:buffer";
import { binaryProblem, SIGNATURE_BYTES } from "./import/binary_formats.ts";
import { explained, FileDecoder } from "../system/config/text_file.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import { platform } from "../system/platform/platform.ts";
import type { OnProgress } from "./item.ts";

const CHUNK_BYTES = 65_536;

export interface Input {
  /** The path, or another name for messages. */
  readonly source: string;
  /** The size in bytes; `null` for a pipe. */
  readonly size: number | null;
  readonly chunks: Iterable<Uint8Array>;
  /** Replaces the advice that suits the command line. */
  readonly ifCompressed?: string;
}

export function fileInput(path: string, what: string, advice: string): Input {
  const attempt = <T>(run: () => T) => explained(`${what} ${path}`, advice, run);
  function* chunks(): Generator<Uint8Array, void> {
    const file = attempt(() => platform.openSync(path));
    try {
      yield* chunksOf((buffer) => attempt(() => file.readSync(buffer)));
    } finally {
      file.close();
    }
  }
  const { isFile, size } = attempt(() => platform.statSync(path));
  return { source: path, size: isFile ? size : null, chunks: chunks() };
}

export function* chunksOf(read: (buffer: Uint8Array) => number | null): Generator<Uint8Array, undefined> {
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (let count = read(buffer); count !== null; count = read(buffer)) yield buffer.slice(0, count);
}

/** Yields the input's text. Throws a `ConfigurationError` if `FileDecoder` cannot read it. */
export function* decodeChunks(
  { source, chunks, size, ifCompressed }: Input,
  onProgress?: OnProgress,
): Generator<string, void> {
  let done = 0;
  let decoder: FileDecoder | undefined;
  let start: Uint8Array = new Uint8Array();
  const decode = (bytes: Uint8Array, stream: boolean): string => {
    if (decoder === undefined) {
      const problem = binaryProblem(bytes, ifCompressed);
      if (problem !== null) throw new ConfigurationError(`${source} ${problem}`);
      decoder = new FileDecoder(bytes, source);
    }
    return decoder.decode(bytes, { stream });
  };
  for (const chunk of chunks) {
    onProgress?.("reading bytes", done += chunk.length, size);
    if (decoder !== undefined) yield decode(chunk, true);
    else if ((start = Buffer.concat([start, chunk])).length >= SIGNATURE_BYTES) yield decode(start, true);
  }
  yield decode(decoder === undefined ? start : new Uint8Array(), false);
}
