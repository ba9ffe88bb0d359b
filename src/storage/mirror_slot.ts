import { COPIES } from "../node/state_copies.ts";
import { closing, type Machine, openFile, step, writeAt } from "./atomic_file.ts";

/**
 * Finishes a save that has reached only one slot of its pair. Startup deletes the segments that this save has dropped, so damage to that
 * slot must not bring the previous save back.
 */
export function mirrorSlot(machine: Machine, path: string, bytes: Uint8Array, slot: number): void {
  const slotBytes = bytes.length / COPIES;
  const content = bytes.subarray(slot * slotBytes, (slot + 1) * slotBytes);
  closing(openFile(machine, path, { write: true }), (file) => {
    step("write", path, () => writeAt(file, (slot ^ 1) * slotBytes, content));
    step("sync", path, () => file.syncDataSync());
  });
}
