// Inspects the segment directories of a local node. It holds one segment in memory at a time, and changes nothing.
import { type LogState, segmentNames } from "../../node/log/segment.ts";
import { join } from "../../system/platform/paths.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { exists } from "../../system/storage/atomic_file.ts";
import { readState } from "../../system/storage/saved_state.ts";
import { SegmentStore } from "../../system/storage/segment_files.ts";
import { REAL_HOST } from "../../system/storage/state_store.ts";
import type { Notice } from "../../client/diagnosis/findings.ts";
import { quoted } from "../shared/self.ts";

/** How long one node's segments are read. `doctor` must end soon, however large the store is. */
const READ_MS = 400;

/**
 * Looks for every segment, and verifies as many as time allows. Returns how many were not read. Throws `StateDamage`.
 */
export function checkSegments(statePath: string, log: LogState, readMs: number = READ_MS): number {
  const store = new SegmentStore(statePath);
  const untilMs = performance.now() + readMs;
  let unread = 0;
  for (const name of segmentNames(log)) {
    // Once the time is up, only check that a segment exists. A missing one is still read, to throw the error that a
    // start would.
    if (performance.now() >= untilMs && exists(REAL_HOST, store.pathOf(log.directory, name))) unread++;
    else store.read(log.directory, name);
  }
  return unread;
}

/** Reports the node's segment directories that its state file does not name. */
export function leftoversOf(name: string, statePath: string, isRunning: boolean): Notice[] {
  try {
    const state = readState(statePath)?.state;
    // Until its first log is saved, a running node may fill a directory that the file does not name yet.
    if (isRunning && state?.log === undefined) return [];
    return new SegmentStore(statePath).otherDirectories(state?.log?.directory ?? state?.memory ?? "").map((path) => {
      const text = `${path} (${formatBytes(sizeOf(path))}) holds the keys of an earlier state file of node ${name}`;
      const next = `unless you still want to recover from that file, delete it: rm -r ${quoted(path)}`;
      return { kind: "unused_segments", node: name, text, next };
    });
  } catch {
    // Without a readable state file, nobody can tell which directory is in use.
    return [];
  }
}

function sizeOf(directory: string): number {
  const sizes = [...Deno.readDirSync(directory)].map(({ name }) => Deno.lstatSync(join(directory, name)).size);
  return sizes.reduce((sum, size) => sum + size, 0);
}
