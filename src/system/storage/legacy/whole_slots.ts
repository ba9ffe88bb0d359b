// Reads state files of formats 2 and 3, in which each slot holds a whole state. This module does no I/O.
//
// A slot is a header line with a checksum, the state as JSON, padding spaces and a newline. Release 0.1 wrote two
// slots. Later ones wrote four, and ended each with a tab, so that half a file does not pass for one with two slots.
import { checkedBody, COPIES, isLogStub, newestOf, type Slot, slotsOf } from "./state_slots.ts";

const NEWLINE = 0x0a;
const TAB = 0x09;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the newest state, or a description of the damage; `null` if no slot holds a whole state. */
export function newestWholeState(file: Uint8Array, isChanging: boolean): { text: string } | { damage: string } | null {
  const slots = slotsOf(file, decodeSlot);
  if (slots.every((slot) => slot === null)) return null;
  const newest = newestOf(slots, file.length, isChanging);
  return "damage" in newest ? newest : { text: decoder.decode(newest.body) };
}

function decodeSlot(bytes: Uint8Array): Slot | null {
  const found = checkedBody(bytes);
  if (found === null || isLogStub(found.body)) return null;
  const slotBytes = bytes.indexOf(NEWLINE, found.end) + 1;
  // No release has written format 3 in two slots.
  const hasFour = bytes[slotBytes - 2] === TAB || decoder.decode(found.body.subarray(0, 12)) === '{"format":3,';
  return { ...found, fileSizes: (hasFour ? [COPIES] : [2, COPIES]).map((count) => count * slotBytes) };
}
