import { readText } from "../config/text_file.ts";
import { Members } from "../state/members.ts";
import { ChainState } from "../state/chain_state.ts";
import { NEWEST_VERSION } from "../state/rules.ts";
import { ConfigurationError } from "../platform/errors.ts";
import type { Survivor } from "../storage/recovery.ts";
import { itemsOf, parseBackup } from "./backup_file.ts";

/** Loads a backup into a state. `writtenAt` maps the backup's instance to one that the old cluster never reached, for the ETags. */
export function survivorOfBackup(
  path: string,
  writtenAt: (instanceNumber: number) => number,
  warn: (text: string) => void,
): Survivor {
  const backup = parseBackup(readText(path, "the backup", "Name a state file or a backup"), path, warn);
  const { instance: instanceNumber = 0 } = backup;
  const steps = itemsOf(backup).map((item) => ({ op: "set", ...item } as const));
  const state = new ChainState(new Members([]));
  state.apply({ version: NEWEST_VERSION }, 0);
  const [result] = state.apply(
    { updates: [{ value: null, steps, session: [0, "recovery", 1] }] },
    writtenAt(instanceNumber),
  );
  if (!result!.applied) throw new ConfigurationError(`Cannot load ${path}: ${result!.result}.`);
  return { instanceNumber, snapshot: state.save() };
}
