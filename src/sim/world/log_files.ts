// The segments and journals of a simulated disk.
import type { Random } from "../../machine/define/random.ts";
import { generationOf, type JournalId, journalName, type Position, type Segment } from "../../node/log/files.ts";
import { JournalScan } from "../../node/log/journal_scan.ts";
import { encodeState, type NodeState, type Owner, StateDamage } from "../../node/node_state.ts";
import type { SimDisk } from "./disk.ts";
import { SimJournalFile } from "./journal_file.ts";
import type { LogFiles } from "../../node/log/log_files.ts";
import { wholeBlocks } from "../../node/log/frames.ts";

interface SegmentFile {
  readonly text: string;
  readonly copies: number;
  /** How many of its copies are intact. */
  intact: number;
}

type File = SegmentFile | SimJournalFile;

/**
 * A write is durable only once it completes. A deletion may be undone by a crash.
 *
 * @internal
 */
export class SimLogFiles implements LogFiles {
  /** The size of the disk, for the fault `disks`. */
  capacity = 10_000_000;
  /** How many appends have ended, whole or torn. */
  appends = 0;
  #files = new Map<string, File>();
  #removed = new Map<string, File>();
  /** The files that were meant to have a second copy. */
  readonly #redundant = new WeakSet<File>();
  #journal: SimJournalFile | null = null;
  #writing: { readonly path: string; readonly file: SegmentFile; readonly done: (error: null) => void } | null = null;

  /** `disk` has the state file and the pending save. `began` is called whenever a write begins. */
  constructor(
    protected readonly disk: SimDisk,
    private readonly owner: () => Owner,
    private readonly began: () => void,
  ) {}

  /** Whether a segment is being written. */
  get isWriting(): boolean {
    return this.#writing !== null;
  }

  /** The number of durable files. */
  get size(): number {
    return this.#files.size;
  }

  get bytes(): number {
    const sizeOf = (file: File): number => "text" in file ? file.copies * file.text.length : file.textBytes;
    return this.#files.values().reduce((sum, file) => sum + sizeOf(file), 0);
  }

  protected get scanClass(): typeof JournalScan {
    return JournalScan;
  }

  /** Returns how many copies are written if this many are wanted. */
  protected copiesFor(wanted: number): number {
    return wanted;
  }

  read(directory: string, name: string): Segment {
    const file = this.#find(directory, name) as SegmentFile;
    if (file.intact === 0) throw new StateDamage("damaged", `its segment ${name} is damaged`);
    return JSON.parse(file.text);
  }

  readJournal(directory: string, journal: JournalId, onRecord: (text: string) => void): Position {
    const name = journalName(journal);
    return (this.#find(directory, name) as SimJournalFile).scan(this.scanClass, name).readAll(onRecord);
  }

  #find(directory: string, name: string): File {
    const file = this.#files.get(`${directory}/${name}`);
    if (file === undefined) throw new StateDamage("damaged", `its file ${name} is missing`);
    return file;
  }

  write(directory: string, name: string, segment: Segment, wanted: number, done: (error: Error | null) => void): void {
    const copies = this.copiesFor(wanted);
    const file = { text: JSON.stringify(segment), copies, intact: copies };
    if (wanted > 1) this.#redundant.add(file);
    this.#writing = { path: `${directory}/${name}`, file, done };
    this.began();
  }

  createJournal(directory: string, journal: JournalId): void {
    const file = new SimJournalFile(this.copiesFor(journal.copies));
    if (journal.copies > 1) this.#redundant.add(file);
    this.#add(`${directory}/${journalName(journal)}`, file);
  }

  openJournal(directory: string, journal: JournalId, end: Position): void {
    this.#journal = this.#find(directory, journalName(journal)) as SimJournalFile;
    this.#journal.truncate(end);
  }

  append(text: string, done: (bytes: number) => void): void {
    const journal = this.#journal!;
    this.disk.write({
      text,
      done: () => done(journal.copies * wholeBlocks(text.length)),
      complete: () => {
        this.appends++;
        journal.append(text);
      },
      interrupt: (random, survives) => {
        this.appends++;
        journal.tear(text, random, survives);
      },
    });
    this.began();
  }

  replaceStateFile(state: NodeState, done: () => void): void {
    this.disk.save(() => encodeState(state, this.owner()), done);
    this.began();
  }

  remove(directory: string, name: string): void {
    const path = `${directory}/${name}`;
    const file = this.#files.get(path);
    if (file !== undefined) this.#removed.set(path, file);
    this.#files.delete(path);
  }

  list(directory: string): string[] {
    const prefix = `${directory}/`;
    return [...this.#files.keys()].filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
  }

  keepOnly(directory: string, names: readonly string[]): void {
    for (const name of this.list(directory)) if (!names.includes(name)) this.remove(directory, name);
  }

  /** Finishes the pending write of a segment. */
  complete(): void {
    const { path, file, done } = this.#writing!;
    this.#writing = null;
    this.#add(path, file);
    done(null);
  }

  /** Its sync of the directory also makes the deletions durable. */
  #add(path: string, file: File): void {
    this.#removed.clear();
    this.#files.set(path, file);
  }

  crash(random: Random): void {
    const writing = this.#writing;
    for (const [path, file] of this.#removed) if (random.chance(0.5)) this.#files.set(path, file);
    if (writing !== null && random.chance(0.5)) this.#files.set(writing.path, writing.file);
    this.#writing = null;
    this.#removed.clear();
  }

  /** Damages one copy of a record and of a segment, where the node needs two copies and still has them. */
  spoil(random: Random): boolean {
    const files = [...this.#files.values()].filter((file) => this.#redundant.has(file));
    const segment = files.findLast((file): file is SegmentFile => "text" in file && file.intact === file.copies);
    if (segment !== undefined) segment.intact--;
    const record = pickRecord(files, random);
    return record?.[0].spoil(record[1], random) === true || segment !== undefined;
  }

  /** Damages all copies of a record that this state file needs. Returns `false` if there is none. */
  rot({ log }: NodeState, random: Random): boolean {
    if (log?.journal === undefined) return false;
    const names = this.list(log.directory).filter((name) => generationOf(name) >= log.journal!.generation);
    const record = pickRecord(names.map((name) => this.#find(log.directory, name)), random);
    record?.[0].rot(record[1], random);
    return record !== null;
  }

  wipe(): void {
    this.#files.clear();
  }
}

/** Half of the time it picks the last record, whose damage is the hardest to tell from a torn write. */
function pickRecord(files: readonly File[], random: Random): readonly [SimJournalFile, number] | null {
  const records = files.filter((file) => file instanceof SimJournalFile)
    .flatMap((file) => Array.from({ length: file.length }, (_, record) => [file, record] as const));
  if (records.length === 0) return null;
  return random.chance(0.5) ? records.at(-1)! : random.pick(records);
}
