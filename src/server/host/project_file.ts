// Configurations that name neither a cluster nor a state directory all lead to the same state files. A file beside each
// records the project that uses it, so that no other reads or overwrites its data.
import { resolve } from "node:path";
import { type ClusterConfiguration, fileOf, UNNAMED } from "../../system/config/configuration.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { dirname } from "../../system/platform/paths.ts";
import {
  exists,
  readIfExists,
  removeIfExists,
  temporaryPath,
  writeAtomically,
} from "../../system/storage/atomic_file.ts";
import type { StateStore } from "../../system/storage/state_store.ts";

/**
 * Call it for a node in the default state directory, before its first save. Throws a `ConfigurationError` if another
 * project has used the state. A new directory would hide the data of a project that has merely moved.
 */
export function claimState({ path, machine }: StateStore, configuration: ClusterConfiguration): void {
  if (configuration.cluster !== UNNAMED) return;
  const file = path.replace(/json$/, "project");
  const project = resolve(fileOf(configuration) ?? ".");
  const bytes = exists(machine, path) ? readIfExists(machine, file) : null;
  const owner = bytes && new TextDecoder().decode(bytes).trim();
  if (owner === project) return;
  if (owner !== null) {
    throw new ConfigurationError(
      `Cannot use ${path}: it belongs to ${owner}, and neither configuration names its cluster. ` +
        `For a cluster of its own, give ${configuration.source} a "cluster". ` +
        `If the project has moved, set its "stateDir" to ${JSON.stringify(dirname(dirname(path)))}.`,
    );
  }
  removeIfExists(machine, temporaryPath(file));
  writeAtomically(machine, file, new TextEncoder().encode(`${project}\n`));
}
