// What backups consist of. All streams of items are in key order, and have each key once.
import { DEFAULT_QUOTA_BYTES, MAX_QUOTA_BYTES } from "../store/limits.ts";
import { valueBytes } from "../store/sizes.ts";
import type { SetStep } from "../store/steps.ts";
import { attributeBytes, CONTENT_NAMES, type ContentAttributes } from "../store/rows/row.ts";

/** A key with what a backup keeps of it. The unnamed value has the empty key. */
export type Item = Pick<SetStep, "key" | "value"> & ContentAttributes;

/** The attributes that have a section of texts in a backup. The section `binary` holds values instead. */
export const TEXT_ATTRIBUTES = CONTENT_NAMES.filter((name) => name !== "binary");

/** Where a backup comes from. Edited files may lack any of this. */
export interface Origin {
  readonly cluster?: string;
  /** The ID of the cluster. */
  readonly cluster_id?: string;
  /** The items are the store at the start of this instance. */
  readonly instance?: number;
  /** Omitted if it is the default. */
  readonly quota?: number;
  /** The items are only the keys that begin with this. */
  readonly prefix?: string;
  /**
   * The name of the state machine whose keys are among the items. In other clusters, the same keys are ordinary ones.
   */
  readonly backup_machine?: string;
  /**
   * A checksum of the other fields and the items. It is not named `checksum`, which other JSON that is imported may
   * contain too.
   */
  readonly backup_checksum?: string;
}

/** Items that can be read more than once. */
export interface Items {
  readonly count: number;
  /** The keys of the lists whose elements are items, as in `KEY/0`. Each replaces the stored list as a whole. */
  readonly lists?: readonly string[];
  items(): Iterable<Item>;
}

/** The checked contents of a file or directory. They can be read until they are disposed. */
export interface Backup extends Items, Disposable {
  /** The path, or another name for messages. */
  readonly source: string;
  readonly origin: Origin;
  /** The system that exported this file, if it was not paxos. */
  readonly peer?: "consul" | "etcd";
  /** Whether the checksum matches, if there is one. */
  readonly isIntact?: boolean | undefined;
}

export interface ReadOptions {
  warn(text: string): void;
  readonly onProgress?: OnProgress;
}

/** Reports how much of a long task is done. `total` is `null` if it is unknown. */
export type OnProgress = (task: string, done: number, total: number | null) => void;

/** Returns an upper bound on the size of a step that writes the item. */
export function stepBytes(item: Item): number {
  return valueBytes(item.key) + valueBytes(item.value) + STEP_BYTES + attributeBytes(item);
}

/**
 * An upper bound on a step's field names. It also covers the revisions stored with a key, which count towards
 * `MAX_CHANGE_BYTES`.
 */
const STEP_BYTES = 50;

/** Returns the preferred quota if the data fits, and otherwise whole megabytes with a quarter to spare. */
export function quotaFor(bytes: number, preferred: number = DEFAULT_QUOTA_BYTES): number {
  return bytes <= preferred ? preferred : Math.min(Math.ceil(1.25 * bytes / 1e6) * 1e6, MAX_QUOTA_BYTES);
}
