// Keeps a copy of a store that the cluster contradicts, before the node replaces it. It may be the only right one.
import { rmSync } from "node:fs";
import { isJournal } from "../../node/log/files.ts";
import { asError, ConfigurationError, ignoreErrors, StateError } from "../platform/errors.ts";
import { dirname, join } from "../platform/paths.ts";
import { quoted } from "../platform/shell.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import {
  absentAsNull,
  exists,
  makeDirectory,
  openFile,
  removeIfExists,
  syncDirectory,
  temporaryPath,
  writeAtomically,
} from "./atomic_file.ts";
import { LogDirectories, logDirectory } from "./log_directory.ts";
import { readState } from "./saved_state.ts";
import { linkOrCopy, type StateStore } from "./state_store.ts";

type StateFile = Pick<StateStore, "path" | "machine">;

/** Returns a diagnostic about the copy that `keepState` has made, for as long as that exists. */
export function keptStateTroubles(name: string, { path, machine }: StateFile): Diagnostic[] {
  const kept = pathIn(keptDirectory(path), path);
  if (!exists(machine, dirname(kept))) return [];
  const command = `paxos recover ${name} --from ${quoted(kept)}`;
  const text = `node ${name} had keys that the others contradict, so it has kept its former state`;
  const next = `if they were restored from older copies, \`${command}\` goes back to it, ` +
    `and discards what they have chosen since; afterwards, or if you do not need it, delete ${dirname(kept)}`;
  return [diagnostic("kept_state", name, text, next)];
}

/**
 * Copies the state file and its log directory, which has this ID. Throws if that fails, or if a copy of another state
 * is in the way. The copy is then still owed: by the next start, the others may no longer reveal the contradiction.
 */
export function keepState(file: StateFile, id: string): void {
  const { path, machine } = file;
  const marker = markerPath(path, id);
  try {
    // An empty file fits on a full disk.
    openFile(machine, marker, { write: true, create: true, mode: 0o600 }).close();
    syncDirectory(machine, dirname(marker));
    copyState(file, id);
    removeIfExists(machine, marker);
  } catch (error) {
    throw new ConfigurationError(
      `The other nodes contradict the keys of ${path}, and this node cannot keep a copy of them. ` +
        `To fetch theirs without one, move that file away. The cause: ${asError(error).message}`,
    );
  }
}

/** Makes the copy that an earlier run has failed to make, if there is one. Throws like `keepState`. */
export function keepOwedState(file: StateFile, id: string): void {
  if (exists(file.machine, markerPath(file.path, id))) keepState(file, id);
}

function copyState({ path, machine }: StateFile, id: string): void {
  const directory = keptDirectory(path);
  const unfinished = temporaryPath(keptDirectory(path));
  if (exists(machine, directory)) {
    // The node may have restarted before it had fetched the store.
    if (ignoreErrors(() => identityOf(pathIn(directory, path)) === identityOf(path))) return;
    throw new StateError(`${directory} holds an earlier state. Move or delete it, then start the node again.`);
  }
  const discard = () => exists(machine, unfinished) && rmSync(unfinished, { recursive: true });
  const from = new LogDirectories(path, machine);
  const to = new LogDirectories(pathIn(unfinished, path), machine);
  discard();
  try {
    makeDirectory(machine, logDirectory(to.statePath, id));
    writeAtomically(machine, to.statePath, machine.files.readFileSync(path));
    // A file that the state no longer needs may be deleted meanwhile.
    for (const name of from.list(id)) {
      const source = from.pathOf(id, name);
      const target = to.pathOf(id, name);
      if (!isJournal(name)) linkOrCopy(machine, source, target);
      else absentAsNull(() => writeAtomically(machine, target, machine.files.readFileSync(source)));
    }
    syncDirectory(machine, logDirectory(to.statePath, id));
    machine.files.renameSync(unfinished, directory);
    syncDirectory(machine, dirname(directory));
  } finally {
    discard();
  }
}

/** Returns what tells one saved store from another. */
function identityOf(statePath: string): string {
  const { memory, instanceNumber, snapshot: { digest } } = readState(statePath)!.state;
  return JSON.stringify([memory, instanceNumber, digest]);
}

function markerPath(statePath: string, id: string): string {
  return logDirectory(statePath, id).replace(/log$/, "contradicted");
}

function keptDirectory(statePath: string): string {
  return statePath.replace(/\.json$/, ".kept");
}

function pathIn(directory: string, statePath: string): string {
  return join(directory, statePath.slice(dirname(statePath).length + 1));
}
