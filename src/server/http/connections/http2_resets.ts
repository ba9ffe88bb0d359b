// nghttp2 ends a connection after 1,000 resets by its client plus 33 a second, and each cancelled watch is one. Deno
// 2.9 ignores `streamResetBurst` and `streamResetRate`, which would raise that limit. Resets by the server are not
// limited.
import { concat } from "../../../system/platform/bytes.ts";

const PREFACE_BYTES = 24;
const FRAME_HEADER_BYTES = 9;
const RESET_BYTES = 13;
/** The length and type with which a RST_STREAM frame begins (RFC 9113, section 6.4). */
const RESET_START = 0x000004_03;

/** Returns the stream that the frame at this offset resets; `null` for any other frame. */
export function resetStreamOf(bytes: Uint8Array, at: number = 0): number | null {
  const view = new DataView(bytes.buffer, bytes.byteOffset + at);
  return bytes.length >= at + FRAME_HEADER_BYTES && view.getUint32(0) === RESET_START ? view.getUint32(5) : null;
}

/**
 * Passes a client's bytes on, except for its resets, for which it calls `cancel` in the order of the frames. nghttp2
 * still gets invalid resets, and those that are read together with their request: its limit is meant for floods of
 * these (CVE-2023-44487).
 */
export async function* withoutResets(
  input: AsyncIterator<Uint8Array>,
  newestId: () => number,
  cancel: (id: number) => void,
): AsyncGenerator<Uint8Array> {
  let bytes: Uint8Array = new Uint8Array();
  // Where the next frame begins, which may be beyond the bytes that have arrived.
  let at = PREFACE_BYTES;
  for (let part; (part = (await input.next()).value);) {
    // This also copies the part, whose buffer is reused.
    bytes = concat([bytes, part]);
    const knownId = newestId();
    while (at + FRAME_HEADER_BYTES <= bytes.length) {
      const id = resetStreamOf(bytes, at);
      if (id === null || id % 2 === 0 || id > knownId) {
        at += FRAME_HEADER_BYTES + (bytes[at]! << 16 | bytes[at + 1]! << 8 | bytes[at + 2]!);
        continue;
      }
      if (at + RESET_BYTES > bytes.length) break;
      if (at > 0) yield bytes.subarray(0, at);
      cancel(id);
      [bytes, at] = [bytes.subarray(at + RESET_BYTES), 0];
    }
    const passed = Math.min(at, bytes.length);
    if (passed > 0) yield bytes.subarray(0, passed);
    [bytes, at] = [bytes.slice(passed), at - passed];
  }
}
