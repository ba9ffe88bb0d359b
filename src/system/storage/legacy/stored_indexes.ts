// Release 0.7 stored the entries of indexes as rows. Nodes now compute them, and would never delete such rows.
import { type LogReader, type LogState, segmentNames } from "../../../node/log/files.ts";
import { tryParse } from "../../../common/json.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import { type Change, isKeyChange } from "../../../store/rows/changes.ts";

/** This prefix matches both `.index/` and `.indexed/`. */
const INDEX_ROWS = `${MACHINE_PREFIX}.index`;

/** Returns the value of a machine's row once its indexes are not stored; `null` if the row goes. */
export function withoutStoredIndexes(key: string, value: string): string | null {
  if (key.startsWith(INDEX_ROWS)) return null;
  if (key !== LAYOUT_KEY) return value;
  const { indexes, steps, derived, deploy } = Object(tryParse(value));
  if (derived === true || !Array.isArray(steps)) return value;
  const unfilled = Object.keys(Object(indexes));
  const remaining = steps.filter((step) => step?.kind !== "index");
  if (unfilled.length === 0 && remaining.length === steps.length) return value;
  // This is the row that 0.9 writes when it drops the indexes.
  return JSON.stringify({ indexes, unfilled, steps: remaining, ...(unfilled.length > 0 && { derived: true }), deploy });
}

/** Replays the log of a machine for those rows only, with one segment in memory at a time. Throws `StateDamage`. */
export function hasStoredIndexes(log: LogState, files: Pick<LogReader, "read">): boolean {
  const keys = new Set<string>();
  const replay = (changes: readonly Change[]) => {
    for (const [key, value] of changes.filter(isKeyChange)) {
      if (value !== null && withoutStoredIndexes(key, value) !== value) keys.add(key);
      else keys.delete(key);
    }
  };
  for (const name of segmentNames(log)) {
    const segment = files.read(log.directory, name);
    for (const [, changes] of segment.changes) replay(changes);
    replay(segment.page.rows);
  }
  for (const [, changes] of log.tail) replay(changes);
  return keys.size > 0;
}
