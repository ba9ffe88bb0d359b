import { checkInvariants, decodeState, encodeState, type NodeState } from "../../src/node/node_state.ts";
import { isLongSuite } from "../permissions.ts";
import { SimDisk } from "../../src/sim/world/disk.ts";
import { SimLogFiles } from "../../src/sim/world/log_files.ts";
import { loadState } from "../../src/node/log/replay.ts";
import type { ChainState } from "../../src/store/chain_state.ts";

/** The text of a state file, or a function that encodes it. */
type StateFile = string | (() => string);

const ownerOf = (name: string) => ({ name, cluster: "test" });

/** Checks the invariants of a state. Most saves are never read, so the encoding waits. */
export function fileOf(name: string, state: NodeState): StateFile {
  checkInvariants(state);
  const encode = () => encodeState(state, ownerOf(name));
  // The long suite does not trust the node to leave a saved state unchanged.
  return isLongSuite ? encode() : encode;
}

/** The disk of each node of a virtual cluster. Its writes complete at once. */
export class VirtualDisks {
  readonly #files = new Map<string, StateFile>();
  readonly #logs = new Map<string, SimLogFiles>();

  /** `createChain` returns an empty state with the limits of the nodes. */
  constructor(readonly createChain: () => ChainState) {}

  /** Returns a copy of the disk as one text: the last saved state with its keys. */
  get(name: string): string | undefined {
    const checkpoint = this.checkpointOf(name);
    if (checkpoint === null) return undefined;
    if (checkpoint.log === undefined) return encodeState(checkpoint, ownerOf(name));
    const chain = this.createChain();
    const { state } = loadState(checkpoint, this.logOf(name), chain);
    return encodeState({ ...state, snapshot: chain.save() }, ownerOf(name));
  }

  checkpointOf(name: string): NodeState | null {
    const file = this.#files.get(name);
    return file === undefined ? null : decodeState(typeof file === "function" ? file() : file, ownerOf(name));
  }

  /** Returns the segments and journals of a node. */
  logOf(name: string): SimLogFiles {
    if (this.#logs.has(name)) return this.#logs.get(name)!;
    const disk = new SimDisk();
    const files = new SimLogFiles(disk, () => ownerOf(name), () => disk.writing ? disk.complete() : files.complete());
    files.replaceStateFile = (state, done) => {
      this.#files.set(name, fileOf(name, state));
      done();
    };
    this.#logs.set(name, files);
    return files;
  }

  /** Replaces the whole disk. */
  set(name: string, file: StateFile): void {
    this.#logs.delete(name);
    this.#files.set(name, file);
  }

  delete(name: string): void {
    this.#logs.delete(name);
    this.#files.delete(name);
  }

  clear(): void {
    this.#logs.clear();
    this.#files.clear();
  }

  *[Symbol.iterator](): Generator<[name: string, text: string]> {
    for (const name of this.#files.keys()) yield [name, this.get(name)!];
  }
}
