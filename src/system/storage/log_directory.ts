// Finds and reads the segments and journals that a state file names. It needs no lock.
import { type JournalId, journalName, type LogReader, type Position, type Segment } from "../../node/log/files.ts";
import { encodeFrame, firstIntactCopy, type ReadBytes } from "../../node/log/frames.ts";
import { BLANK, JournalScan } from "../../node/log/journal_scan.ts";
import { StateDamage } from "../../node/node_state.ts";
import { tryParse } from "../../common/json.ts";
import { Scratch } from "../platform/bytes.ts";
import { ignoreErrors, isNamed, osCode } from "../platform/errors.ts";
import { dirname, join } from "../platform/paths.ts";
import { absentAsNull, closing, exists, explained, type Machine, type OpenedFile, step } from "./atomic_file.ts";
import { bufferedReader, CODEC } from "./codec.ts";
import { REAL_HOST } from "./state_store.ts";

const LOG_FILE = /^\d+-(\d+|journal)\.json(\.tmp)?$/;

/** Returns the directory that a state file names by this ID. No ID can name a path elsewhere. */
export function logDirectory(statePath: string, id: string): string {
  return `${statePath.replace(/\.json(\.[^/\\]*)?$/, "")}.${encodeURIComponent(id.toWellFormed())}.log`;
}

/** Returns the content of a segment's file, in `scratch`. */
export function encodeSegment(segment: Segment, copies: number, scratch: Scratch = new Scratch()): Uint8Array {
  return encodeFrame(JSON.stringify(segment), CODEC, { copies, allocate: (length) => scratch.take(length) });
}

/** A state file was moved without its directory. That is no fault of the disk, and its operator can mend it. */
export class MissingDirectory extends StateDamage {
  constructor(path: string) {
    const advice = "If the file was moved or copied, bring that directory too. Without it, the file is of no use";
    super("damaged", `its keys are in the directory ${path}, which is missing. ${advice}`);
  }
}

/** The log directories beside one state file. */
export class LogDirectories implements LogReader {
  readonly #scratch = new Scratch();

  constructor(readonly statePath: string, readonly machine: Machine = REAL_HOST) {}

  pathOf(directory: string, name: string): string {
    return join(logDirectory(this.statePath, directory), `${name}.json`);
  }

  read(directory: string, name: string): Segment {
    const path = this.pathOf(directory, name);
    const segment = Object(tryParse(this.#reading(path, (read) => firstIntactCopy(read, CODEC)) ?? ""));
    const { changes, weights, page } = segment;
    if ([changes, weights, page?.rows, page?.leases].every(Array.isArray)) return segment;
    throw new StateDamage("damaged", `no copy in its segment ${path} has the right checksum`);
  }

  readJournal(directory: string, journal: JournalId, onRecord: (text: string) => void): Position {
    const path = this.pathOf(directory, journalName(journal));
    // `onRecord` may read a segment, so the journal needs a buffer of its own.
    return this.#reading(
      path,
      (read) => new JournalScan(path, read, journal.copies, CODEC).readAll(onRecord),
      new Scratch(),
    );
  }

  list(directory: string): string[] {
    return this.fileNames(directory).filter((name) => name.endsWith(".json")).map((name) =>
      name.slice(0, -".json".length)
    );
  }

  /** Also returns the temporary files. */
  protected fileNames(directory: string): string[] {
    return this.#namesIn(logDirectory(this.statePath, directory)).filter((name) => LOG_FILE.test(name));
  }

  /** Returns the log directories of this node's other state files, or of all. */
  otherDirectories(own = ""): string[] {
    const parent = dirname(this.statePath);
    const prefix = logDirectory(this.statePath, "").replace(/\.log$/, "");
    return this.#namesIn(parent).map((name) => join(parent, name)).filter((path) =>
      path.startsWith(prefix) && /^[^.]+\.log$/.test(path.slice(prefix.length)) &&
      path !== logDirectory(this.statePath, own)
    );
  }

  /** Returns those that hold any save. A kill during a node's first start leaves one with only a blank journal. */
  usedDirectories(own = ""): string[] {
    // A file that cannot be read may hold one.
    const isUsed = (path: string): boolean =>
      ignoreErrors(() => this.#reading(path, (read) => read(0, 1)[0])) !== BLANK;
    return this.otherDirectories(own).filter((directory) =>
      this.#namesIn(directory).some((name) =>
        LOG_FILE.test(name) && name.endsWith(".json") && isUsed(join(directory, name))
      )
    );
  }

  /** Returns whether the log directory at this path has a part of a store. That of an empty node has only a journal. */
  hasSegments(path: string): boolean {
    return this.#namesIn(path).some((name) => /^\d+-\d+\.json$/.test(name));
  }

  #reading<T>(path: string, use: (read: ReadBytes) => T, scratch: Scratch = this.#scratch): T {
    const file = this.#open(path);
    const read = bufferedReader(file, scratch);
    return closing(file, () => use((offset, length) => step("read", path, () => read(offset, length))));
  }

  #open(path: string): OpenedFile {
    try {
      return this.machine.files.openSync(path, { read: true });
    } catch (error) {
      if (osCode(error) === "EIO") throw new StateDamage("damaged", `the disk cannot read its file ${path}`);
      throw isNamed(error, "NotFound") ? this.missing(path) : explained("read", path, error);
    }
  }

  protected missing(path: string): StateDamage {
    if (!exists(this.machine, dirname(path))) return new MissingDirectory(dirname(path));
    return new StateDamage("damaged", `its file ${path} is missing`);
  }

  #namesIn(path: string): string[] {
    const found = step("read", path, () => absentAsNull(() => [...this.machine.files.readDirSync?.(path) ?? []]));
    return (found ?? []).map(({ name }) => name);
  }
}
