import { COPIES } from "../node/state_copies.ts";
import { FROM_START } from "../platform/file_system.ts";
import { type Machine, step, writeAll } from "./atomic_file.ts";

/**
 * Finishes a save that has reached only one slot of its pair. Startup deletes the segments that this save has dropped, so damage to that
 * slot must not bring the previous save back.
 */
export function mirrorSlot(machine: Machine, path: string, bytes: Uint8Array, slot: number): void {
  const slotBytes = bytes.length / COPIES;
  const file = step("open", path, () => machine.files.openSync(path, { write: true }));
  try {
    step("write", path, () => {
      file.seekSync((slot ^ 1) * slotBytes, FROM_START);
      writeAll(file, bytes.subarray(slot * slotBytes, (slot + 1) * slotBytes));
    });
    step("sync", path, () => file.syncDataSync());
  } finally {
    file.close();
  }
}
