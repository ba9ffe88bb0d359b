// Keeps the files of a node that heals, in place of those that its previous healing has kept.
import type { NodeState } from "../../node/node_state.ts";
import { ignoreErrors } from "../platform/errors.ts";
import { cleanUp, exists, readAllBlocks, removeIfExists } from "./atomic_file.ts";
import { logDirectory } from "./log_directory.ts";
import type { LogStore } from "./log_store.ts";
import { copyAside, decodeStateFile, type StateStore } from "./state_store.ts";

/** The ID that the log directory of an unreadable state file gets, so that the next healing finds it. */
const UNNAMED = "damaged";

/** Returns the path of the state file's copy. `checkpoint` is its content; `null` if that is unreadable. */
export function keepDamagedFiles(store: StateStore, files: LogStore, checkpoint: NodeState | null): string {
  const { path, machine } = store;
  // Until the node has its data again, the earlier files may be the last that have it.
  const mayRemove = checkpoint?.instanceNumber !== 0;
  for (let count = 1, copy; mayRemove && exists(machine, copy = `${path}.damaged-${count}`); count++) {
    const text = decodeStateFile(readAllBlocks(machine, copy)!);
    const directory: string = ignoreErrors(() => JSON.parse(text!).log.directory) ?? UNNAMED;
    if (directory !== checkpoint?.log?.directory) files.keepOnly(directory, []);
    removeIfExists(machine, copy);
  }
  // If there are several, one belongs to a state file that an operator has kept.
  const [only, ...others] = checkpoint === null ? files.otherDirectories() : [];
  if (only && others.length === 0) cleanUp(() => machine.files.renameSync(only, logDirectory(path, UNNAMED)));
  return copyAside(store, "damaged");
}
