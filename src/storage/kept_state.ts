// Keeps a copy of a store that the cluster contradicts, before the node replaces it. It may be the only right one.
import { existsSync, rmSync } from "node:fs";
import { segmentNames } from "../node/log/segment.ts";
import { dirname, join } from "../platform/paths.ts";
import { quoted } from "../platform/shell.ts";
import type { Diagnostic } from "../protocol/diagnostic.ts";
import { makeDirectory, syncDirectory, syncFile, temporaryPath } from "./atomic_file.ts";
import { readState } from "./saved_state.ts";
import { SegmentStore } from "./segment_files.ts";
import { REAL_HOST } from "./state_store.ts";

/** Reports the copy until it is deleted. */
export function keptStateTroubles(name: string, statePath: string): Diagnostic[] {
  const path = keptPath(statePath);
  if (!existsSync(path)) return [];
  const text =
    `node ${name} had keys that the others contradict, so it has kept its former state: if they were restored from older ` +
    `copies, \`paxos recover ${name} --from ${
      quoted(path)
    }\` goes back to it, and discards what they have chosen since; ` +
    `afterwards, or if you do not need it, delete ${dirname(path)}`;
  return [{ kind: "other", code: "kept_state", about: name, text }];
}

function keptPath(statePath: string): string {
  return join(statePath.replace(/\.json$/, ".kept"), nameOf(statePath));
}

/** Copies the state file and its segments. An earlier copy stays instead, and the result is `false`. */
export function keepState(statePath: string): boolean {
  const directory = dirname(keptPath(statePath));
  if (existsSync(keptPath(statePath))) return false;
  const unfinished = temporaryPath(directory);
  const discard = (path: string) => rmSync(path, { recursive: true, force: true });
  const copyPath = join(unfinished, nameOf(statePath));
  [directory, unfinished].forEach(discard);
  try {
    makeDirectory(REAL_HOST, unfinished);
    copy(statePath, copyPath);
    const { log } = readState(copyPath)!.state;
    const [from, to] = [new SegmentStore(statePath), new SegmentStore(copyPath)];
    for (const name of log === undefined ? [] : segmentNames(log)) {
      const [source, target] = [from.pathOf(log!.directory, name), to.pathOf(log!.directory, name)];
      makeDirectory(REAL_HOST, dirname(target));
      try {
        // Segments never change, so a link takes neither time nor space.
        Deno.linkSync(source, target);
      } catch {
        copy(source, target);
      }
    }
    if (log !== undefined && log.next > log.first) syncDirectory(REAL_HOST, dirname(to.pathOf(log.directory, "")));
    syncDirectory(REAL_HOST, unfinished);
    Deno.renameSync(unfinished, directory);
    syncDirectory(REAL_HOST, dirname(directory));
    return true;
  } finally {
    discard(unfinished);
  }
}

function nameOf(path: string): string {
  return path.slice(dirname(path).length + 1);
}

function copy(from: string, to: string): void {
  Deno.copyFileSync(from, to);
  syncFile(REAL_HOST, to);
}
