// An in-memory disk that records calls, injects failures, and enumerates the states that a power failure can leave.
import type { FileSystem, OpenedFile, OpenMode } from "../../../src/system/storage/atomic_file.ts";

interface Inode {
  /** The content in the page cache. */
  bytes: Uint8Array;
  /** The content at the last sync and after each later write. Any sector on disk may come from any of these. */
  versions: Uint8Array[];
}

const SECTOR_BYTES = 512;
/** Up to this many changed sectors, all combinations are generated. Beyond it, only torn writes are. */
const MAX_MIXED_SECTORS = 8;

/** Offset of the bit flip within a corrupted part. */
const DAMAGED_BYTE = 20;
/** The size of a block, with its header. */
const BLOCK_BYTES = 4096;
/** Writes are torn at every byte of a block's header. */
const HEADER_BYTES = 60;
/** Outside the headers, writes are torn at multiples of this many bytes. */
const TEAR_STEP = 200;

/** A file system of one directory. */
export class FakeDisk implements FileSystem {
  /** The calls so far as `verb path`, excluding reads, seeks and closes. */
  readonly calls: string[] = [];
  /** Index of the call that fails. */
  failAt: number = Infinity;
  /** An error code fails one call; `power` also fails every later call. */
  failure: "power" | "ENOSPC" | "EIO" = "EIO";
  /** Limits each `writeSync`, to simulate short writes. */
  readonly bytesPerWrite: number;
  /** If false, fsync of a file is a no-op. */
  readonly filesSync: boolean;
  /** If false, fdatasync is a no-op. */
  readonly dataSync: boolean;
  #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  #hasPower = true;

  constructor(options: { bytesPerWrite?: number; filesSync?: boolean; dataSync?: boolean } = {}) {
    this.bytesPerWrite = options.bytesPerWrite ?? Infinity;
    this.filesSync = options.filesSync ?? true;
    this.dataSync = options.dataSync ?? true;
  }

  /** Creates a file that is already durable. */
  put(path: string, bytes: Uint8Array): void {
    const inode = { bytes, versions: [bytes] };
    this.#names.set(path, inode);
    this.#durableNames.set(path, inode);
  }

  /** Returns a file's content, including unsynced writes; `null` if it does not exist. */
  bytes(path: string): Uint8Array | null {
    return this.#names.get(path)?.bytes ?? null;
  }

  text(path: string): string | null {
    const bytes = this.bytes(path);
    return bytes === null ? null : new TextDecoder().decode(bytes);
  }

  /** Returns the disk with all unsynced data lost. `keepsNames` says whether unsynced directory entries survive. */
  afterPowerFailure(keepsNames: boolean): FakeDisk {
    const disk = new FakeDisk();
    for (const [path, { versions }] of keepsNames ? this.#names : this.#durableNames) disk.put(path, versions[0]!);
    return disk;
  }

  /**
   * Yields a disk for each way in which a file's unsynced sectors can be written, lost or torn. With `parts`, also
   * yields each result with a bit flipped in each of that many equal parts.
   */
  *afterPowerFailures(keepsNames: boolean, path: string, parts = 0): Generator<FakeDisk> {
    const inode = (keepsNames ? this.#names : this.#durableNames).get(path);
    for (const bytes of inode === undefined ? [null] : crashStates(inode.versions)) {
      const disk = this.afterPowerFailure(keepsNames);
      if (bytes !== null) disk.put(path, bytes);
      yield disk;
      for (let part = 0; bytes !== null && part < parts; part++) {
        const at = part * bytes.length / parts + DAMAGED_BYTE;
        bytes[at]! ^= 1;
        yield disk;
        bytes[at]! ^= 1;
      }
    }
  }

  /** Returns the disk after a process kill, which preserves unsynced writes. */
  afterKill(): FakeDisk {
    const disk = new FakeDisk({ filesSync: this.filesSync, dataSync: this.dataSync });
    disk.#names = new Map(this.#names);
    disk.#durableNames = new Map(this.#durableNames);
    return disk;
  }

  mkdirSync(): void {}

  statSync(path: string): void {
    if (path !== "state") this.#inode(path);
  }

  readFileSync(path: string): Uint8Array {
    return this.#inode(path).bytes;
  }

  removeSync(path: string): void {
    this.#inode(path);
    this.#call(`remove ${path}`);
    this.#names.delete(path);
  }

  renameSync(from: string, to: string): void {
    this.#call(`rename ${from} to ${to}`);
    this.#names.set(to, this.#inode(from));
    this.#names.delete(from);
  }

  openSync(path: string, mode?: OpenMode): OpenedFile {
    if (mode === undefined) return this.#opened(path, () => this.#durableNames = new Map(this.#names));
    if (mode.read) return this.#opened(path, () => {}, this.#inode(path));
    this.#call(`open ${path}`);
    if (mode.createNew && this.#names.has(path)) throw new Deno.errors.AlreadyExists("File exists (os error 17): open");
    const inode = this.#names.get(path) ?? { bytes: new Uint8Array(), versions: [new Uint8Array()] };
    this.#names.set(path, inode);
    return this.#opened(path, (works) => {
      if (works) inode.versions = [inode.bytes];
    }, inode);
  }

  #opened(path: string, sync: (works: boolean) => void, inode?: Inode): OpenedFile {
    let at = 0;
    return {
      readSync: (buffer) => {
        const bytes = inode!.bytes.subarray(at, at += buffer.length);
        buffer.set(bytes);
        return bytes.length || null;
      },
      writeSync: (bytes) => {
        this.#call(`write ${path}`);
        if (inode === undefined) throw new Error(`${path} is a directory`);
        const taken = bytes.subarray(0, this.bytesPerWrite);
        const after = new Uint8Array(Math.max(inode.bytes.length, at + taken.length));
        after.set(inode.bytes);
        after.set(taken, at);
        at += taken.length;
        inode.bytes = after;
        inode.versions.push(after);
        return taken.length;
      },
      seekSync: (offset, whence) => at = Number(offset) + (whence === Deno.SeekMode.End ? inode!.bytes.length : 0),
      syncSync: () => {
        this.#call(`sync ${path}`);
        sync(this.filesSync);
      },
      syncDataSync: () => {
        this.#call(`sync-data ${path}`);
        sync(this.dataSync);
      },
      tryLockSync: () => true,
      unlockSync: () => {},
      close: () => {},
    };
  }

  #call(what: string): void {
    if (this.calls.push(what) - 1 === this.failAt && this.failure !== "power") {
      throw Object.assign(new Error(`planted (os error 1): ${what}`), { code: this.failure });
    }
    if (this.calls.length - 1 >= this.failAt && this.failure === "power") this.#hasPower = false;
    if (!this.#hasPower) throw new Error("the power is off");
  }

  #inode(path: string): Inode {
    const inode = this.#names.get(path);
    if (inode === undefined) throw new Deno.errors.NotFound(`No such file or directory (os error 2): open '${path}'`);
    return inode;
  }
}

/** Yields the possible on-disk contents after several unsynced writes. Writes that change the size are atomic. */
function* crashStates(versions: readonly Uint8Array[]): Generator<Uint8Array> {
  const oldest = versions[0]!;
  if (versions.some(({ length }) => length !== oldest.length)) return yield* versions;
  yield oldest;
  const newest = versions.at(-1)!;
  for (const [index, after] of versions.entries()) {
    const before = versions[index - 1] ?? newest;
    yield* sectorCombinations(before, after);
    yield* tornWrites(before, after);
  }
}

/** Yields every combination of old and new content for the changed sectors. */
function* sectorCombinations(before: Uint8Array, after: Uint8Array): Generator<Uint8Array> {
  const starts = Array.from({ length: before.length / SECTOR_BYTES }, (_, sector) => sector * SECTOR_BYTES);
  const sector = (bytes: Uint8Array, start: number) => bytes.subarray(start, start + SECTOR_BYTES);
  const changed = starts.filter((start) => sector(before, start).some((byte, at) => byte !== after[start + at]));
  if (changed.length > MAX_MIXED_SECTORS) return;
  for (let choice = 0; choice < 2 ** changed.length; choice++) {
    const bytes = before.slice();
    for (const [bit, start] of changed.entries()) if (choice & (1 << bit)) bytes.set(sector(after, start), start);
    yield bytes;
  }
}

/** Yields torn writes, in which only a prefix or a suffix reached the disk. */
function* tornWrites(before: Uint8Array, after: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at <= before.length; at++) {
    // Tearing after an unchanged byte would repeat the previous result.
    if (at > 0 && at < before.length && before[at - 1] === after[at - 1]) continue;
    if (at % BLOCK_BYTES > HEADER_BYTES && at % TEAR_STEP > 0) continue;
    for (const [head, tail] of [[before, after], [after, before]] as const) {
      const bytes = tail.slice();
      bytes.set(head.subarray(0, at));
      yield bytes;
    }
  }
}
