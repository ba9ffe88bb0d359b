import { encodeText } from "../../../src/system/platform/bytes.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("encodeText produces UTF-8 and never overwrites earlier results in the shared slab", () => {
  const texts = [0, 1, 100, 8191, 8192, 8193, 40_000].flatMap((length) =>
    ["", "é", "😀", "\ud800"].flatMap((odd) => [odd + "a".repeat(length), "b".repeat(length) + odd])
  );
  const encoded = texts.map(encodeText);
  for (const [at, text] of texts.entries()) assertEquals(encoded[at], new TextEncoder().encode(text));
});
