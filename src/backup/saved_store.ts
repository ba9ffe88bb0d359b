// Reads a whole backup into memory, for a machine without a cluster.
import { statSync } from "node:fs";
import { MACHINE_PREFIX } from "../machine/machine_keys.ts";
import type { DataModel } from "../machine/program.ts";
import type { RunningMachine } from "../store/snapshot.ts";
import { createRow, pickContent } from "../store/rows/row.ts";
import { revisionAt, type Row } from "../store/steps.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
import { readIfArchive } from "./archive/reader.ts";
import {
  firstMachineItem,
  headerProblem,
  layoutOf,
  layoutProblem,
  machineOf,
  withoutIndexRows,
} from "./machine_header.ts";
import { decodeChunks, fileInput } from "./input.ts";
import type { Backup, Origin } from "./item.ts";
import { JsonScanner } from "../system/config/json_scanner.ts";
import { readBackup } from "./reader.ts";
import { type RestoredWork, restoredWork } from "./restored_work.ts";

interface SavedStore extends Origin {
  readonly rows: readonly Row[];
  /**
   * The given time, or else that of the archive's point or the backup's file. A backup has no field for its own.
   */
  readonly now: number;
}

/** Throws a `ConfigurationError` if the file is invalid, or if the machine cannot use it. */
export function readSavedStore(
  path: string,
  machine: RunningMachine,
  model: DataModel,
  options: { readonly now?: number; readonly holdActions?: boolean; readonly at?: string | undefined },
): SavedStore {
  const input = fileInput(path, "the backup", "Name a file that `paxos backup` wrote");
  const text = decodeChunks({ ...input, ifCompressed: "Unpack it with gunzip first" });
  let backup: Backup | undefined;
  let work: RestoredWork | undefined;
  try {
    const archived = readIfArchive(path, options.at, { warn: console.warn });
    backup = archived ?? readBackup(new JsonScanner(text, path), { warn: console.warn });
    const problem = mismatch(backup, machine, model);
    if (problem !== null) throw new ConfigurationError(`Cannot load ${path}: ${problem}.`);
    const now = options.now ?? archived?.point.time ?? Math.floor(statSync(path).mtimeMs);
    work = restoredWork(backup, { now, holds: options.holdActions ? "all" : "nothing", warn: console.warn });
    const revision = revisionAt(0);
    const rows = Array.from(
      withoutIndexRows(work).items(),
      (item) => createRow(item.key, item.value, revision, revision, pickContent(item)),
    );
    return { ...backup.origin, rows, now };
  } finally {
    text.return();
    backup?.[Symbol.dispose]();
    work?.[Symbol.dispose]();
  }
}

function mismatch(backup: Backup, { name, version }: RunningMachine, model: DataModel): string | null {
  const first = firstMachineItem(backup);
  const saved = machineOf(first);
  const problem = headerProblem(backup.origin, first);
  if (problem !== null) return problem;
  if (saved === null) return `it has no state machine: use a backup, or an export of all of ${MACHINE_PREFIX}`;
  if (saved.name !== name || saved.version > version) {
    return `it holds version ${saved.version} of ${saved.name}, and the machine is version ${version} of ${name}: ` +
      "pass the machine that has written it, or a later version of it";
  }
  return layoutProblem("the machine", model, saved.version, layoutOf(backup));
}
