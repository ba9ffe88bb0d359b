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
  const earlier = earlierCopies(store);
  const named = [...earlier.values()].map((directory) => logDirectory(path, directory));
  const unnamed = checkpoint === null ? files.otherDirectories().filter((other) => !named.includes(other)) : [];
  // If there are several, one belongs to a state file that an operator has kept.
  const own = unnamed.length === 1 ? unnamed[0]! : null;
  // Until the node has its data again, the earlier files may be the last that have it.
  const hadData = checkpoint === null ? own !== null && files.hasSegments(own) : checkpoint.instanceNumber !== 0;
  for (const [copy, directory] of hadData ? earlier : []) {
    if (directory !== checkpoint?.log?.directory) files.keepOnly(directory, []);
    removeIfExists(machine, copy);
  }
  if (own !== null) cleanUp(() => machine.files.renameSync(own, logDirectory(path, UNNAMED)));
  return copyAside(store, "damaged");
}

/** Returns the paths of the state files that earlier healings have kept, each with the ID of its log directory. */
function earlierCopies({ path, machine }: StateStore): Map<string, string> {
  const copies = new Map<string, string>();
  for (let copy; exists(machine, copy = `${path}.damaged-${copies.size + 1}`);) {
    const text = decodeStateFile(readAllBlocks(machine, copy)!);
    copies.set(copy, ignoreErrors(() => JSON.parse(text!).log.directory) ?? UNNAMED);
  }
  return copies;
}
