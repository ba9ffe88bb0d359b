// A file that says that a recovery has replaced a node's cluster. Without it, old nodes that restart while the new
// cluster is down would form their old quorum, and acknowledge writes that vanish.
import { ignoreErrors } from "../platform/errors.ts";
import { dirname } from "../platform/paths.ts";
import { quoted } from "../platform/shell.ts";
import { closing, inheritOwner, openFile, readIfExists, step, syncDirectory, writeAll } from "./atomic_file.ts";
import { logDirectory } from "./log_directory.ts";
import { nameToSetAside, type StateStore } from "./state_store.ts";

/**
 * Its name has the storage ID, so it does not hinder a new state file, and applies again if the old one is put back.
 */
export class ReplacementMarker {
  readonly #path: string;

  constructor(private readonly state: Pick<StateStore, "path" | "machine">, storageId: string) {
    this.#path = logDirectory(state.path, storageId).replace(/log$/, "replaced");
  }

  /** Returns why the node has stopped; `null` if there is no marker. Throws a `StateError`. */
  read(): string | null {
    const bytes = readIfExists(this.state.machine, this.#path);
    if (bytes === null) return null;
    return new TextDecoder().decode(bytes).trim() || "this node stops, because its cluster was replaced by a recovery";
  }

  /** Creates the marker durably. Throws a `StateError`. */
  write(reason: string): void {
    const { machine } = this.state;
    closing(openFile(machine, this.#path, { write: true, create: true, mode: 0o600 }), (file) => {
      inheritOwner(machine, this.#path);
      // An empty file counts too, and fits on a full disk.
      ignoreErrors(() => writeAll(file, new TextEncoder().encode(`${reason}\n`)));
      step("sync", this.#path, () => file.syncSync());
    });
    syncDirectory(machine, dirname(this.#path));
  }

  /** The operator's two choices. */
  get advice(): string {
    const { path, machine } = this.state;
    return `To join the other cluster, run mv -i ${quoted(path)} ${
      quoted(nameToSetAside(path, "before-recovery", machine))
    }, and ` +
      "start this node again. To keep this node's cluster instead, stop the nodes of the other one and move their " +
      "state files away, give the earlier state files (*.before-recovery-*) their names back, " +
      `run rm ${quoted(this.#path)}, delete the *.replaced files of its peers too, and start all nodes`;
  }
}
