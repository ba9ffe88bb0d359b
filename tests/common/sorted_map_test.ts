import { Random } from "../../src/machine/define/random.ts";
import { compareKeys } from "../../src/common/key_order.ts";
import { SortedMap } from "../../src/common/sorted_map.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";

const UNITS = ["", "a", "b", "/", "\0", "é", "\ud7ff", "\ud83d", "\ude00", "\ue000", "\uffff", "😀"];

const drawKey = (random: Random) => Array.from({ length: 4 }, () => random.pick(UNITS)).join("");

Deno.test("keys are ordered like their UTF-8 bytes, and totally even with lone surrogates", () => {
  const random = new Random(1);
  const bytesOf = (key: string) => new TextEncoder().encode(key).toHex();
  for (let round = 0; round < 5000; round++) {
    const [a, b, c] = [drawKey(random), drawKey(random), drawKey(random)].sort(compareKeys) as [string, string, string];
    assert(compareKeys(a, c) <= 0 && compareKeys(b, a) >= 0 && compareKeys(b, c) <= 0, JSON.stringify([a, b, c]));
    assertEquals(compareKeys(a, b) === 0, a === b);
    if (a.isWellFormed() && b.isWellFormed()) assert(bytesOf(a) <= bytesOf(b), JSON.stringify([a, b]));
  }
});

longTest("a sorted map agrees with a Map while it grows over many leaves and shrinks again", () => {
  const random = new Random(2);
  const hashOf = (item: string) => Math.imul(Number(item.split("=")[1]), 0x9e3779b1);
  const map = new SortedMap(hashOf);
  const model = new Map<string, string>();
  for (const setRate of [0.9, 0.5, 0, 0.9]) {
    for (let step = 0; step < 6000; step++) {
      const key = setRate === 0 ? model.keys().next().value ?? "" : drawKey(random);
      if (random.chance(setRate)) { for (const target of [map, model]) target.set(key, `${key}=${step}`); }
      else for (const target of [map, model]) target.delete(key);
      const other = random.chance(0.5) ? key : drawKey(random);
      if (map.get(other) !== model.get(other)) throw new Error(`they differ at ${JSON.stringify(other)}`);
    }
    const keys = [...model.keys()].sort(compareKeys);
    assertEquals([map.size, map.toArray()], [model.size, keys.map((key) => model.get(key))]);
    assertEquals(map.sum, model.values().reduce((sum, item) => sum + hashOf(item) | 0, 0));
    const from = drawKey(random);
    assertEquals([...map.from(from)], keys.filter((key) => compareKeys(key, from) >= 0).map((key) => model.get(key)));
    for (const prefix of [...UNITS, from]) {
      assertEquals(map.toArray(prefix), keys.filter((key) => key.startsWith(prefix)).map((key) => model.get(key)));
    }
    assert(setRate === 0 ? model.size === 0 : model.size > 2000);
  }
});

Deno.test("rank counts the keys up to a given one, while leaves grow, split and disappear", () => {
  const random = new Random(3);
  const map = new SortedMap<number>(() => 0);
  const isPresent = new Uint8Array(4000);
  const keyOf = (number: number) => String(number).padStart(4, "0");
  const change = (number: number, adds: boolean) => {
    if (adds) map.set(keyOf(number), number);
    else map.delete(keyOf(number));
    isPresent[number] = Number(adds);
    if (!random.chance(0.1)) return;
    const probe = random.below(isPresent.length);
    assertEquals(map.rank(keyOf(probe)), isPresent.subarray(0, probe + 1).reduce((sum, one) => sum + one));
  };
  assertEquals(map.rank("a"), 0);
  for (const emptiedFrom of [1000, 0]) {
    for (let step = 0; step < 5000; step++) change(random.below(isPresent.length), random.chance(0.9));
    for (let step = 0; step < 2000; step++) change(emptiedFrom + step, false);
    assertEquals(map.rank(""), 0);
    assertEquals(map.rank("a"), map.size);
  }
});

Deno.test("a sorted map agrees with a Map when each key is near the last, across leaves and surrogates", () => {
  const random = new Random(4);
  const plain = Array.from({ length: 1000 }, (_, number) => `a${number}`);
  const keys = [...new Set([...plain, ...plain.map(() => drawKey(random))])].sort(compareKeys);
  const map = new SortedMap<number>(() => 0);
  const model = new Map<string, number>();
  // The default order differs from the map's at surrogates.
  for (const order of [keys, keys.toSorted(), keys.toReversed()]) {
    for (const setRate of [1, 0.5, 0, 0.9]) {
      for (let at = 0; at < order.length; at = Math.max(0, at + random.pick([1, 1, 1, 1, 2, -1]))) {
        const key = order[at]!;
        assertEquals(map.get(key), model.get(key), key);
        if (random.chance(0.3)) continue;
        const isSet = random.chance(setRate);
        for (const target of [map, model]) isSet ? target.set(key, at) : target.delete(key);
      }
      assertEquals(map.toArray(), keys.flatMap((key) => model.get(key) ?? []));
    }
  }
});

Deno.test("a sorted map finds keys with long common prefixes, also after the leaves between them have gone", () => {
  const random = new Random(5);
  const map = new SortedMap<number>((item) => Math.imul(item, 0x9e3779b1));
  const model = new Map<string, number>();
  const ends = ["", "\0", "a", "~", "\x7f", "\x80", "é", "\uffff", "😀"];
  const drawIn = (folder: string) => `${folder}/${Array.from({ length: 4 }, () => random.pick(ends)).join("")}`;
  const fill = (folders: readonly string[]) => {
    for (let item = 0; item < 1200 * folders.length; item++) {
      const key = drawIn(random.pick(folders));
      for (const target of [map, model]) target.set(key, item);
    }
  };
  fill(["items/a", "items/bb", "other"]);
  const doomed = [...model.keys()].filter((key) => key > "items/a/~" && key < "other/a");
  for (const key of doomed) for (const target of [map, model]) target.delete(key);
  fill(["items/b", "j"]);
  assertEquals(map.toArray(), [...model.keys()].sort(compareKeys).map((key) => model.get(key)));
  for (const key of [...model.keys(), ...doomed]) assertEquals(map.get(key), model.get(key), key);
  assertEquals(map.sum, model.values().reduce((sum, item) => sum + Math.imul(item, 0x9e3779b1) | 0, 0));
});
