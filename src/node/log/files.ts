// The files of a node's log as plain data.
import type { InstanceChanges, Page } from "../../store/rows/changes.ts";

/** An immutable file with a part of the store. Its changes are replayed before its page. */
export interface Segment {
  readonly changes: readonly InstanceChanges[];
  /** The weight of each element of `changes`, stored so that startup need not measure them. */
  readonly weights: readonly number[];
  readonly page: Pick<Page, "rows" | "leases">;
}

/** Names a series of segments, and has the changes after them. */
export interface Series {
  /** Series and journals are numbered in the order in which they were begun. */
  readonly generation: number;
  /** The number of the first segment, and of the one after the last. */
  readonly first: number;
  readonly next: number;
  readonly tail: readonly InstanceChanges[];
}

/** Names a journal file. */
export interface JournalId {
  readonly generation: number;
  /** How often each of its records is written. */
  readonly copies: number;
}

/** Says where the keys and leases of a checkpoint are, and the saves after it. */
export interface LogState extends Series {
  /** A random ID that names the directory of the files. A state file that was moved away thus keeps its own. */
  readonly directory: string;
  /** The first instance from which on the series has all changes. */
  readonly historyFrom: number;
  /** Absent until a node has saved on top of this checkpoint. */
  readonly journal?: JournalId;
}

/** A place in a journal file. */
export interface Position {
  readonly offset: number;
  /** The number of records before it. */
  readonly records: number;
  /** Whether one of those has a damaged copy. */
  readonly isDegraded: boolean;
}

export const START: Position = { offset: 0, records: 0, isDegraded: false };

/** Its methods throw `StateDamage` if a file is missing or damaged. */
export interface LogReader {
  read(directory: string, name: string): Segment;
  /** Passes on the text of each record, and returns the position after the last. */
  readJournal(directory: string, journal: JournalId, onRecord: (text: string) => void): Position;
}

export function segmentName(generation: number, number: number): string {
  return `${generation}-${String(number).padStart(8, "0")}`;
}

export function segmentNames({ generation, first, next }: Omit<Series, "tail">): string[] {
  return Array.from({ length: next - first }, (_, index) => segmentName(generation, first + index));
}

export function journalName({ generation }: Pick<JournalId, "generation">): string {
  return `${generation}-journal`;
}

export function generationOf(name: string): number {
  return parseInt(name);
}

export function isJournal(name: string): boolean {
  return name === journalName({ generation: generationOf(name) });
}
