// A chunk is JSON inside JSON. Quotes and backslashes are swapped with rare characters, so that they are not escaped a
// second time.
import { messageJson, parseMessage } from "../../protocol/wire/datagram.ts";

/** Exchanges the two ASCII characters of each pair throughout a JSON text. */
export type Swap = (text: string, pairs: readonly (readonly [string, string])[]) => string;

const PAIRS = [['"', "`"], ["\\", "^"]] as const;

/** JSON text has no control characters, so one can serve as the placeholder. */
const swapByReplacing: Swap = (json, pairs) =>
  pairs.reduce((text, [a, b]) => text.replaceAll(b, "\0").replaceAll(a, b).replaceAll("\0", a), json);

export function toStreamText(content: unknown, swap: Swap = swapByReplacing): string {
  return swap(messageJson(content), PAIRS);
}

/** Returns `null` if the text is malformed. */
export function fromStreamText(text: string, swap: Swap = swapByReplacing): unknown {
  return parseMessage(swap(text, PAIRS.map(([common, rare]) => [rare, common])));
}
