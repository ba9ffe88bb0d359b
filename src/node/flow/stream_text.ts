// A chunk is JSON inside JSON. Quotes and backslashes are swapped with rare characters, so that they are not escaped a
// second time.
import { tryParse } from "../state/json.ts";

export function toStreamText(content: unknown): string {
  return swap(swap(JSON.stringify(content), '"', "`"), "\\", "^");
}

/** Returns `null` if the text is malformed. */
export function fromStreamText(text: string): unknown {
  return tryParse(swap(swap(text, "`", '"'), "^", "\\"));
}

/** JSON text has no control characters, so one can serve as the placeholder. */
function swap(text: string, common: string, rare: string): string {
  return text.replaceAll(rare, "\0").replaceAll(common, rare).replaceAll("\0", common);
}
