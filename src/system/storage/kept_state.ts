// Keeps a copy of a store that the cluster contradicts, before the node replaces it. It may be the only right one.
import { linkSync, rmSync } from "node:fs";
import { segmentNames } from "../../node/log/segment.ts";
import { dirname, join } from "../platform/paths.ts";
import { quoted } from "../platform/shell.ts";
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import { exists, type Machine, makeDirectory, syncDirectory, temporaryPath, writeAtomically } from "./atomic_file.ts";
import { readState } from "./saved_state.ts";
import { SegmentStore } from "./segment_files.ts";
import type { StateStore } from "./state_store.ts";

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

/** Copies the state file and its segments. Returns `false`, and does nothing, if an earlier copy exists. */
export function keepState({ path, machine }: StateFile): boolean {
  const directory = keptDirectory(path);
  const unfinished = temporaryPath(keptDirectory(path));
  if (exists(machine, directory)) return false;
  const discard = () => exists(machine, unfinished) && rmSync(unfinished, { recursive: true });
  const copyPath = pathIn(unfinished, path);
  discard();
  try {
    makeDirectory(machine, unfinished);
    writeAtomically(machine, copyPath, machine.files.readFileSync(path));
    const { log } = readState(copyPath)!.state;
    const from = new SegmentStore(path);
    const to = new SegmentStore(copyPath);
    const links = log ? segmentNames(log).map((name) => [from, to].map((at) => at.pathOf(log.directory, name))) : [];
    for (const [source, target] of links) link(machine, source!, target!);
    if (links.length > 0) syncDirectory(machine, dirname(links[0]![1]!));
    machine.files.renameSync(unfinished, directory);
    syncDirectory(machine, dirname(directory));
    return true;
  } finally {
    discard();
  }
}

/** Segments never change, so a hard link will do, which takes neither time nor space. */
function link(machine: Machine, source: string, target: string): void {
  makeDirectory(machine, dirname(target));
  try {
    linkSync(source, target);
  } catch {
    writeAtomically(machine, target, machine.files.readFileSync(source));
  }
}

function keptDirectory(statePath: string): string {
  return statePath.replace(/\.json$/, ".kept");
}

function pathIn(directory: string, statePath: string): string {
  return join(directory, statePath.slice(dirname(statePath).length + 1));
}
