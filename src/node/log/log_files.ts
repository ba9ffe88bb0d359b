import type { NodeState } from "../node_state.ts";
import type { JournalId, LogReader, Position, Segment } from "./files.ts";

/** The host's disk. A method that fails throws, unless it has a way to report the error. The node must then stop. */
export interface LogFiles extends LogReader {
  /** Writes a segment in the background, and calls `done` when it is durable. */
  write(directory: string, name: string, segment: Segment, copies: number, done: (error: Error | null) => void): void;
  /** Creates an empty journal durably. */
  createJournal(directory: string, journal: JournalId): void;
  /** Makes a journal durable up to a position, and erases what follows. `append` continues there. */
  openJournal(directory: string, journal: JournalId, end: Position): void;
  /**
   * Appends a record, and calls `done` with the space that it takes when it is durable; `null` if the journal is lost.
   */
  append(text: string, done: (bytes: number | null) => void): void;
  /** Replaces the state file atomically, and calls `done` when that is durable. */
  replaceStateFile(state: NodeState, done: () => void): void;
  /** Deletes a file, which may return after a crash. A failure is ignored. */
  remove(directory: string, name: string): void;
  /** Returns the names of all segments and journals in the directory. */
  list(directory: string): string[];
  /** Deletes all files of the directory except these. It is called only at startup. */
  keepOnly(directory: string, names: readonly string[]): void;
}
