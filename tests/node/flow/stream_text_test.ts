import { Random } from "../../../src/machine/define/random.ts";
import { fromStreamText, toStreamText } from "../../../src/node/flow/stream_text.ts";
import { swapAscii } from "../../../src/system/platform/bytes.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("the byte-based and string-based stream encoders give the same output, and decode each other's", () => {
  const random = new Random(1);
  const pieces = ['"', "`", "\\", "^", "a", "\0", "\n", "¢", "Ü", "€", "😀", "\ud800", "\udc00", "\ufeff", "\ufffd"];
  const text = () => Array.from({ length: random.below(6) }, () => random.pick(pieces)).join("");
  for (let round = 0; round < 500; round++) {
    const content = { [text()]: [text().repeat(round % 50 ? 1 : 5000), JSON.stringify(text())] };
    const stream = toStreamText(content);
    assertEquals(toStreamText(content, swapAscii), stream);
    assertEquals(fromStreamText(stream), content);
    assertEquals(fromStreamText(stream, swapAscii), content);
  }
});

for (const [name, swap] of Object.entries({ characters: undefined, bytes: swapAscii })) {
  Deno.test(`swapping ${name} keeps the wire format, and refuses a malformed stream`, () => {
    assertEquals(toStreamText(['"`\\^'], swap), '[`^`"^^\\`]');
    for (const text of ["", "[`a", '["a"]', "\ufeff[]"]) assertEquals(fromStreamText(text, swap), null);
  });
}
