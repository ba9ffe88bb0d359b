// Configurations that name neither a cluster nor a state directory all lead to the same state files. A file beside each
// records the project that uses it, so that no other reads or overwrites its data.
import { resolve } from "node:path";
import process from "node:process";
import { type ClusterConfiguration, fileOf, UNNAMED } from "../../system/config/configuration.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import {
  exists,
  readIfExists,
  removeIfExists,
  temporaryPath,
  writeAtomically,
} from "../../system/storage/atomic_file.ts";
import { REAL_HOST } from "../../system/storage/state_store.ts";

/**
 * Returns the path that identifies a project, if it needs one to keep its state apart. Without a configuration file,
 * that is the main module of an application, or else the current directory.
 */
export function projectOf(
  configuration: ClusterConfiguration,
  stateDir: string | undefined,
  isEmbedded = false,
): string | undefined {
  const isUnnamed = configuration.cluster === UNNAMED && (stateDir ?? configuration.stateDir) === undefined;
  return isUnnamed ? resolve(fileOf(configuration) ?? (isEmbedded && process.argv[1] || ".")) : undefined;
}

/**
 * Throws a `ConfigurationError` if another project has used the state file. Giving this one a new directory would hide
 * the data of a project that has merely moved.
 */
export function checkProject(path: string, project: string): void {
  const bytes = exists(REAL_HOST, path) ? readIfExists(REAL_HOST, recordOf(path)) : null;
  const owner = bytes === null ? project : new TextDecoder().decode(bytes);
  if (owner === project) return;
  throw new ConfigurationError(
    `Cannot use ${path}: it belongs to ${owner}, and neither project names its cluster. For a cluster of its own, ` +
      `give this one a "cluster". If it has moved from there, delete ${recordOf(path)}.`,
  );
}

/** Checks and records the project. The caller must hold the lock of the state file. */
export function claimState(path: string, project: string): void {
  checkProject(path, project);
  removeIfExists(REAL_HOST, temporaryPath(recordOf(path)));
  writeAtomically(REAL_HOST, recordOf(path), new TextEncoder().encode(project));
}

function recordOf(path: string): string {
  return path.replace(/json$/, "project");
}
