import { hasMoreParts, isDeeperThan, tryParse } from "../../src/common/json.ts";
import { findNonJson, quoteJson, TOO_LARGE } from "../../src/common/json_check.ts";
import { Queue } from "../../src/common/queue.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";

function* samples(): Generator<unknown> {
  const random = new Random(1);
  const pieces = ["\\", '"', "[", "]", "{", "}", "a", "é", "\0", "\\\\"];
  const text = () => Array.from({ length: random.below(5) }, () => pieces[random.below(pieces.length)]).join("");
  const value = (depth: number): unknown => {
    const items = Array.from({ length: depth > 0 ? random.below(4) : 0 }, () => value(depth - 1));
    const object = Object.fromEntries(items.map((item) => [text(), item]));
    return [text(), null, 7, -1.5e-300, true, items, items, object, object][random.below(9)];
  };
  for (let round = 0; round < 3000; round++) yield value(5);
}

const depthOf = (value: unknown): number =>
  value instanceof Object ? 1 + Math.max(0, ...Object.values(value).map(depthOf)) : 0;

Deno.test("isDeeperThan finds the depth of seeded values, whatever their strings hold", () => {
  for (const value of samples()) {
    const text = JSON.stringify(value);
    const depth = depthOf(value);
    assert(!isDeeperThan(text, depth), text);
    assert(depth === 0 || isDeeperThan(text, depth - 1), text);
    // A text that is cut off anywhere is no deeper.
    for (let end = 0; end < Math.min(text.length, 30); end++) assert(!isDeeperThan(text.slice(0, end), depth));
  }
});

Deno.test("hasMoreParts counts the members of lists and objects, and not the commas in strings", () => {
  const text = JSON.stringify({ a: [1, 2, {}], "b,": '",,,\\', c: null });
  assertEquals([hasMoreParts(text, 3), hasMoreParts(text, 4)], [true, false]);
});

Deno.test("tryParse refuses a long text that is very deep, but not one that is wide", () => {
  assertEquals(tryParse("[".repeat(500_000) + "]".repeat(500_000)), null);
  assertEquals(Object(tryParse(`[${"[],".repeat(100_000)}"${"[".repeat(5000)}"]`)).length, 100_001);
});

Deno.test("findNonJson never takes a value that fits for too large, and notices one of many times the limit", () => {
  for (const value of [...samples(), new Date(0), { toJSON: () => 1 }, { gone: undefined }]) {
    const { length } = JSON.stringify(value);
    assertEquals(findNonJson(value, length, "answer"), null);
    if (length >= 12) assertEquals(findNonJson(value, Math.floor(length / 12) - 1, "answer"), TOO_LARGE);
  }
});

Deno.test("quoteJson shows a small value whole, and only the start of one that repeats its parts", () => {
  for (const value of samples()) assertEquals(quoteJson(value), JSON.stringify(value));
  const doubled = Array.from({ length: 60 }).reduce((part) => ({ a: part, b: [part] }), "x".repeat(1e6));
  assert(quoteJson(doubled).length < 10_000);
});

Deno.test("a queue acts like a list under seeded additions, deletions and shifts", () => {
  const random = new Random(2);
  const queue = new Queue<number>();
  let list: number[] = [];
  for (let next = 0; next < 20_000; next++) {
    const kind = random.below(4);
    if (kind === 0) assertEquals(queue.shift(), list.shift());
    else if (kind === 1) {
      const item = list[random.below(list.length + 1)] ?? -1;
      queue.delete(item);
      list = list.filter((other) => other !== item);
    } else {
      queue.add(next);
      list.push(next);
    }
  }
});
