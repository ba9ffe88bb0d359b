// Holds the actions and timers that may have run in the part of the old cluster's history that is lost.
import { MIN_LEAD_MS } from "../../backup/clock_correction.ts";
import type { Items } from "../../backup/item.ts";
import { END_OF_OWN_ROWS, type RestoredWork, restoredWork, type WorkCounts } from "../../backup/restored_work.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import type { ChainState } from "../../store/chain_state.ts";
import { type ClusterConfiguration, UNNAMED } from "../../system/config/configuration.ts";

interface Options {
  readonly holdActions?: boolean;
  readonly role: Role;
  warn(text: string): void;
}

/**
 * Whether the new cluster takes the place of the source's, or is a copy that runs beside it, like staging. Only their
 * names show that.
 */
type Role = "successor" | "copy" | "unknown";

export function roleOf(sourceCluster: string | undefined, { cluster }: ClusterConfiguration): Role {
  return !sourceCluster || sourceCluster === cluster ? "successor" : "copy";
}

/** A client that connects over HTTP knows no name, so its backups look like those of an unnamed cluster. */
export function roleOfBackup(sourceCluster: string | undefined, configuration: ClusterConfiguration): Role {
  return sourceCluster === UNNAMED ? "unknown" : roleOf(sourceCluster, configuration);
}

/**
 * Unless it is a copy, the new cluster takes the place of the old one, so its timers derive the same IDs for their
 * actions. `reached` is the time from which it continues, if it has one.
 */
export function recoveredWork(
  source: Items,
  clusterId: string | undefined,
  { holdActions, role, warn }: Options,
  reached = 0,
): RestoredWork {
  // A clock that is behind the copy says nothing about how long the old cluster has run on.
  const holdsAll = holdActions || role !== "successor" || clusterId === undefined || reached > Date.now() + MIN_LEAD_MS;
  const now = Math.max(Date.now(), reached);
  return restoredWork(source, { now, holds: holdsAll ? "all" : "due", salt: role === "copy" ? null : clusterId, warn });
}

/** Rewrites the rows of a state file's machine in this instance. */
export function holdWorkIn(state: ChainState, instanceNumber: number, options: Options): WorkCounts | undefined {
  const { contents, rows } = state.store;
  if (rows.get(MACHINE_PREFIX) === undefined) return undefined;
  const old = new Map<string, string>();
  for (const [key, value] of rows.from(MACHINE_PREFIX)) {
    if (key >= END_OF_OWN_ROWS) break;
    old.set(key, value);
  }
  const items = Array.from(old, ([key, value]) => ({ key, value }));
  using work = recoveredWork({ count: items.length, items: () => items }, state.clusterId, options, state.now);
  for (const { key, value } of work.items()) {
    if (old.get(key) !== value) contents.replay([[key, value, instanceNumber]]);
    old.delete(key);
  }
  for (const key of old.keys()) contents.replay([[key, null, instanceNumber, 0]]);
  return work;
}
