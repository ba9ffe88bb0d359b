import type { NodeState } from "../../../../src/node/node_state.ts";
import { blankSlots } from "../../../../src/system/storage/spare_file.ts";
import { StateLog } from "../../../../src/system/storage/state_log.ts";
import { BASE, OWNER } from "../sample_state.ts";

/** Returns a state file whose checksums are right, with fields that this program would never write. */
export function newerFile(fields: object = { format: 99 }): Uint8Array {
  const { log, start } = StateLog.create({ ...BASE, ...fields } as NodeState, OWNER);
  return blankSlots(log.slotBytes, start);
}
