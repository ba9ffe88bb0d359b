// Reads, writes, checks and deletes the segment files of the change log.
import type { Segment, SegmentFiles } from "../../node/log/segment.ts";
import { StateDamage } from "../../node/node_state.ts";
import { ignoreErrors, isNamed, isOutOfDescriptors } from "../platform/errors.ts";
import { dirname, join } from "../platform/paths.ts";
import { FROM_END } from "../platform/file_system.ts";
import {
  absentAsNull,
  cleanUp,
  exists,
  explained,
  inheritOwner,
  type Machine,
  type OpenedFile,
  readAt,
  reading,
  removeIfExists,
  step,
  syncDirectory,
  temporaryPath,
  writeAtomically,
  writeInBackground,
} from "./atomic_file.ts";
import { Scratch } from "../platform/bytes.ts";
import { decodeSegment, encodeSegment, repairedSegment } from "./segment_format.ts";
import { damageError, REAL_HOST } from "./state_store.ts";
import { isDiskFull, releaseReserve, sizeOf } from "./disk_space.ts";

const SEGMENT_FILE = /^\d+-\d+\.json(\.tmp)?$/;
/** Each call of `verify` looks for this many files. */
const FILES_PER_CHECK = 32;
/** One segment is read in this many calls of `verify`. */
const CHECKS_PER_SCRUB = 4;

/** Returns the directory of the segments that a state file names by this ID. No ID can name a path elsewhere. */
export function segmentDirectory(statePath: string, id: string): string {
  return `${statePath.replace(/\.json(\.[^/\\]*)?$/, "")}.${encodeURIComponent(id.toWellFormed())}.log`;
}

/**
 * The segments of one node, next to its state file. To do more than `read`, hold the node's lock until `close` has
 * resolved.
 */
export class SegmentStore implements SegmentFiles {
  /** Called when the reserve file was deleted because the disk is full. */
  reserveReleased: () => void = () => {};
  /**
   * How much free space the disk lacks. A write waits until the pending deletions have freed that much, or have all
   * finished.
   */
  missingBytes = 0;
  /** The paths of the segments that must exist. */
  readonly #paths = new Set<string>();
  /** The pending deletions, oldest first. */
  readonly #deletions: { readonly bytes: number; readonly finished: Promise<unknown> }[] = [];
  /** The segments whose first copy was damaged when they were read. */
  readonly #degraded: string[] = [];
  readonly #toFind = roundRobin(this.#paths);
  readonly #toScrub = roundRobin(this.#paths);
  #checks = 0;
  #isScrubbing = false;
  /** What the last scrub has failed with. */
  #failure: unknown = null;
  #writes: Promise<unknown> = Promise.resolve();
  /** Deletions and scrubs run one at a time, so a repair cannot bring a deleted file back. */
  #maintenance: Promise<unknown> = Promise.resolve();
  #madeDirectory: string | null = null;
  /** A descriptor to give up when clients hold all others. */
  #reserve: OpenedFile | null = null;
  /** `null` while a write uses it. */
  #scratch: Scratch | null = new Scratch();

  constructor(readonly statePath: string, readonly machine: Machine = REAL_HOST) {}

  pathOf(directory: string, name: string): string {
    return join(segmentDirectory(this.statePath, directory), `${name}.json`);
  }

  /** Reads the second copy only if the first is damaged. */
  read(directory: string, name: string): Segment {
    const path = this.pathOf(directory, name);
    const segment = reading(this.machine, path, (file) => {
      const size = file.seekSync(0, FROM_END);
      const buffer = (this.#scratch ?? new Scratch()).take(size);
      const first = decodeSegment(readAt(file, 0, buffer.subarray(0, size >> 1)));
      if (first !== null) return first;
      this.#degraded.push(path);
      return decodeSegment(readAt(file, 0, buffer)) ?? "damaged";
    });
    if (segment === "damaged") throw new StateDamage("damaged", noCopyIn(path));
    if (segment === null) throw new StateDamage("damaged", this.#missing(path));
    return segment;
  }

  write(directory: string, name: string, segment: Segment, done: (error: Error | null) => void): void {
    const path = this.pathOf(directory, name);
    const scratch = this.#scratch ?? new Scratch();
    this.#scratch = null;
    const create = () => this.#create(path, () => encodeSegment(segment, scratch));
    const written = (this.#neededDeletion()?.then(create) ?? create()).then(() => {
      this.#scratch = scratch;
      this.#paths.add(path);
      done(null);
    }, done);
    this.#writes = this.#writes.then(() => written);
  }

  remove(directory: string, name: string): void {
    const path = this.pathOf(directory, name);
    const { files } = this.machine;
    this.#paths.delete(path);
    const remove = () => files.remove ? files.remove(path) : files.removeSync(path);
    // The next start deletes what remains.
    this.#maintenance = this.#maintenance.then(remove).catch(() => {}).then(() => void this.#deletions.shift());
    this.#deletions.push({ bytes: sizeOf(this.machine, path), finished: this.#maintenance });
  }

  /** Returns the space that the pending deletions will free. */
  deletingBytes(): number {
    return this.#deletions.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  list(directory: string): string[] {
    const files = this.#list(segmentDirectory(this.statePath, directory)).filter((name) => SEGMENT_FILE.test(name));
    return files.filter((name) => name.endsWith(".json")).map((name) => name.slice(0, -".json".length));
  }

  keepOnly(directory: string, names: readonly string[]): void {
    const path = segmentDirectory(this.statePath, directory);
    for (const name of names) this.#paths.add(this.pathOf(directory, name));
    for (const file of this.#list(path).filter((name) => SEGMENT_FILE.test(name)).map((name) => join(path, name))) {
      if (!this.#paths.has(file)) step("remove", file, () => this.machine.files.removeSync(file));
    }
    if (names.length > 0) return;
    // It may not exist, or hold somebody else's files.
    cleanUp(() => this.machine.files.removeSync(path));
  }

  /** Returns the segment directories of this node's other state files. */
  otherDirectories(own: string): string[] {
    const parent = dirname(this.statePath);
    const prefix = segmentDirectory(this.statePath, "").replace(/\.log$/, "");
    return this.#list(parent).map((name) => join(parent, name)).filter((path) =>
      path.startsWith(prefix) && /^[^.]+\.log$/.test(path.slice(prefix.length)) &&
      path !== segmentDirectory(this.statePath, own)
    );
  }

  /** Sets a descriptor aside, so that clients cannot keep segments from being written. Windows has no such limit. */
  reserveDescriptor(): void {
    const { files, os } = this.machine;
    // After a failure, the next write tries again.
    if (os !== "windows") this.#reserve ??= ignoreErrors(() => files.openSync(dirname(this.statePath)));
  }

  /**
   * Looks for some segments, and now and then checks one in the background and rewrites its damaged copy. Call it
   * regularly. Throws a `StateError` if a segment is lost, because the node could not start again.
   */
  verify(): void {
    if (this.#failure !== null) throw this.#failure;
    for (let count = Math.min(FILES_PER_CHECK, this.#paths.size); count > 0; count--) {
      const path = this.#toFind()!;
      if (!exists(this.machine, path)) throw damageError(this.statePath, this.#missing(path));
    }
    if (this.#isScrubbing) return;
    const path = this.#degraded.pop() ?? (this.#checks++ % CHECKS_PER_SCRUB === 0 ? this.#toScrub() : undefined);
    if (path === undefined) return;
    this.#isScrubbing = true;
    this.#maintenance = this.#maintenance.then(() => this.#scrub(path))
      .catch((error) => this.#failure = error).finally(() => this.#isScrubbing = false);
  }

  /** Resolves once no write or deletion is under way. */
  async idle(): Promise<void> {
    for (let writes, maintenance; writes !== this.#writes || maintenance !== this.#maintenance;) {
      await Promise.allSettled([writes = this.#writes, maintenance = this.#maintenance]);
    }
  }

  async close(): Promise<void> {
    await this.idle();
    cleanUp(() => this.#reserve?.close());
    this.#reserve = null;
  }

  /**
   * Returns the last deletion that a write must wait for. Waiting for all would stall the node after a large store was
   * emptied.
   */
  #neededDeletion(): Promise<unknown> | undefined {
    let freedBytes = 0;
    if (this.missingBytes === 0) return undefined;
    const enough = this.#deletions.find(({ bytes }) => (freedBytes += bytes) >= this.missingBytes);
    return (enough ?? this.#deletions.at(-1))?.finished;
  }

  async #scrub(path: string): Promise<void> {
    const { files } = this.machine;
    let bytes: Uint8Array;
    try {
      bytes = files.readFile ? await files.readFile(path) : files.readFileSync(path);
    } catch (error) {
      // `verify` reports a missing file, unless it was dropped.
      if (isNamed(error, "NotFound") || isOutOfDescriptors(error)) return;
      throw explained("read", path, error);
    }
    const repaired = repairedSegment(bytes);
    if (repaired === bytes || !this.#paths.has(path)) return;
    if (repaired === null) throw damageError(this.statePath, noCopyIn(path));
    await this.#create(path, () => repaired);
  }

  /** Creates or replaces a file durably. */
  async #create(path: string, encode: () => Uint8Array): Promise<void> {
    const { machine } = this;
    this.reserveDescriptor();
    try {
      this.#makeDirectory(dirname(path));
      await writeInBackground(machine, path, encode);
    } catch (error) {
      const hasFreedSpace = isDiskFull(error) && releaseReserve(machine, this.statePath, this.reserveReleased);
      if (!hasFreedSpace && !isOutOfDescriptors((error as Error).cause)) throw error;
      // Blocking calls leave clients no chance to take the freed descriptor.
      cleanUp(() => this.#reserve?.close());
      this.#reserve = null;
      this.#makeDirectory(dirname(path));
      removeIfExists(machine, temporaryPath(path));
      writeAtomically(machine, path, encode());
      this.reserveDescriptor();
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

  #list(path: string): string[] {
    const found = step("read", path, () => absentAsNull(() => [...this.machine.files.readDirSync?.(path) ?? []]));
    return (found ?? []).map(({ name }) => name);
  }

  #missing(path: string): string {
    if (exists(this.machine, dirname(path))) return `its segment ${path} is missing`;
    return `its keys are in the directory ${dirname(path)}, which is missing. ` +
      "If the file was moved or copied, bring that directory too. Without it, the file is of no use";
  }
}

function noCopyIn(path: string): string {
  return `no copy in its segment ${path} has the right checksum`;
}

/** Returns a function that returns the items of a changing set in turn. */
function roundRobin<Item>(items: ReadonlySet<Item>): () => Item | undefined {
  let rest = items.values();
  return () => rest.next().value ?? (rest = items.values()).next().value;
}
