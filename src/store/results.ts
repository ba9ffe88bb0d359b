import { MAX_RESULT_BYTES, utf8Bytes } from "./limits.ts";

/** Truncates a result to the size that a session may cache, or to another. */
export function truncatedResult(result: string, maxBytes: number = MAX_RESULT_BYTES): string {
  if (utf8Bytes(result) <= maxBytes) return result;
  const mark = "...";
  let text = result.slice(0, maxBytes - mark.length);
  // A UTF-16 unit takes at most three bytes, so this never removes too much.
  for (let over = 1; over > 0; text = text.slice(0, text.length - Math.ceil(Math.max(over, 0) / 3))) {
    over = utf8Bytes(text) + mark.length - maxBytes;
  }
  return `${text.toWellFormed()}${mark}`;
}
