import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import { keyText, prefixesFor, withLongerNumbers } from "../../src/machine/define/key_search.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";

const PARTS = ["", "a", "a b", "a, b", "7", "007", "-", '"', "[1]", "!", "\n", "\ud800", "é", 7, -7, 0, 70];
const matches = (search: string, key: unknown) =>
  prefixesFor(search).filter((prefix) => encodeKey(key).startsWith(prefix)).length;

Deno.test("different keys have different display texts, and searching for each text finds its key once", () => {
  const keys = [...PARTS, ...PARTS.map((part) => [part]), ...PARTS.flatMap((a) => PARTS.map((b) => [a, b]))];
  const texts = keys.map((key) => keyText(encodeKey(key)));
  assertEquals(new Set(texts).size, keys.length);
  keys.forEach((key, index) => assertEquals(matches(texts[index]!, key), 1, texts[index]));
});

Deno.test("a search finds keys by their start, whether their parts are text or numbers", () => {
  const found: [string, unknown][] = [
    ["", 5],
    ["main", ["main hall", 1]],
    ["main hall, 1", ["main hall", 1]],
    ["main hall,1", ["main hall", "12b"]],
    ['["main hall", 1', ["main hall", 1, "x"]],
    ['["main h', ["main hall", 1]],
    ['["main hall", ', ["main hall", 1]],
    ['"a,', "a, b"],
    ["42", 42],
    ["42", "42nd"],
    ["1,2,3,4,5", [1, 2, 3, 4, 5]],
  ];
  for (const [search, key] of found) assertEquals(matches(search, key), 1, search);
  const missed: [string, unknown][] = [["42", 420], ['"42"', 42], ['["main"]', ["main hall"]], ["hall", "main hall"], [
    '["a",',
    ["ab", 1],
  ], ['"a1,', "a1"]];
  for (const [search, key] of missed) assertEquals(matches(search, key), 0, search);
});

Deno.test("prefixesFor returns between 1 and 10 prefixes for any search text", () => {
  const random = new Random(1);
  for (let round = 0; round < 3000; round++) {
    const text = Array.from({ length: random.below(30) }, () => random.pick([...'[]",,11-. a\\', "null", "{}"])).join(
      "",
    );
    const { length } = prefixesFor(text);
    assert(length >= 1 && length <= 10, text);
  }
});

Deno.test("with longer numbers, a search finds each number that begins with its digits once, in order", () => {
  const numbers = [
    -Number.MAX_SAFE_INTEGER,
    -420,
    -49,
    -4,
    -3,
    0,
    4,
    5,
    40,
    49,
    50,
    402,
    9e15,
    Number.MAX_SAFE_INTEGER,
  ];
  for (const search of ["4", "40", "-4", "0", "9", "-9", "900719925474099"]) {
    const expected = numbers.filter((number) => `${number}`.startsWith(search));
    const found = (text: string, keyOf: (number: number) => unknown) =>
      withLongerNumbers(prefixesFor(text)).flatMap((prefix) =>
        numbers.filter((number) => encodeKey(keyOf(number)).startsWith(prefix))
      );
    assertEquals(found(search, (number) => number), expected);
    assertEquals(found(`hall #1, ${search}`, (number) => ["hall #1", number]), expected);
  }
});
