import { duration, integerInRange, parseCommandLine } from "../../src/cli/shared/arguments.ts";
import { UsageError } from "../../src/system/platform/errors.ts";
import { assertEquals, assertThrows } from "../assert.ts";

const PROPOSE = {
  parameters: ["NODE", "VALUE?"],
  options: { "expect VALUE": "", "timeout SECONDS": "", json: "", delete: "" },
} as const;

const parse = (...args: string[]) => parseCommandLine(args, PROPOSE);

function refuses(args: readonly string[], message: string): void {
  assertEquals(assertThrows(() => parse(...args), UsageError, message).exitCode, 2);
}

Deno.test("options and parameters parse in any order, and omitted ones are undefined or false", () => {
  const all = { NODE: "A", VALUE: "hello", expect: "x", timeout: "5", json: true, delete: false };
  assertEquals<unknown>(parse("A", "hello", "--expect", "x", "--timeout=5", "--json"), all);
  assertEquals<unknown>(parse("--json", "--timeout", "5", "A", "--expect=x", "hello"), all);
  assertEquals([parse("A").VALUE, parse("A").expect, parse("A").json], [undefined, undefined, false]);
});

Deno.test("string arguments are never coerced", () => {
  for (const text of ["007", "0x10", "1e3", "true", "", " ", "-", "a=b", "two\nlines", "null"]) {
    const given = parse("A", text, "--expect", text);
    assertEquals([given.VALUE, given.expect, parse("A", `--expect=${text}`).expect], [text, text, text]);
  }
  assertEquals(parse("A", "--json", "true").VALUE, "true", "a flag does not consume the next argument");
});

Deno.test("a value that begins with a dash needs -- or an equals sign, and the error says so", () => {
  refuses(["A", "-5"], "write -- before a value that begins with a dash");
  refuses(["A", "v", "--expect", "-5"], '--expect needs a value; if you mean "-5", write --expect=-5');
  assertEquals([parse("A", "--", "-5").VALUE, parse("A", "--", "--").VALUE], ["-5", "--"]);
  assertEquals(parse("A", "--expect=-5").expect, "-5");
});

Deno.test("unknown, repeated, missing and extra arguments are rejected", () => {
  for (const bad of ["--bogus", "--bogus=1", "-j", "---", "--no-json", "--constructor", "--__proto__=1"]) {
    refuses(["A", "v", bad], `"${bad}" is not an option of this command (it has --expect, --timeout`);
  }
  refuses(["A", "v", "--json=false"], '--json takes no value: "--json=false"');
  refuses(["A", "v", "--expect"], "--expect needs a value");
  refuses(["A", "v", "--expect", "", "--expect="], "--expect is given twice");
  refuses(["A", "v", "--json", "--json"], "--json is given twice");
  refuses([], "NODE is missing");
  refuses(["A", "two", "words", "more"], 'unexpected argument "words" "more"; quote values that contain spaces');
});

Deno.test("a trailing command line captures all arguments after --, including options", () => {
  const elect = { parameters: ["NAME", "-- COMMAND..."], options: { "ttl SECONDS": "" } } as const;
  const given = parseCommandLine(["job", "--ttl", "9", "--", "sleep", "--ttl", "--"], elect);
  assertEquals<unknown>(given, { NAME: "job", ttl: "9", COMMAND: ["sleep", "--ttl", "--"] });
});

Deno.test("the types of parsed arguments are inferred from the syntax", () => {
  const given = parse("A", "v");
  // @ts-expect-error: there is no such option
  assertEquals(given.bogus, undefined);
  // @ts-expect-error: an option may be absent
  const timeout: string = given.timeout;
  assertEquals<unknown>(timeout, undefined);
  const node: string = given.NODE;
  assertEquals(node, "A");
});

Deno.test("numeric arguments must be decimal and in range", () => {
  assertEquals(["5", "2.5", ".5", "5.", "007"].map((text) => duration("--ttl", text, 0.001, 60) / 1000), [
    5,
    2.5,
    0.5,
    5,
    7,
  ]);
  for (const bad of ["abc", "", " ", "0", "0.0", "-1", "1e3", "0x10", "Infinity", "NaN", "5 s", ".", "61"]) {
    assertThrows(() => duration("--ttl", bad, 0.001, 60), UsageError, `--ttl is ${JSON.stringify(bad)}: use a time`);
  }
  assertEquals(["0", "007", "-3", "9"].map((text) => integerInRange("--nodes", text, -3, 9)), [0, 7, -3, 9]);
  for (const bad of ["", "1.0", "1e1", "0x1", "ten", "-4", "10", "9".repeat(400)]) {
    assertThrows(() => integerInRange("--nodes", bad, -3, 9), UsageError, "use a whole number from -3 to 9");
  }
});
