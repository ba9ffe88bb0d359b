// Beside each recorded state directory or backup `NAME`, `NAME.expected.json` has what a real release made of it. For
// the recordings that existed then, the last release that could run them all did so on every majority of their files.
import { loadRows } from "../../src/node/log/change_log.ts";
import { MISSING, type Summary } from "../../src/store/snapshot.ts";
import type { StoredLease } from "../../src/store/rows/changes.ts";
import type { Contents } from "../../src/store/rows/contents.ts";
import type { Row } from "../../src/store/steps.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { SegmentStore } from "../../src/system/storage/segment_files.ts";
import { here } from "./recordings.ts";

export interface Stored {
  readonly rows: readonly Row[];
  readonly leases: readonly StoredLease[];
}

export interface Expected extends Partial<Stored> {
  /** In place of rows: what a machine without collections has saved. */
  readonly opaque?: unknown;
  /** The source of the recorded state machine. */
  readonly machine?: readonly string[];
  /** What the client was told about the last write. */
  readonly lastAnswer?: { readonly outcome: string; readonly instanceNumber?: number };
}

export function expectedOf<T = Expected>(recording: string): T {
  return JSON.parse(Deno.readTextFileSync(new URL(`${recording}.expected.json`, here)));
}

/** Returns the rows and leases in a state file, without its vote. */
export function storedIn(path: string): Stored {
  const { snapshot } = loadRows(readState(path)!.state, new SegmentStore(path));
  const { rows, leases } = (snapshot as Summary)[MISSING] as Contents;
  return { rows: rows.list, leases: leases.list };
}

/** Returns what a backup keeps of a row. */
export function itemOf([key, value, , , , attributes]: Row): unknown[] {
  return attributes === undefined ? [key, value] : [key, value, attributes];
}
