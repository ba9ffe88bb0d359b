// Converts recorded state files in this process, as `paxos recover` does.
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { readSource, type Source, type SourceOptions } from "../../../../src/cli/recovery/source.ts";
import { parseConfiguration } from "../../../../src/system/config/configuration.ts";
import { readStoredFile } from "../../../../src/system/storage/legacy/stored_file.ts";
import type { StoredFile } from "../../../../src/system/storage/legacy/stored_state.ts";
import { installState, recoveredState } from "../../../../src/system/storage/recovery.ts";
import { statePath } from "../../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../../src/system/storage/temporary_directory.ts";
import { type Stored, storedIn } from "../../../promises/expected.ts";
import { here } from "../../../promises/recordings.ts";
import { UNSYNCED_FILES } from "../../../support/unsynced_files.ts";

export function pathOf(recording: string): string {
  return fileURLToPath(new URL(recording, here));
}

/** Returns the cluster of a recording, and the paths of its state files by node. */
export function filesOf(recording: string): { cluster: string; files: Map<string, string> } {
  const cluster = existsSync(pathOf(`${recording}/embedded`)) ? "embedded" : "recorded";
  const directory = [`${recording}/${cluster}`, recording].map(pathOf).find(existsSync)!;
  const files = ["A", "B", "C"].map((name) => [name, `${directory}/${name}.json`] as const);
  return { cluster, files: new Map(files.filter(([, path]) => existsSync(path))) };
}

export function recordedFile(recording: string, name: string): StoredFile & { path: string } {
  const path = filesOf(recording).files.get(name)!;
  return { path, ...readStoredFile(path)! };
}

/** Returns the paths of each majority. A recording with fewer than three files has only one. */
export function majoritiesOf(recording: string): string[][] {
  const all = [...filesOf(recording).files.values()];
  return all.length < 3 ? [all] : [all, ...all.map((_, index) => all.toSpliced(index, 1))];
}

export function sourceOf(from: readonly string[], options: Partial<SourceOptions> = {}): Source {
  // Under another name, the result would be a copy, whose actions are held.
  const cluster = /[/\\]embedded[/\\]/.test(from[0]!) ? "embedded" : "recorded";
  const nodes = { A: { host: "127.0.0.1", port: 1 } };
  const configuration = parseConfiguration(JSON.stringify({ cluster, nodes }), "test.json");
  const search = { configuration, stateDir: pathOf("none"), warn() {}, onProgress() {} };
  return readSource({ ...search, from, local: [], writtenAt: () => 1, ...options });
}

/** Makes A the only member of a cluster with this data, and returns its state file. */
export function install({ survivor }: Source, stateDir: string, cluster: string, address = "A"): string {
  const state = recoveredState(survivor, { name: "A", address, nowMs: Date.now() });
  const machine = { files: UNSYNCED_FILES, os: Deno.build.os };
  installState(state, { stateDir, cluster, name: "A", machine }, survivor.segments!());
  return statePath(stateDir, cluster, "A");
}

/** Returns what a node would load after a recovery from this source. */
export function recovered(source: Source): Stored {
  using directory = temporaryDirectory("paxos-test-");
  return storedIn(install(source, directory.path, "test"));
}
