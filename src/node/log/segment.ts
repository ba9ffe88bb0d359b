// The change log as plain data: immutable segment files, and the part in the state file.
import type { InstanceChanges, Page } from "../../store/rows/changes.ts";

/**
 * Changes in order, and then a page as it was when the segment was written. Later changes may therefore be older than
 * the page.
 */
export interface Segment {
  readonly changes: readonly InstanceChanges[];
  /** The weight of each element of `changes`, stored so that startup need not measure them. */
  readonly weights: readonly number[];
  readonly page: Page;
  readonly pageWeight: number;
  /**
   * The instance in the state file when the segment was written. It reveals a state file that is older than its
   * segments.
   */
  readonly savedAt: number;
  /** How often the pages have covered all keys, including this one. */
  readonly sweeps: number;
}

/** Names the segments that hold the keys and leases of a state, and has the changes after them. */
export interface LogState {
  /** A random ID that names the directory of the segments. A state file that was moved away thus keeps its own. */
  readonly directory: string;
  /** Counts the logs in that directory. A store that replaces another begins a new one. */
  readonly generation: number;
  /** The number of the first segment, and of the one after the last. */
  readonly first: number;
  readonly next: number;
  /** The first instance from which on the log has all changes. */
  readonly historyFrom: number;
  /** The changes that are in no segment yet. */
  readonly tail: readonly InstanceChanges[];
}

/** The host's segment files. */
export interface SegmentFiles {
  /** Throws `StateDamage` if the segment is missing, or has no intact copy. */
  read(directory: string, name: string): Segment;
  /** Writes a segment in the background, and calls `done` when it is durable. */
  write(directory: string, name: string, segment: Segment, done: (error: Error | null) => void): void;
  /** Deletes a segment, which may return after a crash. A failure is ignored. */
  remove(directory: string, name: string): void;
  /** Returns the names of all segments in the directory. */
  list(directory: string): string[];
  /** Deletes all files of the directory except these segments. It is called only at startup. */
  keepOnly(directory: string, names: readonly string[]): void;
}

export function segmentName(generation: number, number: number): string {
  return `${generation}-${String(number).padStart(8, "0")}`;
}

export function segmentNames({ generation, first, next }: LogState): string[] {
  return Array.from({ length: next - first }, (_, index) => segmentName(generation, first + index));
}
