import { checkInvariants, encodeState, type NodeState } from "../../src/node/node_state.ts";
import { isLongSuite } from "../permissions.ts";

/** The text of a state file, or a function that encodes it. */
type StateFile = string | (() => string);

/** Checks the invariants of a state. Most saves are never read, so the encoding waits. */
export function fileOf(name: string, state: NodeState): StateFile {
  checkInvariants(state);
  const encode = () => encodeState(state, { name, cluster: "test" });
  // The long suite does not trust the node to leave a saved state unchanged.
  return isLongSuite ? encode() : encode;
}

/** The state file of each node of a virtual cluster. */
export class VirtualDisks {
  readonly #files = new Map<string, StateFile>();

  get(name: string): string | undefined {
    const file = this.#files.get(name);
    return typeof file === "function" ? file() : file;
  }

  set(name: string, file: StateFile): void {
    this.#files.set(name, file);
  }

  delete(name: string): void {
    this.#files.delete(name);
  }

  clear(): void {
    this.#files.clear();
  }

  *[Symbol.iterator](): Generator<[name: string, text: string]> {
    for (const name of this.#files.keys()) yield [name, this.get(name)!];
  }
}
