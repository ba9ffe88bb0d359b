import { encodeState, type NodeState } from "../../../../src/node/node_state.ts";
import { encodeStateFile } from "../../../../src/system/storage/state_store.ts";
import { BASE, OWNER } from "../sample_state.ts";

/** Returns a state file whose checksums are right, with fields that this program would never write. */
export function newerFile(fields: object = { format: 99 }): Uint8Array {
  return encodeStateFile(encodeState({ ...BASE, ...fields } as NodeState, OWNER));
}
