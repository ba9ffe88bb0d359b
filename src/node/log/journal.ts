// Saves a node's state. A large store cannot be rewritten for every vote, so a save appends one record to a journal.
// Once the journal is long, a record ends it and names a new one, and the state of that save becomes a checkpoint: its
// store is written to segments in the background, and then the state file is replaced with one that names them.
//
// Invariants (S11 in safety.md):
// - A file is durable before the state file or a record names it.
// - A file is deleted only after a state file that does not need it is durable.
// - Records and state files are written one at a time, in the order of `#steps`.
import type { ChainState } from "../../store/chain_state.ts";
import type { Entry } from "../../store/entry.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { MISSING, type Summary } from "../../store/snapshot.ts";
import { checkInvariants, type NodeState, StateDamage } from "../node_state.ts";
import type { Store } from "../ports.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import { type Checkpoint, Checkpoints } from "./checkpoints.ts";
import { generationOf, isJournal, type JournalId, journalName, START } from "./files.ts";
import { encodeRecord, isReplayable, type Progress } from "./records.ts";
import { loadState } from "./replay.ts";
import { segmentsOfChanges, SegmentSource } from "./segment_source.ts";
import { SegmentWriter } from "./segment_writer.ts";
import type { LogFiles } from "./log_files.ts";

/** What the journal needs from a node that has the option `logsChanges`. */
export type LoggedNode = Pick<ReplicatedValue, "state" | "sizes" | "membership">;

type Done = (error: Error | null) => void;

/** A write of a record or of the state file. `done` belongs to the save that it completes. */
interface Step {
  readonly isReady?: () => boolean;
  readonly run: (finished: Done) => void;
  readonly done?: Done;
}

/**
 * A save went to a journal that a restart would not find. The next save needs no journal, and waits for a checkpoint.
 */
export class JournalLost extends Error {}

export class Journal implements Store {
  #directory: string | null = null;
  /** The last generation that is in use. */
  #generation = 0;
  /** The files that the saved state needs. */
  #names: string[] = [];
  /** The last state that `save` got or `load` returned, and its store; `null` unless a record can follow it. */
  #last: { readonly state: NodeState; readonly contents: Contents } | null = null;
  /** The entries that were applied since then; `null` if a record cannot list them. */
  #chosen: Entry[] | null = [];
  /** A loaded checkpoint that names no journal yet. */
  #withoutJournal: NodeState | null = null;
  readonly #steps: Step[] = [];
  readonly #writer: SegmentWriter;
  readonly #checkpoints: Checkpoints;
  #isBusy = false;
  #isStopped = false;

  /** `failed` is called if a segment cannot be written while no save waits. The node must then stop. */
  constructor(private readonly node: LoggedNode, protected readonly files: LogFiles, failed: (error: Error) => void) {
    this.#writer = new SegmentWriter(files, () => this.directory, (error) => {
      if (error === null || this.#isStopped) return this.#advance();
      this.stop();
      (this.#steps.find(({ done }) => done)?.done ?? failed)(error);
    });
    this.#checkpoints = this.createCheckpoints(node, this.#writer);
    node.state.onApply = (entry, instanceNumber) => {
      if (isReplayable(entry, instanceNumber)) this.#chosen?.push(entry);
      else this.#chosen = null;
    };
  }

  protected createCheckpoints(node: LoggedNode, writer: SegmentWriter): Checkpoints {
    return new Checkpoints(node, writer);
  }

  /**
   * Returns the last saved state, for `restore`, and deletes the files that it does not need. See `loadState`.
   *
   * Save once before the node sends anything. The last record may be intact although some of its sectors are blank, and
   * as long as it is the last, damage to it would pass for a torn write.
   */
  load(checkpoint: NodeState, chain?: ChainState): NodeState {
    const { files } = this;
    const { state, names, journals, checkpointWeight } = loadState(checkpoint, files, chain);
    const { log } = checkpoint;
    this.#generation = names.reduce((last, name) => Math.max(last, generationOf(name)), log?.generation ?? 0);
    let directory = log?.directory ?? checkpoint.memory;
    for (; this.#hasLaterSaves(directory); directory += "x") {
      if (log !== undefined) throw new StateDamage("damaged", "it is an old copy: its directory has later saves");
    }
    if (log !== undefined || directory !== checkpoint.memory) this.#directory = directory;
    // A kill may have left the last record of any journal unsynced, including one that names the next.
    for (const [journal, end] of journals) files.openJournal(directory, journal, end);
    files.keepOnly(directory, names);
    if (log === undefined) return state;
    this.#names = [...names];
    this.#last = { state, contents: (state.snapshot as Summary)[MISSING] as Contents };
    this.#withoutJournal = journals.length === 0 ? checkpoint : null;
    this.#checkpoints.backlog = {
      journalBytes: journals.reduce((sum, [, { offset }]) => sum + offset, 0),
      checkpointWeight,
      copies: journals.at(-1)?.[0].copies ?? 2,
      isDegraded: journals.length > 1 || journals.some(([, end]) => end.isDegraded),
    };
    return state;
  }

  /** A journal that a crash has left unnamed is empty. One with records belongs to a newer state file. */
  #hasLaterSaves(directory: string): boolean {
    const hasRecords = (generation: number): boolean => {
      try {
        return this.files.readJournal(directory, { generation, copies: 1 }, () => {}).records > 0;
      } catch (error) {
        if (error instanceof StateDamage) return true;
        throw error;
      }
    };
    return this.files.list(directory).filter(isJournal).map(generationOf)
      .some((generation) => generation > this.#generation && hasRecords(generation));
  }

  /**
   * Until a state file names the directory, the storage ID does, so that the next start finds what a crash has left.
   */
  get directory(): string {
    return this.#directory ?? this.node.membership.voter.storageId;
  }

  /** Whether the next save begins a checkpoint. The host of an idle node should save for that. */
  get isCheckpointDue(): boolean {
    return this.#last !== null && this.#steps.length === 0 && this.#checkpoints.isDue;
  }

  /** Call this if a file has turned out to be damaged. The next checkpoint replaces them all, from memory. */
  repair(): void {
    this.#checkpoints.backlog.isDegraded = true;
  }

  /** Starts no more writes. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Saves the state that the node has just returned. */
  save(state: NodeState, done: Done): void {
    checkInvariants(state);
    const { contents } = this.node.state;
    const last = this.#last;
    const chosen = this.#chosen;
    this.#directory = this.directory;
    this.#last = { state, contents };
    this.#chosen = [];
    const instances = state.instanceNumber - (last?.state.instanceNumber ?? 0);
    if (last?.contents !== contents || instances < 0) this.#replaceAll(state, done);
    else if (chosen?.length === instances) this.#append(state, last.state, () => ({ chosen }), done);
    else this.#appendChanges(state, last.state, done);
    this.#advance();
  }

  /** Saves a state that does not follow from the saved one, as after a transfer. The save waits for its checkpoint. */
  #replaceAll(state: NodeState, done: Done): void {
    const checkpoint = this.#checkpoints.begin(state, ++this.#generation);
    const { source } = checkpoint;
    this.#withoutJournal = null;
    const run: Step["run"] = (finished) =>
      this.#startJournal(source, (written) => this.#install(checkpoint, written), finished);
    this.#steps.push({ isReady: () => source.isComplete, run, done });
  }

  /** Saves the changes since the last save in place of their entries. Many changes go to segments first. */
  #appendChanges(state: NodeState, last: NodeState, done: Done): void {
    const { sizes, state: { contents, contents: { history } } } = this.node;
    const { snapshot, instanceNumber } = state;
    const weight = history.weightSince(last.instanceNumber);
    const isKnown = history.from(instanceNumber) <= last.instanceNumber;
    if (!isKnown || weight > Math.max(contents.weight, sizes.segment)) return this.#replaceAll(state, done);
    const changes = [...history.since(last.instanceNumber)];
    if (weight <= sizes.segment) {
      const tail = changes.map(([record]) => record);
      return this.#append(state, last, () => ({ snapshot, changes: { generation: 0, first: 0, next: 0, tail } }), done);
    }
    const { backlog, copies } = this.#checkpoints;
    const source = new SegmentSource(++this.#generation, copies, segmentsOfChanges(changes, sizes.segment), weight);
    this.#writer.add(source, true);
    backlog.journalBytes += copies * weight;
    this.#append(state, last, () => ({ snapshot, changes: source.series }), done, source);
  }

  /** `source` has the segments that the record names. */
  #append(state: NodeState, last: NodeState, progress: () => Progress, done: Done, source?: SegmentSource): void {
    const { files } = this;
    const checkpoints = this.#checkpoints;
    const { backlog } = checkpoints;
    if (this.#withoutJournal !== null) this.#addJournalTo(this.#withoutJournal, backlog.copies);
    const next = checkpoints.isDue ? idOf(checkpoints.beginInBackground(state, ++this.#generation).source) : undefined;
    const run: Step["run"] = (finished) => {
      const text = encodeRecord(state, progress(), last.acceptor.acceptedValue, next);
      const append: Step["run"] = (written) =>
        files.append(text, (bytes) => {
          if (bytes === null) this.#last = null;
          else backlog.journalBytes += bytes;
          written(bytes === null ? new JournalLost("The journal was deleted or moved") : null);
        });
      if (source !== undefined) this.#names.push(...source.names);
      if (next === undefined) append(finished);
      else this.#startJournal(next, append, finished);
    };
    this.#steps.push({ isReady: () => source?.isComplete !== false && !checkpoints.isBehind, run, done });
  }

  #addJournalTo(checkpoint: NodeState, copies: number): void {
    const journal = { generation: ++this.#generation, copies };
    const state = { ...checkpoint, log: { ...checkpoint.log!, journal } };
    this.#withoutJournal = null;
    this.#steps.push({
      run: (finished) =>
        this.#startJournal(journal, (written) => this.files.replaceStateFile(state, () => written(null)), finished),
    });
  }

  /** Creates a journal, and continues in it once `link` has saved its name. */
  #startJournal(journal: JournalId, link: Step["run"], finished: Done): void {
    this.files.createJournal(this.directory, journal);
    this.#names.push(journalName(journal));
    link((error) => {
      if (error === null) this.files.openJournal(this.directory, journal, START);
      finished(error);
    });
  }

  #install({ state, source, historyFrom }: Checkpoint, finished: Done): void {
    const { directory } = this;
    const isObsolete = (name: string): boolean => generationOf(name) < source.generation;
    const obsolete = this.#names.filter(isObsolete);
    this.#names = [...this.#names.filter((name) => !isObsolete(name)), ...source.names];
    const log = { directory, ...source.series, historyFrom, journal: idOf(source) };
    this.replaceAndDelete({ ...state, log }, obsolete, () => finished(null));
  }

  protected replaceAndDelete(state: NodeState, obsolete: readonly string[], finished: () => void): void {
    this.files.replaceStateFile(state, () => {
      for (const name of obsolete) this.files.remove(this.directory, name);
      finished();
    });
  }

  /** Starts the writes that are due. */
  #advance(): void {
    if (this.#isStopped) return;
    const checkpoint = this.#checkpoints.takeComplete();
    if (checkpoint !== null) this.#steps.push({ run: (finished) => this.#install(checkpoint, finished) });
    this.#writer.advance();
    if (this.#isBusy || this.#isStopped || this.#steps.length === 0 || this.#steps[0]!.isReady?.() === false) return;
    const { run, done } = this.#steps[0]!;
    this.#isBusy = true;
    run((error) => {
      this.#steps.shift();
      this.#isBusy = false;
      done?.(error);
      this.#advance();
    });
  }
}

/** The journal after a checkpoint has the generation of its segments. */
function idOf({ generation, copies }: JournalId): JournalId {
  return { generation, copies };
}
