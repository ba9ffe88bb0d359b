import { colours, escapeForTerminal, renderForTerminal } from "../../../src/system/platform/escape.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("control characters are escaped as in JSON", () => {
  assertEquals(escapeForTerminal("a\nb\tc\r\b\f"), "a\\nb\\tc\\r\\b\\f");
  assertEquals(escapeForTerminal("\x1b[31m\x00\x1f"), "\\u001b[31m\\u0000\\u001f");
  assertEquals(escapeForTerminal("\x7f\x80\x9b31m\x9f"), "\\u007f\\u0080\\u009b31m\\u009f");
});

Deno.test("line separators and bidirectional controls are escaped", () => {
  assertEquals(escapeForTerminal("\u2028\u2029"), "\\u2028\\u2029");
  assertEquals(escapeForTerminal("\u202a\u202e"), "\\u202a\\u202e");
  assertEquals(escapeForTerminal("\u2066\u2069"), "\\u2066\\u2069");
});

Deno.test("lone surrogates are escaped, but surrogate pairs are not", () => {
  assertEquals(escapeForTerminal("\ud83d!"), "\\ud83d!");
  assertEquals(escapeForTerminal("\u{1f600}"), "\u{1f600}");
});

Deno.test("quotes, backslashes and harmless non-ASCII characters are not escaped", () => {
  for (const text of ["", 'say "hé"', "C:\\dir", "\u00a0", "\u2027\u202f", "\u2065\u206a"]) {
    assertEquals(escapeForTerminal(text), text);
  }
});

Deno.test("only controls, line separators and lone surrogates are escaped, across all code units", () => {
  const wanted = (unit: number) =>
    unit < 0x20 || (unit >= 0x7f && unit <= 0x9f) || (unit >= 0x2028 && unit <= 0x202e) ||
    (unit >= 0x2066 && unit <= 0x2069) || (unit >= 0xd800 && unit <= 0xdfff) || [0x61c, 0x200e, 0x200f].includes(unit);
  for (let unit = 0; unit <= 0xffff; unit++) {
    const character = String.fromCharCode(unit);
    const escaped = escapeForTerminal(character);
    assertEquals(escaped !== character, wanted(unit), `code unit ${unit.toString(16)}`);
    if (wanted(unit)) assertEquals(JSON.parse(`"${escaped}"`), character);
  }
});

Deno.test("colour appears on a terminal only, and never with NO_COLOR", () => {
  assertEquals(renderForTerminal(colours(true, undefined).green("ok")), "\x1b[32mok\x1b[0m");
  assertEquals(renderForTerminal(colours(true, "").red("no")), "\x1b[31mno\x1b[0m");
  assertEquals(colours(true, "1").dim("note"), "note");
  assertEquals(colours(false, undefined).green("ok"), "ok");
});

Deno.test("a terminal gets newlines, tabs and the program's colours, but not those of a value", () => {
  const text = colours(true, undefined).red("a\n\tb\r\x1b[32m\x9b\u202e");
  assertEquals(renderForTerminal(text), "\x1b[31ma\n\tb\\r\\u001b[32m\\u009b\\u202e\x1b[0m");
});

Deno.test("JSON keeps its meaning on a terminal, across all code units", () => {
  const values = Array.from({ length: 0x10000 }, (_, unit) => `\\${String.fromCharCode(unit)}`);
  assertEquals(JSON.parse(renderForTerminal(JSON.stringify(values, null, "\t"))), values);
});
