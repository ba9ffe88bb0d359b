import * as fs from "node:fs";
import { dirname } from "node:path";
import { type FileSystem, FROM_END, type OpenedFile, type OpenMode } from "./file_system.ts";
import { inFileThread } from "./node_file_thread.ts";
import { openLocked } from "./node_lock.ts";

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL } = fs.constants;

const WRITE_BYTES = 2 ** 21;
/** Carries bytes to the file thread, where copies would pile up until a garbage collection. `null` while in use. */
let spareBuffer: Uint8Array | null = null;

export const files: FileSystem = {
  mkdirSync,
  openSync: (path, mode) => new NodeFile(path, fs.openSync(path, flagsOf(mode), mode?.mode)),
  readFileSync: fs.readFileSync,
  removeSync: (path) => fs.lstatSync(path).isDirectory() ? fs.rmdirSync(path) : fs.unlinkSync(path),
  renameSync: fs.renameSync,
  statSync: fs.statSync,
  existsSync: fs.existsSync,
  chownSync: (path, uid, gid) => fs.chownSync(path, uid, gid ?? -1),
  readDirSync: (path) => fs.readdirSync(path, { withFileTypes: true }),
  readFile: (path) => inFileThread("readFile", path),
  open: async (path, mode) => new NodeFile(path, await inFileThread("open", path, flagsOf(mode), mode?.mode)),
  rename: (from, to) => inFileThread("rename", from, to),
  remove: (path) => inFileThread("unlink", path),
};

/** The option `recursive` of Node.js loops forever where a directory refuses new entries with ENOENT, as /proc does. */
function mkdirSync(path: string, options: { mode: number }): void {
  if (dirname(path) !== path && !fs.existsSync(dirname(path))) mkdirSync(dirname(path), options);
  try {
    fs.mkdirSync(path, options.mode);
  } catch (error) {
    if (!fs.statSync(path, { throwIfNoEntry: false })?.isDirectory()) throw error;
  }
}

function flagsOf({ read, write, create, createNew }: OpenMode = {}): number {
  const access = !write ? O_RDONLY : read ? O_RDWR : O_WRONLY;
  return access | (createNew ? O_CREAT | O_EXCL : create ? O_CREAT : 0);
}

/** An open file. Node.js cannot seek, so every call names its position. */
class NodeFile implements OpenedFile {
  /** `null` once it is closed, because the number may then belong to a file of the application. */
  #fd: number | null;
  #position = 0;

  constructor(private readonly path: string, fd: number) {
    this.#fd = fd;
  }

  readSync(buffer: Uint8Array): number | null {
    return this.#advance(fs.readSync(this.#fd!, buffer, 0, buffer.length, this.#position)) || null;
  }

  writeSync(bytes: Uint8Array): number {
    return this.#advance(fs.writeSync(this.#fd!, bytes, 0, bytes.length, this.#position));
  }

  async write(bytes: Uint8Array): Promise<number> {
    const shared = spareBuffer ?? new Uint8Array(new SharedArrayBuffer(WRITE_BYTES));
    spareBuffer = null;
    const part = bytes.subarray(0, WRITE_BYTES);
    shared.set(part);
    const count = await inFileThread<number>("write", this.#fd, shared, 0, part.length, this.#position);
    spareBuffer = shared;
    return this.#advance(count);
  }

  seekSync(offset: number | bigint, from: Deno.SeekMode): number {
    return this.#position = Number(offset) + (from === FROM_END ? fs.fstatSync(this.#fd!).size : 0);
  }

  syncSync(): void {
    fs.fsyncSync(this.#fd!);
  }

  syncDataSync(): void {
    fs.fdatasyncSync(this.#fd!);
  }

  sync(): Promise<void> {
    return inFileThread("fsync", this.#fd);
  }

  /** Some systems lock a file only while they open it. */
  tryLockSync(): boolean {
    this.close();
    return (this.#fd = openLocked(this.path)) !== null;
  }

  unlockSync(): void {
    this.close();
  }

  close(): void {
    const fd = this.#fd;
    this.#fd = null;
    if (fd !== null) fs.closeSync(fd);
  }

  #advance(count: number): number {
    this.#position += count;
    return count;
  }
}
