// Creates the state files of all nodes on one host, so that a majority of them can start a cluster without the rest.
import { rmSync } from "node:fs";
import type { NodeState } from "../../node/node_state.ts";
import { randomId } from "../../node/membership/storage_id.ts";
import type { Members } from "../../store/members.ts";
import { ignoreErrors } from "../platform/errors.ts";
import { dirname, join } from "../platform/paths.ts";
import {
  cleanUp,
  exists,
  explained,
  type Machine,
  removeIfExists,
  syncDirectory,
  temporaryPath,
} from "./atomic_file.ts";
import { readState } from "./saved_state.ts";
import { REAL_HOST, statePath, StateStore } from "./state_store.ts";

interface SiblingOptions {
  readonly stateDir: string;
  readonly cluster: string;
  /** The initial members, with their addresses. */
  readonly founders: ReadonlyMap<string, string>;
  /** The state of an empty node. */
  readonly empty: NodeState;
  readonly machine?: Machine | undefined;
}

/**
 * Does nothing unless the cluster's directory is missing, which shows that none of these nodes has a state here. The
 * files are still empty: if each node turns out to have a directory of its own, all are needed for a bootstrap.
 */
export function createSiblingFiles({ stateDir, cluster, founders, empty, machine = REAL_HOST }: SiblingOptions): void {
  const directory = join(stateDir, cluster);
  if (exists(machine, directory)) return;
  const newId = () => randomId({ random: Math.random });
  const { firstInstance } = empty.bootstrap!;
  const siblings = [...founders].map(([name, address]) => ({ name, address, memory: newId(), firstInstance }));
  const unfinished = temporaryPath(`${cluster}.${newId()}`);
  try {
    for (const { name, memory } of siblings) {
      const store = StateStore.open(statePath(stateDir, unfinished, name), machine);
      try {
        store.saveState({ ...empty, memory, bootstrap: { firstInstance, siblings } }, { name, cluster });
      } finally {
        store.close();
      }
    }
    moveUnlessPresent(machine, join(stateDir, unfinished), directory);
  } finally {
    cleanUp(() => rmSync(join(stateDir, unfinished), { recursive: true, force: true }));
  }
}

/**
 * Deletes the files that were created with this node's, but have no seat in the cluster that it has entered. Their
 * nodes keep their state elsewhere, and could otherwise be started from them, as a majority without data.
 */
export function removeUnusedSiblings({ path, machine }: StateStore, names: readonly string[], members: Members): void {
  for (const name of names) {
    const file = join(dirname(path), `${name}.json`);
    const isUnused = () => {
      const state = readState(file)?.state;
      return state?.instanceNumber === 0 && !members.isVoter(name, state.memory);
    };
    // A running node holds the lock, and its file stays.
    ignoreErrors(() => {
      if (!isUnused()) return;
      const store = StateStore.open(file, machine);
      cleanUp(() => isUnused() && removeIfExists(machine, file), () => store.close());
    });
  }
}

/** Nodes that start together all get here. The first rename wins, and the others use its files. */
function moveUnlessPresent(machine: Machine, from: string, to: string): void {
  try {
    machine.files.renameSync(from, to);
  } catch (error) {
    if (!exists(machine, to)) throw explained("create", to, error);
  }
  syncDirectory(machine, dirname(to));
}
