// An in-memory file system with directories and asynchronous calls, which can show what a power cut would leave at any
// moment.
import type { FileSystem, OpenedFile, OpenMode } from "../../../src/system/storage/atomic_file.ts";

/** Contents are never changed in place, so that disks can share them. */
interface Inode {
  readonly isDirectory: boolean;
  bytes: Uint8Array;
  synced: Uint8Array;
}

/** Changes of one directory that reach the disk together. `null` removes an entry. */
type Relink = readonly (readonly [path: string, inode: Inode | null])[];

const SECTOR_BYTES = 512;
const NOTHING = new Uint8Array();
const parentOf = (path: string) => path.slice(0, Math.max(path.lastIndexOf("/"), 0)) || ".";
const osError = (code: string, number: number, text: string) =>
  Object.assign(new Error(`${text} (os error ${number})`), { code });

export class CrashDisk implements FileSystem {
  /** Called before each call that changes something. It may throw, or look at the disk. */
  before: (verb: string, path: string) => void = () => {};
  /** Returns whether a sync of this path does nothing, to show that a test would notice. */
  ignoresSync: (path: string) => boolean = () => false;
  isFull = false;
  /** Like clients at the limit, takes every free descriptor whenever the event loop runs. */
  isCrowded = false;
  openFiles = 0;
  bytesRead = 0;
  bytesWritten = 0;
  #maxOpenFiles = Infinity;
  #entries = new Map<string, Inode>();
  #durable = new Map<string, Inode>();
  #unsynced: Relink[] = [];

  constructor(readonly random: () => number) {}

  get files(): string[] {
    return [...this.#entries].filter(([, { isDirectory }]) => !isDirectory).map(([path]) => path).sort();
  }

  /** Replaces the content of a file durably. */
  damage(path: string, change: (bytes: Uint8Array) => Uint8Array): void {
    const inode = this.#inode(path);
    inode.bytes = inode.synced = change(inode.bytes.slice());
  }

  /**
   * Returns the disk after a power cut. Each unsynced sector and directory entry survives with the probability `luck`.
   */
  afterPowerCut(luck: number): CrashDisk {
    const entries = new Map(this.#durable);
    for (const relink of this.#unsynced) if (this.random() < luck) apply(entries, relink);
    const disk = new CrashDisk(this.random);
    const isReachable = (path: string): boolean => path === "." || (entries.has(path) && isReachable(parentOf(path)));
    for (const [path, inode] of entries) {
      const bytes = this.#mix(inode, luck);
      if (isReachable(path)) disk.#entries.set(path, { isDirectory: inode.isDirectory, bytes, synced: bytes });
    }
    disk.#durable = new Map(disk.#entries);
    return disk;
  }

  /** Returns the disk after the process is killed: nothing is lost, and nothing has become durable. */
  afterKill(): CrashDisk {
    const copies = new Map<Inode, Inode>();
    const copy = (inode: Inode) => copies.get(inode) ?? copies.set(inode, { ...inode }).get(inode)!;
    const disk = new CrashDisk(this.random);
    for (const [path, inode] of this.#entries) disk.#entries.set(path, copy(inode));
    for (const [path, inode] of this.#durable) disk.#durable.set(path, copy(inode));
    disk.#unsynced = this.#unsynced.map((relink) => relink.map(([path, inode]) => [path, inode && copy(inode)]));
    return disk;
  }

  #mix({ bytes, synced }: Inode, luck: number): Uint8Array {
    if (bytes === synced || luck === 0) return synced;
    const mixed = new Uint8Array((this.random() < luck ? bytes : synced).length);
    mixed.set(synced.subarray(0, mixed.length));
    for (let at = 0; at < mixed.length; at += SECTOR_BYTES) {
      if (this.random() < luck) mixed.set(bytes.subarray(at, Math.min(at + SECTOR_BYTES, mixed.length)), at);
    }
    return mixed;
  }

  mkdirSync(path: string): void {
    if (path === "." || this.#entries.has(path)) return;
    this.mkdirSync(parentOf(path));
    this.#create(path, true);
  }

  statSync(path: string): void {
    if (path !== ".") this.#inode(path);
  }

  readDirSync(path: string): { name: string }[] {
    this.#inode(path);
    return [...this.#entries.keys()].filter((at) => parentOf(at) === path).map((at) => ({
      name: at.slice(path.length + 1),
    }));
  }

  readFileSync(path: string): Uint8Array {
    this.bytesRead += this.#inode(path).bytes.length;
    return this.#inode(path).bytes;
  }

  removeSync(path: string): void {
    if (this.#inode(path).isDirectory && this.readDirSync(path).length > 0) throw osError("ENOTEMPTY", 39, "Not empty");
    this.before("remove", path);
    this.#relink([[path, null]]);
  }

  renameSync(from: string, to: string): void {
    this.before("rename", from);
    this.#relink([[to, this.#inode(from)], [from, null]]);
  }

  openSync(path: string, mode: OpenMode = {}): Required<OpenedFile> {
    if (this.openFiles >= this.#maxOpenFiles) throw osError("EMFILE", 24, "Too many open files");
    if (mode.createNew && this.#entries.has(path)) throw osError("EEXIST", 17, "File exists");
    if ((mode.create || mode.createNew) && !this.#entries.has(path)) this.#create(path, false);
    const inode = path === "." ? null : this.#inode(path);
    this.openFiles++;
    let at = 0;
    const syncSync = () => {
      this.before("sync", path);
      if (this.ignoresSync(path)) return;
      if (inode !== null) inode.synced = inode.bytes;
      const isHere = ([first]: Relink) => parentOf(first![0]) === path;
      for (const relink of this.#unsynced.filter(isHere)) apply(this.#durable, relink);
      this.#unsynced = this.#unsynced.filter((relink) => !isHere(relink));
    };
    return {
      readSync: (buffer) => {
        const bytes = inode!.bytes.subarray(at, at += buffer.length);
        buffer.set(bytes);
        this.bytesRead += bytes.length;
        return bytes.length || null;
      },
      writeSync: (bytes) => {
        this.#needSpace(at > 0 && at === inode!.bytes.length ? "extend" : "write", path);
        inode!.bytes = written(inode!.bytes, at, bytes);
        at += bytes.length;
        this.bytesWritten += bytes.length;
        return bytes.length;
      },
      seekSync: (offset, whence) => at = Number(offset) + (whence === Deno.SeekMode.End ? inode!.bytes.length : 0),
      syncSync,
      syncDataSync: syncSync,
      sync: () => this.#later(syncSync),
      tryLockSync: () => true,
      unlockSync: () => {},
      close: () => void this.openFiles--,
    };
  }

  async open(path: string, mode?: OpenMode): Promise<Pick<Deno.FsFile, "write" | "sync" | "close">> {
    const file = await this.#later(() => this.openSync(path, mode));
    return { ...file, write: (bytes) => this.#later(() => file.writeSync(bytes)) };
  }

  rename(from: string, to: string): Promise<void> {
    return this.#later(() => this.renameSync(from, to));
  }

  remove(path: string): Promise<void> {
    return this.#later(() => this.removeSync(path));
  }

  /** Lets a random amount of other work run. */
  async pause(maxTurns: number): Promise<void> {
    for (let turns = this.random() * maxTurns; turns > 0; turns--) await null;
    if (this.isCrowded) this.#maxOpenFiles = this.openFiles;
  }

  async #later<T>(run: () => T): Promise<T> {
    await this.pause(4);
    return run();
  }

  #needSpace(verb: string, path: string): void {
    this.before(verb, path);
    if (this.isFull) throw osError("ENOSPC", 28, "No space left on device");
  }

  #create(path: string, isDirectory: boolean): void {
    this.statSync(parentOf(path));
    this.#needSpace("create", path);
    this.#relink([[path, { isDirectory, bytes: NOTHING, synced: NOTHING }]]);
  }

  #relink(relink: Relink): void {
    apply(this.#entries, relink);
    this.#unsynced.push(relink);
  }

  #inode(path: string): Inode {
    const inode = this.#entries.get(path);
    if (inode === undefined) throw new Deno.errors.NotFound(`No such file or directory (os error 2): open '${path}'`);
    return inode;
  }
}

function apply(entries: Map<string, Inode>, relink: Relink): void {
  for (const [path, inode] of relink) {
    if (inode === null) entries.delete(path);
    else entries.set(path, inode);
  }
}

/** How much of each buffer some content uses. Appending beyond that changes no content, so it needs no copy. */
const usedBytes = new WeakMap<ArrayBufferLike, number>();

function written(old: Uint8Array, at: number, bytes: Uint8Array): Uint8Array {
  const length = Math.max(old.length, at + bytes.length);
  const canAppend = at === usedBytes.get(old.buffer) && at === old.length && length <= old.buffer.byteLength;
  const buffer = canAppend ? old.buffer : new ArrayBuffer(length > old.length ? 4 * length : length);
  const content = new Uint8Array(buffer, 0, length);
  if (!canAppend) content.set(old);
  content.set(bytes, at);
  usedBytes.set(buffer, length);
  return content;
}
