// The format 1 state files recorded from commit 8854041.
import { readFormat1 } from "../../../../src/system/storage/legacy/format_1.ts";
import { newestState } from "../../../../src/system/storage/legacy/newest_state.ts";
import { assertEquals } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { pathOf, recordedFile } from "./recorded.ts";

function recorded(file: string): Uint8Array {
  return Deno.readFileSync(pathOf(`8854041/${file}`));
}

/** Changes a file of format 1, and corrects its checksum. */
function changed(change: (content: Record<string, unknown>) => void): Uint8Array {
  const content = JSON.parse(new TextDecoder().decode(recorded("state/A.json")));
  delete content.checksum;
  change(content);
  const text = JSON.stringify(content).slice(0, -1);
  let crc = -1;
  for (let i = 0; i < text.length * 2; i++) {
    crc ^= (text.charCodeAt(i >> 1) >> (i % 2 * 8)) & 0xff;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  const sum = (~crc >>> 0).toString(16).padStart(8, "0");
  return new TextEncoder().encode(`${text},"checksum":"${sum}"}\n`);
}

function missingWith(change: object): readonly string[] {
  const a = readFormat1(changed((content) => Object.assign(content, change)), "")!;
  return newestState([{ path: "A", ...a }, recordedFile("8854041/state", "C")]).missing;
}

systemTest("a format 1 node counts towards a majority even if it lags, but not while it abstains", () => {
  assertEquals(missingWith({ instance_number: 0, current_value: null }), []);
  assertEquals(missingWith({ abstains_through: 9 }), ["A", "B"]);
});

systemTest("a corrupt or truncated format 1 file is not read", () => {
  const flipped = recorded("state/A.json");
  flipped[100]! ^= 1;
  assertEquals(readFormat1(flipped, ""), null);
  const file = recorded("killed/A.json");
  for (let end = 0; end < file.length; end += 512) assertEquals(readFormat1(file.subarray(0, end), ""), null);
});
