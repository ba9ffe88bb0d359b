import { loadState } from "../../src/node/log/replay.ts";
import type { NodeState } from "../../src/node/node_state.ts";
import type { Contents } from "../../src/store/rows/contents.ts";
import { MISSING, type Summary } from "../../src/store/snapshot.ts";
import { LogDirectories } from "../../src/system/storage/log_directory.ts";
import { readStoredFile } from "../../src/system/storage/legacy/stored_file.ts";

/** Returns the last saved state of a node with its keys, as `restore` takes it. */
export function loadSaved(path: string): NodeState {
  return loadState(readStoredFile(path)!.state as NodeState, new LogDirectories(path)).state;
}

/** Returns the keys and leases that a node has saved, without its vote. */
export function savedContents(path: string): Contents {
  return (loadSaved(path).snapshot as Summary)[MISSING] as Contents;
}
