// Writes, checks and deletes the files of a node's log.
import { isJournal, type JournalId, journalName, type Position, type Segment } from "../../node/log/files.ts";
import { BLOCK_BYTES, isWhollyIntact } from "../../node/log/frames.ts";
import type { NodeState, Owner } from "../../node/node_state.ts";
import { Scratch } from "../platform/bytes.ts";
import { ignoreErrors, isOutOfDescriptors } from "../platform/errors.ts";
import { dirname, join } from "../platform/paths.ts";
import {
  cleanUp,
  exists,
  inheritOwner,
  type OpenedFile,
  removeIfExists,
  step,
  syncDirectory,
  temporaryPath,
  writeAtomically,
  writeInBackground,
} from "./atomic_file.ts";
import { CODEC } from "./codec.ts";
import { isDiskFull, releaseReserve } from "./disk_space.ts";
import { emptyJournal, JournalFile } from "./journal_file.ts";
import { encodeSegment, LogDirectories, logDirectory, MissingDirectory } from "./log_directory.ts";
import { damageError, type StateStore } from "./state_store.ts";
import type { LogFiles } from "../../node/log/log_files.ts";

/** Each call of `check` looks for this many segments. */
const FILES_PER_CHECK = 32;
/** One segment is read in this many calls of `check`. */
const CHECKS_PER_SCRUB = 4;

/** The files of a node that holds its lock. Keep that until `close` has resolved. */
export class LogStore extends LogDirectories implements LogFiles {
  /** Called when the reserve file was deleted because the disk is full. */
  reserveReleased: () => void = () => {};
  /** Called with a file that is damaged or missing, and that the next checkpoint must replace. */
  foundDamage: (path: string) => void = () => {};
  /** Called when a segment is durable, with the function that continues. */
  resume: (run: () => void) => void = (run) => run();
  /** Called when a file was created or deleted while `savesSpace` is set. */
  spaceChanged: () => void = () => {};
  /** Set while the disk is nearly full. A deletion then blocks, so that the next write has its space. */
  savesSpace = false;
  #journal: JournalFile | null = null;
  /** The paths of the segments that must exist. */
  readonly #paths = new Set<string>();
  readonly #toFind = roundRobin(this.#paths);
  readonly #toScrub = roundRobin(this.#paths);
  #checks = 0;
  /** What the scrubs have found since the last check. */
  #damagedPath: string | null = null;
  #writes: Promise<unknown> = Promise.resolve();
  /** Deletions and scrubs, one at a time. */
  #maintenance: Promise<unknown> = Promise.resolve();
  #madeDirectory: string | null = null;
  /** A descriptor to give up when clients hold all others. */
  #reserve: OpenedFile | null = null;
  /** Only one segment is written at a time. */
  readonly #scratch = new Scratch();

  constructor(private readonly store: StateStore, private readonly owner: Owner) {
    super(store.path, store.machine);
  }

  write(directory: string, name: string, segment: Segment, copies: number, done: (error: Error | null) => void): void {
    const path = this.pathOf(directory, name);
    const finish = (error: Error | null): void => {
      if (error === null) this.#paths.add(path);
      if (this.savesSpace) this.spaceChanged();
      this.resume(() => done(error));
    };
    const written = this.#create(path, () => encodeSegment(segment, copies, this.#scratch)).then(
      () => finish(null),
      finish,
    );
    this.#writes = this.#writes.then(() => written);
  }

  createJournal(directory: string, journal: JournalId): void {
    this.#createNow(this.pathOf(directory, journalName(journal)), emptyJournal(), BLOCK_BYTES);
  }

  openJournal(directory: string, journal: JournalId, end: Position): void {
    // Closing first frees the descriptor, even if clients hold all others.
    this.#journal?.close();
    this.#journal = null;
    this.#journal = new JournalFile(this.machine, this.pathOf(directory, journalName(journal)), journal.copies, end);
    if (end.isDegraded) this.foundDamage(this.#journal.path);
  }

  append(text: string, done: (bytes: number | null) => void): void {
    const journal = this.#journal!;
    const bytes = this.#withDiskReserve(() => journal.append(text));
    if (bytes === null) this.#reportDamage(journal.path);
    done(bytes);
  }

  replaceStateFile(state: NodeState, done: () => void): void {
    this.#withReserves(() => this.store.saveState(state, this.owner));
    done();
  }

  remove(directory: string, name: string): void {
    const path = this.pathOf(directory, name);
    const { files } = this.machine;
    this.#paths.delete(path);
    // The next start deletes what remains.
    if (files.remove !== undefined && !this.savesSpace) {
      this.#maintenance = this.#maintenance.then(() => files.remove!(path)).catch(() => {});
    } else {
      cleanUp(() => files.removeSync(path));
      this.spaceChanged();
    }
  }

  keepOnly(directory: string, names: readonly string[]): void {
    const path = logDirectory(this.statePath, directory);
    const kept = new Set(names.map((name) => `${name}.json`));
    for (const name of names) if (!isJournal(name)) this.#paths.add(this.pathOf(directory, name));
    for (const name of this.fileNames(directory)) if (!kept.has(name)) removeIfExists(this.machine, join(path, name));
    // It may not exist, or hold somebody else's files.
    if (names.length === 0) cleanUp(() => this.machine.files.removeSync(path));
  }

  /** Checks a bounded part of the files. Call it regularly. Throws a `StateError` if their directory is gone. */
  check(): void {
    const path = this.#findDamage();
    if (path !== null) this.#reportDamage(path);
  }

  #reportDamage(path: string): void {
    const damage = this.missing(path);
    if (damage instanceof MissingDirectory) throw damageError(this.statePath, damage.message);
    this.foundDamage(path);
  }

  #findDamage(): string | null {
    if (this.#journal?.looksIntact() === false) return this.#journal.path;
    for (let count = Math.min(FILES_PER_CHECK, this.#paths.size); count > 0; count--) {
      const path = this.#toFind()!;
      if (!exists(this.machine, path)) return path;
    }
    const path = this.#checks++ % CHECKS_PER_SCRUB === 0 ? this.#toScrub() : undefined;
    if (path !== undefined) this.#maintenance = this.#maintenance.then(() => this.#scrub(path));
    const damaged = this.#damagedPath;
    this.#damagedPath = null;
    return damaged !== null && this.#paths.has(damaged) ? damaged : null;
  }

  async #scrub(path: string): Promise<void> {
    const { files } = this.machine;
    try {
      const bytes = files.readFile ? await files.readFile(path) : files.readFileSync(path);
      if (!isWhollyIntact(bytes, CODEC)) this.#damagedPath = path;
    } catch (error) {
      if (!isOutOfDescriptors(error)) this.#damagedPath = path;
    }
  }

  /** Resolves once no write or deletion is under way. */
  async idle(): Promise<void> {
    for (let writes, maintenance; writes !== this.#writes || maintenance !== this.#maintenance;) {
      await Promise.allSettled([writes = this.#writes, maintenance = this.#maintenance]);
    }
  }

  async close(): Promise<void> {
    await this.idle();
    this.#journal?.close();
    this.#releaseDescriptor();
  }

  /** Sets a descriptor aside, so that clients cannot keep files from being written. Windows has no such limit. */
  reserveDescriptor(): void {
    const { files, os } = this.machine;
    // After a failure, the next write tries again.
    if (os !== "windows") this.#reserve ??= ignoreErrors(() => files.openSync(dirname(this.statePath)));
  }

  #releaseDescriptor(): void {
    cleanUp(() => this.#reserve?.close());
    this.#reserve = null;
  }

  /** Creates or replaces a file durably, in the background if the host has the resources for that. */
  async #create(path: string, encode: () => Uint8Array): Promise<void> {
    try {
      this.#makeDirectory(dirname(path));
      await writeInBackground(this.machine, path, encode);
    } catch (error) {
      if (!isDiskFull(error) && !isOutOfDescriptors((error as Error).cause)) throw error;
      this.#createNow(path, encode());
    }
  }

  #createNow(path: string, bytes: Uint8Array, chunkBytes?: number): void {
    this.#withReserves(() => {
      this.#makeDirectory(dirname(path));
      // A failed attempt may have left it.
      removeIfExists(this.machine, temporaryPath(path));
      writeAtomically(this.machine, path, bytes, chunkBytes);
    });
  }

  /** Blocking calls leave clients no chance to take the freed descriptor. */
  #withReserves(write: () => void): void {
    this.#releaseDescriptor();
    this.#withDiskReserve(write);
    this.reserveDescriptor();
  }

  /** The second attempt writes everything again, so it does not rely on data that a failed sync has dropped. */
  #withDiskReserve<T>(write: () => T): T {
    try {
      return write();
    } catch (error) {
      if (!isDiskFull(error) || !releaseReserve(this.machine, this.statePath, this.reserveReleased)) throw error;
      return write();
    }
  }

  /** Syncs the parent even if the directory exists, because whoever made it may have failed before that. */
  #makeDirectory(path: string): void {
    if (this.#madeDirectory === path) return;
    step("create the directory", path, () => this.machine.files.mkdirSync(path, { recursive: true, mode: 0o700 }));
    inheritOwner(this.machine, path);
    syncDirectory(this.machine, dirname(path));
    this.#madeDirectory = path;
  }
}

/** Returns a function that returns the items of a changing set in turn. */
function roundRobin<Item>(items: ReadonlySet<Item>): () => Item | undefined {
  let rest = items.values();
  return () => rest.next().value ?? (rest = items.values()).next().value;
}
