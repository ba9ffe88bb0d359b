import { entryLine, textField } from "../../src/cli/shared/listing.ts";
import { assertEquals } from "../assert.ts";

const line = (key: string, text: string) => entryLine({ key, text, bytes: new Uint8Array() }, true);
const binary = (byte: number, isTerminal: boolean) =>
  entryLine({ key: "k", text: null, bytes: Uint8Array.of(byte) }, isTerminal);

/** Returns all concatenations of up to `length` pieces. */
function texts(pieces: readonly string[], length: number): string[] {
  return length === 0
    ? [""]
    : ["", ...texts(pieces, length - 1).flatMap((text) => pieces.map((piece) => piece + text))];
}

Deno.test("ordinary keys and values are listed as they are", () => {
  const values = ["", "b c", " b", '"hi"', '{"a": "\\u00e9 \\"b\\""}', "C:\\dir", "^\\d+$", "(deleted)"];
  for (const value of values) assertEquals(line("a/b", value), `a/b ${value}`);
  assertEquals(line("a\tb", "x\r\ny\n"), "a\\tb x\\r\\ny\\n");
  assertEquals(textField("a b", true), "a b");
});

Deno.test("ambiguous keys and values are listed as JSON strings on a terminal", () => {
  assertEquals(line("a b", "c"), '"a b" c');
  assertEquals(line("k", "a\\nb"), 'k "a\\\\nb"');
  assertEquals(line("k", " "), 'k " "');
  assertEquals(line("k", '" "'), 'k "\\" \\""');
  assertEquals([textField(null, true, "(deleted)"), textField("(deleted)", true, "(deleted)")], [
    "(deleted)",
    '"(deleted)"',
  ]);
});

Deno.test("a pipe gets keys and values as they are stored, but for control characters", () => {
  const piped = (text: string) => entryLine({ key: text, text, bytes: new Uint8Array() }, false);
  for (const text of [...texts(["\\", "n", '"', " ", "\u200f"], 3), "(1 bytes)", "(deleted)"]) {
    assertEquals([piped(text), textField(text, false, "(deleted)")], [`${text} ${text}`, text]);
  }
  assertEquals(textField("😀\u200e\n\x1b\u202e", false), "😀\u200e\\n\\u001b\\u202e");
});

Deno.test("a binary value is listed with its size, on a terminal also with a digest, and unlike any text", () => {
  assertEquals([binary(0xff, false), binary(0xff, true)], ["k (1 bytes)", "k (1 bytes) sha256:a8100ae6aa1940d0"]);
  for (const text of ["(1 bytes)", "(1 bytes) sha256:a8100ae6aa1940d0"]) {
    assertEquals([line("k", text), textField(text, true)], [`k "${text}"`, text]);
  }
  assertEquals(line("k", '"(1 bytes)"'), 'k "\\"(1 bytes)\\""');
});

Deno.test("a key that is alone on its line is quoted only on a terminal", () => {
  assertEquals(["dom\\bob", "a ", "a\nb"].map((key) => textField(key, false)), ["dom\\bob", "a ", "a\\nb"]);
  assertEquals(textField("dom\\bob", true), '"dom\\\\bob"');
});

Deno.test("no two entries are listed alike on a terminal, even without trailing spaces", () => {
  const pieces = ["\\", "n", "\n", '"', " ", "\x1b", "u001b"];
  const values = texts(pieces, 5);
  assertEquals(new Set(values.map((value) => textField(value, true).trimEnd())).size, values.length);
  const lines = texts(pieces, 2).flatMap((key) => texts(pieces, 3).map((value) => line(key, value).trimEnd()));
  assertEquals(new Set(lines).size, lines.length);
});
