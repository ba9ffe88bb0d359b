import { addText, addWord } from "../../src/state/store/digest.ts";
import { assertEquals } from "../assert.ts";

/** The stored format: two UTF-16 units per word, and then the length. */
function reference(text: string): number {
  let hash = 7;
  for (let at = 0; at < text.length; at += 2) hash = addWord(hash, text.charCodeAt(at) | text.charCodeAt(at + 1) << 16);
  return addWord(hash, text.length);
}

Deno.test("the hash of a text is the same whether or not the text is copied to be read", () => {
  const ascii = Array.from({ length: 17_000 }, (_, at) => String.fromCharCode(at * 37 % 131 % 128)).join("");
  for (let more = 0; more < 120; more++) {
    for (const start of [ascii.slice(0, more), ascii.slice(0, 16_300 + more)]) {
      for (const other of ["", "\x80", "€", "😀", "\ud800"]) {
        for (const text of [start + other, other + start]) assertEquals(addText(7, text), reference(text));
      }
    }
  }
});
