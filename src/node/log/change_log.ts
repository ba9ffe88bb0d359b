// A large store cannot be rewritten for every vote. So the state file holds only the latest changes, the tail, and
// names the immutable segments that hold the rest. A `Sweep` decides what the segments of one store contain. This file
// orders the writes, saves and deletions.
//
// States of a log:
// - Staged: it follows the copy that a transfer is filling, so that little is left to write when the node installs
//   that.
// - Current: it follows the node's own store. It is referenced from its first save on.
// - Retired: its store was replaced or abandoned, or a new log is cheaper than its backlog. Its segments are deleted at
//   once, or after the next save if it was referenced.
//
// A save waits in `#waiting` until the segments and a short tail hold the whole store (`isReady`). `advance` starts
// whatever is due, and runs again after each segment. A failed write or save stops the log for good.
//
// Invariants (S11 in safety.md):
// - A saved state names only durable segments, and those are deleted only after a durable save has dropped them.
// - One segment is written at a time, and the current log goes first.
// - Each new log has a higher generation, so its segments never overwrite those that the state file names.
import { Contents } from "../../store/rows/contents.ts";
import { MISSING, type Summary } from "../../store/snapshot.ts";
import { type NodeState, StateDamage } from "../node_state.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import type { Store } from "../ports.ts";
import { DEFAULT_SIZES } from "../sizes.ts";
import { type LogState, type SegmentFiles, segmentName, segmentNames } from "./segment.ts";
import { Sweep } from "./sweep.ts";

/** What the log needs from a node that has the option `logsChanges`. */
export type LoggedNode = Pick<ReplicatedValue, "state" | "sizes" | "membership" | "replication">;

/**
 * Saves a state whose snapshot has only a digest of the keys. The state file gets the latest changes, so a commit is
 * still one write and one sync. Older changes move to segments in the background.
 */
export class ChangeLog implements Store {
  #directory: string | null = null;
  #generation = 0;
  /** The log of the node's own store. `#staged` is the log of the copy that a transfer is filling. */
  #current: Sweep | null = null;
  #staged: Sweep | null = null;
  /** The log whose segment is being written. */
  #writing: Sweep | null = null;
  #waiting: { readonly state: NodeState; readonly done: (error: Error | null) => void } | null = null;
  /** The segments to delete after the next save. */
  #dropped: string[] = [];
  /**
   * Sends a transfer's request for the next slice. It is held here until the segments of the earlier slices are
   * written.
   */
  #heldFetch: (() => void) | null = null;
  #isStopped = false;

  /** `failed` is called if a segment cannot be written while no save waits. The node must then stop. */
  constructor(
    protected readonly node: LoggedNode,
    private readonly stateFile: Store,
    protected readonly files: SegmentFiles,
    private readonly failed: (error: Error) => void,
  ) {}

  /**
   * Returns a saved state with its keys, for `restore`, and deletes the segments that it does not name. Throws
   * `StateDamage`.
   */
  load(saved: NodeState): NodeState {
    const log = logOf(saved);
    const names = log === undefined ? [] : segmentNames(log);
    let directory = log?.directory ?? saved.memory;
    for (const named = new Set(names); this.#isOfNewerState(directory, saved, named); directory += "x") {
      if (names.length > 0) throw new StateDamage("damaged", "it is an old copy: its segments belong to a newer one");
    }
    this.#current = log === undefined ? null : this.createSweep(new Contents(), this.#generation = log.generation);
    const state = this.#current === null ? saved : readInto(this.#current, saved, this.files);
    if (log !== undefined || directory !== saved.memory) this.#directory = directory;
    this.files.keepOnly(directory, names);
    return state;
  }

  /**
   * Returns whether a newer state file than this one has written to the directory. Its segments must then not be
   * deleted.
   */
  #isOfNewerState(directory: string, { instanceNumber, log }: NodeState, named: ReadonlySet<string>): boolean {
    const last = this.files.list(directory).filter((name) => !named.has(name))
      .map((name) => name.split("-").map(Number) as [number, number]).sort((a, b) => a[0] - b[0] || a[1] - b[1]);
    // Check the last segment of each generation, because the segments of a transfer record no saved instance.
    return last.filter(([generation], at) => generation >= (log?.generation ?? 0) && last[at + 1]?.[0] !== generation)
      .some(([generation, number]) => this.#savedAtOf(directory, segmentName(generation, number)) > instanceNumber);
  }

  #savedAtOf(directory: string, name: string): number {
    try {
      return this.files.read(directory, name).savedAt;
    } catch (error) {
      if (error instanceof StateDamage) return 0;
      throw error;
    }
  }

  /** Deletes the segments of a saved state that the node will never use again. The next save overwrites it. */
  discard(saved: NodeState): void {
    this.files.keepOnly(logOf(saved)?.directory ?? saved.memory, []);
  }

  /** The ID of the directory that new segments would go to. */
  get directory(): string {
    return this.#directory ?? this.node.membership.voter.storageId;
  }

  /** Saves the state that the node has just returned. */
  save(state: NodeState, done: (error: Error | null) => void): void {
    this.#waiting = { state, done };
    this.advance();
  }

  /** Whether a save would finish without waiting for a segment. */
  get isReady(): boolean {
    this.#trackStores();
    return this.#current === null ||
      (this.#current.canBeSaved && (this.#current.isReferenced || this.#writing === null));
  }

  /** Starts the writes that are due. Call it between inputs, whenever a transfer has made progress. */
  advance(): void {
    if (this.#isStopped) return;
    if (this.isReady && this.#waiting !== null) this.#commit();
    if (this.#writing !== null || this.#isStopped) return;
    this.#trackStores();
    const isSaveWaiting = this.#waiting !== null;
    // A node that has lagged learns many changes at once, and no segment is deleted until all of them are written.
    if (isSaveWaiting && this.#current?.isOutgrown) {
      const { contents, savedAt } = this.#current;
      // A staged log must have the highest generation.
      this.#dropStaged();
      this.#retire(this.#current);
      this.#current = this.createSweep(contents, ++this.#generation);
      this.#current.saved(savedAt);
      return this.advance();
    }
    const { stage } = this.node.replication.transfer;
    const canCutCurrent = this.#current !== null && (this.#current.isReferenced || isSaveWaiting);
    if (canCutCurrent && this.#write(this.#current!, isSaveWaiting, null)) return;
    if (this.#staged !== null && this.#staged.contents === stage?.contents) {
      this.#write(this.#staged, false, stage.cursor);
    }
  }

  /**
   * Sends a transfer's next request once the segments have caught up. Slices arrive faster than segments are written,
   * and the save that ends the transfer would wait for the whole backlog while the node answers nobody. A request that
   * is repeated meanwhile goes out at once.
   */
  pace(fetch: () => void): void {
    const isBehind = this.#writing !== null && this.#writing === this.#staged;
    this.#heldFetch = isBehind && this.#heldFetch === null ? fetch : null;
    if (this.#heldFetch === null) fetch();
    this.advance();
  }

  #releaseFetch(): void {
    if (this.#isStopped || (this.#writing !== null && this.#writing === this.#staged)) return;
    const fetch = this.#heldFetch;
    this.#heldFetch = null;
    fetch?.();
  }

  /** Starts no more writes and saves. */
  stop(): void {
    this.#isStopped = true;
  }

  protected createSweep(contents: Contents, generation: number): Sweep {
    return new Sweep(contents, generation, this.node.sizes);
  }

  /** Begins a log for each store that is new. */
  #trackStores(): void {
    if (this.#staged?.hasExcessTail) this.#dropStaged();
    const own = this.node.state.contents;
    const fetched = this.node.replication.transfer.stage?.contents ?? null;
    // A nearly full disk gets a fetched store when that is complete, without the changes that were made during its
    // transfer.
    const staged = this.node.sizes.savesSpace && fetched !== this.#staged?.contents ? null : fetched;
    if (own === (this.#current?.contents ?? null) && staged === (this.#staged?.contents ?? null)) return;
    const known = [this.#current, this.#staged];
    [this.#current, this.#staged] = [own, staged].map((contents) =>
      contents && (known.find((log) => log?.contents === contents) ?? this.createSweep(contents, ++this.#generation))
    ) as [Sweep | null, Sweep | null];
    for (const log of known) if (log !== null && log !== this.#current && log !== this.#staged) this.#retire(log);
  }

  #dropStaged(): void {
    if (this.#staged === null) return;
    this.#retire(this.#staged);
    this.#staged = null;
  }

  #retire(log: Sweep): void {
    // Watches keep the history of a replaced store, and its listener would keep all the keys in memory.
    log.contents.history.listener = null;
    if (log.isReferenced) this.#dropped.push(...log.names);
    else this.#remove(log.names);
  }

  #commit(): void {
    const { state, done } = this.#waiting!;
    const [log, swept = []] = this.#current?.save(this.#directoryId, state.instanceNumber) ?? [];
    const dropped = [...this.#dropped, ...swept];
    [this.#waiting, this.#dropped] = [null, []];
    const current = this.#current;
    this.saveAndDelete(log === undefined ? state : { ...state, log }, () => this.#remove(dropped), (error) => {
      if (error === null) current?.saved(state.instanceNumber);
      done(error);
    });
  }

  protected saveAndDelete(state: NodeState, remove: () => void, done: (error: Error | null) => void): void {
    this.stateFile.save(state, (error) => {
      if (error === null) remove();
      else this.stop();
      done(error);
    });
  }

  /**
   * Until a log is saved, the storage ID names the directory, so that the next start finds the remains of a transfer.
   */
  get #directoryId(): string {
    return this.#directory ??= this.node.membership.voter.storageId;
  }

  #write(log: Sweep, isSaveWaiting: boolean, filled: Parameters<Sweep["cut"]>[1]): boolean {
    const segment = log.cut(isSaveWaiting, filled);
    if (segment === null) return false;
    const name = log.nextName;
    this.#writing = log;
    this.files.write(this.#directoryId, name, segment, (error) => {
      this.#writing = null;
      if (this.#isStopped) return;
      if (error !== null) {
        this.stop();
        return (this.#waiting?.done ?? this.failed)(error);
      }
      if (log === this.#current || log === this.#staged) log.written(segment);
      else this.#remove([name]);
      this.advance();
      this.#releaseFetch();
    });
    return true;
  }

  #remove(names: readonly string[]): void {
    for (const name of names) this.files.remove(this.#directoryId, name);
  }
}

/** Returns a saved state with its keys, without changing any file. Throws `StateDamage`. */
export function loadRows(saved: NodeState, files: Pick<SegmentFiles, "read">): NodeState {
  const log = logOf(saved);
  return log === undefined ? saved : readInto(new Sweep(new Contents(), log.generation, DEFAULT_SIZES), saved, files);
}

/** Throws `StateDamage` unless a state has either all its keys, or a digest and a log. */
function logOf({ log, snapshot: { digest } }: NodeState): LogState | undefined {
  if (log === undefined && digest === undefined) return undefined;
  const { directory, generation, first, next, historyFrom, tail } = log ?? {};
  const isWhole = typeof directory === "string" && Array.isArray(tail) &&
    [generation, first, next, historyFrom, digest?.bytes].every(Number.isSafeInteger);
  if (!isWhole) throw new StateDamage("damaged", "it neither has its keys nor says where they are");
  return log;
}

function readInto(sweep: Sweep, { log, ...state }: NodeState, files: Pick<SegmentFiles, "read">): NodeState {
  sweep.load(log!, state.snapshot.digest!.bytes, (name) => files.read(log!.directory, name));
  const found = sweep.contents.digest;
  const expected = state.snapshot.digest;
  if (found.sum !== expected?.sum) {
    const message = `its segments have other keys than it was saved with (${found.keys} of ${expected?.keys})`;
    throw new StateDamage("damaged", message);
  }
  return { ...state, snapshot: { ...state.snapshot, [MISSING]: sweep.contents } as Summary };
}
