// Beside each recorded state directory or backup `NAME`, `NAME.expected.json` has what a real release made of it. For
// the recordings that existed then, the last release that could run them all did so on every majority of their files.
import type { StoredLease } from "../../src/store/rows/changes.ts";
import type { Row } from "../../src/store/steps.ts";
import { here } from "./recordings.ts";
import { savedContents } from "../support/saved_state.ts";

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
  const { rows, leases } = savedContents(path);
  return { rows: rows.list, leases: leases.list };
}

/** Returns what a backup keeps of a row. */
export function itemOf([key, value, , , , attributes]: Row): unknown[] {
  return attributes === undefined ? [key, value] : [key, value, attributes];
}
