import { Random } from "../../src/machine/define/random.ts";
import { leaseHash } from "../../src/store/rows/digest.ts";
import { jsonBytes, stepsTooLarge } from "../../src/store/limits.ts";
import { leaseBytes, outputBytes, scalarBytes, updateBytes, valueBytes } from "../../src/store/sizes.ts";
import type { Step } from "../../src/store/steps.ts";
import { assertEquals } from "../assert.ts";

const bytesOf = (data: unknown) => new TextEncoder().encode(JSON.stringify(data)).length;

Deno.test("computed sizes match JSON.stringify for every character and digit count", () => {
  const texts = Array.from({ length: 2 ** 16 }, (_, unit) => `a${String.fromCharCode(unit)}`);
  const numbers = Array.from({ length: 23 }, (_, power) => [10 ** power - 1, 10 ** power]).flat();
  const others = ["", "\u{1f600}", -1, -0, 0.5, NaN, true, false, null, [], [[], undefined], { a: 1 }];
  assertEquals([...texts, ...numbers, ...others].filter((value) => valueBytes(value) !== bytesOf(value)), []);
  const random = new Random(1);
  for (let i = 0; i < 1000; i++) {
    const update = {
      value: random.pick([null, "plain", random.pick(texts)]),
      session: [random.pick(numbers), random.pick(texts), i] as const,
      ...(random.chance(0.5) && { key: '"', expect: null, expectInstance: i }),
    };
    assertEquals(updateBytes(update), bytesOf(update));
  }
});

Deno.test("each field of a lease counts towards its hash, and towards its size as in JSON", () => {
  const plain = { id: "l", createRevision: 1, revision: 2 };
  const changes = [
    ...[{}, { id: "m" }, { createRevision: 2 }, { revision: 2 ** 32 + 2 }, { ttlMs: 0 }, { lockDelayMs: 0 }],
    ...[{ behavior: "release" } as const, { endsWhenEmpty: false }, { endsWhenEmpty: true }, { name: "" }, {
      note: "",
    }],
    ...[{ note: '"€' }, { delayedKeys: [] }, { delayedKeys: ["ab"] }, { delayedKeys: ["a", "b"] }],
  ];
  const leases = changes.map((change) => ({ ...plain, ...change }));
  assertEquals(new Set(leases.map(leaseHash)).size, leases.length);
  const widest = { createRevision: Number.MAX_SAFE_INTEGER, revision: Number.MAX_SAFE_INTEGER, delayedKeys: undefined };
  for (const lease of leases) assertEquals(leaseBytes(lease), bytesOf({ ...lease, ...widest }));
});

Deno.test("the error for an oversized transaction advises splitting it, unless a single value is too large", () => {
  const set = (key: string, length: number) => ({ op: "set", key, value: "x".repeat(length) } as const);
  const reason = (...steps: Step[]) => stepsTooLarge(steps, jsonBytes({ steps }))?.split(": ").at(-1) ?? null;
  assertEquals([reason(set("a", 1.9e6)), reason(set("a", 1.1e6), set("b", 1.1e6)), reason(set("a", 2.1e6))], [
    null,
    "split it",
    "store a smaller value; a binary one may have about 1.4 MB",
  ]);
});

Deno.test("texts and outputs match their JSON size, whether their escapes are counted or serialized", () => {
  for (const length of [4, 499, 500, 501, 2000]) {
    for (const piece of ["a", '"', "\\", '\\"', "\n", "\x7f", '"é', "😀", "\ud800"]) {
      for (const text of [piece.padEnd(length, "a"), piece.padStart(length, "a"), "".padEnd(length, piece)]) {
        assertEquals(scalarBytes(text), bytesOf(text), text);
        const output = { result: "1", writes: [["a", text], [text, null]] } as const;
        const expected = bytesOf(output.result) + bytesOf(output.writes) - 1;
        assertEquals(outputBytes(output), expected, text);
        assertEquals(outputBytes(output), expected, "the remembered size");
      }
    }
  }
});
