// Recognizes the binary files that people try to import, in order to say what to do instead.
import { Buffer } from "node:buffer";
import { constants, gunzipSync } from "node:zlib";
import { ignoreErrors } from "../../system/platform/errors.ts";

/** Enough for the code tables of a gzip stream and its first bytes. */
export const SIGNATURE_BYTES = 1024;
export const SQLITE_SIGNATURE = "SQLite format 3\0";

/** Returns the rest of a sentence about the input that begins with these bytes, or `null` if it may be text. */
export function binaryProblem(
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
