import { readSavedStore } from "../backup/saved_store.ts";
import { standaloneOf } from "../machine/define/standalone.ts";
import { DEFAULT_QUOTA_BYTES } from "../store/limits.ts";
import { PLACE } from "../store/state_machine.ts";
import type { MachineInstance } from "./run_options.ts";

/**
 * Replaces the data of a machine without a cluster with a backup or a point of an archive, runs its migrations, and
 * returns it. `at` selects the point like `paxos restore --at`, so a number is a revision.
 *
 * The machine's clock is `now`, or else the time of the point or the modification time of the backup. No timer runs
 * before `setTime`. Nothing is held by default, because no worker can reach the machine. With `holdActions`, the
 * backup's actions, and those that its timers schedule, are held until `.timers.retry` releases them.
 *
 * @throws {Error} If the file is invalid or does not fit the machine, if a migration or an index fails, or if an item
 * does not fit a schema or a unique index.
 */
export function load<M extends MachineInstance>(
  machine: M,
  path: string,
  options: { readonly now?: number; readonly holdActions?: boolean; readonly at?: Date | string | number } = {},
): M {
  const standalone = standaloneOf(machine);
  const { definition: { name, version }, catalog: { model }, limits } = standalone;
  if (typeof path !== "string") throw new TypeError("load needs the path of a backup, as a string");
  if (!Number.isSafeInteger(options.now ?? 0)) {
    throw new Error(`the time is ${options.now}: use whole Unix milliseconds`);
  }
  const { rows, now, instance = 0, quota = DEFAULT_QUOTA_BYTES } = readSavedStore(
    path,
    { name, version },
    model,
    { ...options, at: textOfPoint(options) },
  );
  limits.quota = standalone.hasNodeLimits ? quota : Infinity;
  // A command's `id` comes from the instance number, and must not repeat one that is in the data.
  standalone[PLACE] = { instanceNumber: instance, position: 0, now };
  standalone.restore(rows);
  standalone.runMaintenance();
  standalone.checkItems(true);
  return machine;
}

function textOfPoint(options: { readonly at?: Date | string | number }): string | undefined {
  if (!("at" in options)) return undefined;
  const { at } = options;
  // An unset variable must not select the latest point.
  const text = typeof at === "string" || typeof at === "number" ? String(at) : at?.toJSON?.();
  if (typeof text === "string") return text;
  throw new TypeError(`at is ${at}: pass a Date, a time as text, a revision or "latest"`);
}
