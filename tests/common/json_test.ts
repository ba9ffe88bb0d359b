import { collection, machine } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { fromJson } from "../../src/common/json.ts";
import { assertEquals, assertThrows } from "../assert.ts";

Deno.test("seeded values survive JSON with the names of their properties, whatever was parsed before", () => {
  const random = new Random(1);
  const pieces = ["\\", '"', "\n", "a", "n", ":", "1", "_0", "é", "\ud800", "__proto__", '":'];
  const text = () => Array.from({ length: random.below(3) }, () => pieces[random.below(pieces.length)]).join("");
  const value = (depth: number): unknown => {
    const items = Array.from({ length: depth > 0 ? random.below(4) : 0 }, () => value(depth - 1));
    return [text(), null, items, Object.fromEntries(items.map((item) => [text(), item]))][Math.min(random.below(6), 3)];
  };
  for (let round = 0; round < 3000; round++) {
    const original = value(3);
    const json = JSON.stringify(original, null, round % 2);
    assertEquals(JSON.stringify(fromJson(json)), JSON.stringify(original));
  }
});

Deno.test("fromJson parses an object with an escaped property name like any other", () => {
  assertEquals(fromJson('{"\\n" : 1, "b": 2, "\\u000a": 3}'), { "\n": 3, b: 2 });
  assertThrows(() => fromJson('{"\\n": 1,}'), SyntaxError);
  assertEquals(Object.keys(fromJson(`{"\\t": ${"[".repeat(50_000)}${"]".repeat(50_000)}}`)), ["\t"]);
});

Deno.test("a state machine keeps names that V8's parser would confuse", () => {
  const Documents = machine({
    name: "documents",
    collections: { documents: collection<string, object>() },
    commands: {
      store({ documents }, document: object) {
        documents.set("last", document);
        return documents.get("last");
      },
    },
  });
  const instance = new Documents();
  for (const name of ["dir\\", 'dir"', "dir\n"]) {
    assertEquals(Object.keys(instance.do("store", { confused: 1, [name]: 2 })!), ["confused", name]);
  }
});

Deno.test("a text is parsed again exactly if one of its names has an escape", () => {
  const random = new Random(2);
  const pieces = ["\\", '"', "\n", "\0", "a", " ", ":", '":'];
  const text = () => Array.from({ length: random.below(4) }, () => random.pick(pieces)).join("");
  // V8 confuses only some names, so the result does not show whether a name was noticed.
  const { parse } = JSON;
  let parses = 0;
  JSON.parse = (json) => (parses++, parse(json));
  try {
    for (let round = 0; round < 2000; round++) {
      const name = JSON.stringify(text());
      const value = JSON.stringify(JSON.stringify({ [text()]: text() }));
      const json = `{"a":${value},${name}${random.pick(["", " ", "\n\t"])}:1}`;
      parses = 0;
      fromJson(json);
      assertEquals(parses > 1, name.includes("\\"), json);
    }
  } finally {
    JSON.parse = parse;
  }
});
