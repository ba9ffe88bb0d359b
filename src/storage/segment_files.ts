// The segment files of the change log. Each holds one segment twice, as JSON after a line with its length and checksum.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { Segment, SegmentFiles } from "../node/log/segment.ts";
import { StateDamage } from "../node/node_state.ts";
import { join } from "../platform/paths.ts";
import { absentAsNull, type Machine, makeDirectory, step, writeAtomically, writeInBackground } from "./atomic_file.ts";
import { REAL_HOST } from "./state_store.ts";

const HEADER = /^\{"bytes":(\d{1,9}),"checksum":"([0-9a-f]{8})"\}\n/;
const MAX_HEADER_BYTES = 48;

/** Returns the directory of the segments that a state file names by this ID. */
export function segmentDirectory(statePath: string, id: string): string {
  return `${statePath.replace(/\.json(\.[^/\\]*)?$/, "")}.${encodeURIComponent(id)}.log`;
}

/** Returns the content of a segment file. */
export function encodeSegment(segment: Segment): Uint8Array {
  const body = Buffer.from(JSON.stringify(segment));
  const header = Buffer.from(`{"bytes":${body.length},"checksum":"${checksumOf(body)}"}\n`);
  return Buffer.concat([header, body, NEWLINE, header, body, NEWLINE]);
}

const NEWLINE = Buffer.from("\n");

function checksumOf(body: Uint8Array): string {
  return crc32(body).toString(16).padStart(8, "0");
}

/** Returns the first intact copy of a segment, and whether the file has no other; `null` if there is none. */
export function decodeSegment(file: Uint8Array): { segment: Segment; isDegraded: boolean } | null {
  const bytes = Buffer.from(file.buffer, file.byteOffset, file.length);
  const half = bytes.length >> 1;
  for (const start of [0, half]) {
    const match = HEADER.exec(bytes.toString("latin1", start, start + MAX_HEADER_BYTES));
    if (match === null) continue;
    const body = bytes.subarray(start + match[0].length, start + match[0].length + Number(match[1]));
    if (checksumOf(body) !== match[2]) continue;
    const isDegraded = half !== match[0].length + body.length + 1 ||
      !bytes.subarray(0, half).equals(bytes.subarray(half));
    return { segment: JSON.parse(body.toString()), isDegraded };
  }
  return null;
}

/** The segments of one node, next to its state file. The caller must hold the node's lock, unless it only reads. */
export class SegmentStore implements SegmentFiles {
  #madeDirectory: string | null = null;

  /** With `repairs`, reading a segment rewrites its damaged copy. */
  constructor(readonly statePath: string, readonly machine: Machine = REAL_HOST, private readonly repairs = false) {}

  pathOf(directory: string, name: string): string {
    return join(segmentDirectory(this.statePath, directory), `${name}.json`);
  }

  read(directory: string, name: string): Segment {
    const { machine } = this;
    const path = this.pathOf(directory, name);
    const bytes = step("read", path, () => absentAsNull(() => machine.files.readFileSync(path)));
    if (bytes === null) throw new StateDamage("damaged", `its segment ${path} is missing`);
    const found = decodeSegment(bytes);
    if (found === null) throw new StateDamage("damaged", `no copy in its segment ${path} has the right checksum`);
    if (found.isDegraded && this.repairs) {
      step("remove", `${path}.tmp`, () => absentAsNull(() => machine.files.removeSync(`${path}.tmp`)));
      writeAtomically(machine, path, encodeSegment(found.segment));
    }
    return found.segment;
  }

  write(directory: string, name: string, segment: Segment, done: (error: Error | null) => void): void {
    const bytes = encodeSegment(segment);
    const write = async () => {
      if (this.#madeDirectory !== directory) makeDirectory(this.machine, segmentDirectory(this.statePath, directory));
      this.#madeDirectory = directory;
      await writeInBackground(this.machine, this.pathOf(directory, name), bytes);
    };
    this.#track(write().then(() => done(null), done));
  }

  remove(directory: string, name: string): void {
    const { files } = this.machine;
    const path = this.pathOf(directory, name);
    // The next start deletes what remains.
    this.#track((async () => await (files.remove ?? files.removeSync)(path))().catch(() => {}));
  }

  keepOnly(directory: string, names: readonly string[]): void {
    const { files } = this.machine;
    const path = segmentDirectory(this.statePath, directory);
    const kept = new Set(names.map((name) => `${name}.json`));
    const found = step("read", path, () => absentAsNull(() => [...files.readDirSync?.(path) ?? []])) ?? [];
    for (const { name } of found) {
      if (kept.has(name) || !/^\d+-\d+\.json(\.tmp)?$/.test(name)) continue;
      step("remove", join(path, name), () => files.removeSync(join(path, name)));
    }
  }

  readonly #pending = new Set<Promise<unknown>>();

  #track(work: Promise<unknown>): void {
    const tracked = work.finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }

  /** Resolves once no write or deletion is under way. The lock must be held until then. */
  async idle(): Promise<void> {
    while (this.#pending.size > 0) await Promise.allSettled(this.#pending);
  }
}
