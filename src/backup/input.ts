// Reads a file or standard input once, in chunks, so that pipes work too.
import { Buffer } from "node:buffer";
import { constants, gunzipSync } from "node:zlib";
import { explained, FileDecoder } from "../system/config/text_file.ts";
import { ConfigurationError, ignoreErrors } from "../system/platform/errors.ts";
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

/** Enough for the code tables of a gzip stream and its first bytes. */
const SIGNATURE_BYTES = 1024;
export const SQLITE_SIGNATURE = "SQLite format 3\0";

/** Returns the rest of a sentence about the input that begins with these bytes, or `null` if it may be text. */
function binaryProblem(
  start: Uint8Array,
  ifCompressed = "Pipe it through gunzip, and name the file -",
): string | null {
  const isCompressed = start[0] === 0x1f && start[1] === 0x8b;
  const content = (isCompressed ? decompressed(start) : Buffer.from(start)).toString("latin1", 0, 20);
  // A tar archive begins with the name of its first file.
  if (content.startsWith("meta.json\0")) return snapshotOf("Consul", "consul kv export");
  // The magic number of a bbolt database follows the page header. The advice uses double quotes, because Windows' cmd
  // keeps single ones.
  if (content.startsWith("\xed\xda\x0c\xed", 16)) return snapshotOf("etcd", 'etcdctl get --prefix "" -w json');
  if (content.startsWith(SQLITE_SIGNATURE)) {
    const unpack = isCompressed ? "unpack it, and " : "";
    return `is an SQLite file. If it is an archive, ${unpack}pass the name of its file to paxos restore or verify.`;
  }
  if (content.startsWith("\0".repeat(16))) return "begins with zeros, so it is damaged. Keep it, and use another copy.";
  return isCompressed ? `is compressed. ${ifCompressed}.` : null;
}

function snapshotOf(store: string, command: string): string {
  return `looks like a snapshot of ${store}, which only ${store} can read. ` +
    `Restore it there if necessary, and then run: ${command} | paxos kv import -`;
}

function decompressed(start: Uint8Array): Buffer {
  const options = { finishFlush: constants.Z_SYNC_FLUSH };
  // gunzip will tell the user what is damaged.
  return ignoreErrors(() => gunzipSync(start.subarray(0, SIGNATURE_BYTES), options)) ?? Buffer.alloc(0);
}
