// Pages of keys, against a model that filters a sorted list.
import { spanOf } from "../../src/server/http/store.ts";
import { Random } from "../../src/machine/define/random.ts";
import { compareKeys } from "../../src/common/key_order.ts";
import { folderOf, seekIn, type Selection, takeRows } from "../../src/store/rows/listing.ts";
import { revisionAt, type Row } from "../../src/store/steps.ts";
import { assert, assertEquals } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { emptyState } from "../support/states.ts";

const PARTS = ["a", "b", "/", "/", "\udfff", "\uffff", "😀"];

function randomKey(random: Random, maxLength = 4): string {
  return Array.from({ length: random.below(maxLength + 1) }, () => random.pick(PARTS)).join("");
}

/** A store in which each write has its own instance. */
class Writes {
  readonly store = emptyState().store;
  instanceNumber = 0;

  constructor(readonly random: Random) {
    for (let count = 0; count < 60; count++) this.write();
  }

  write(): void {
    const { random, store } = this;
    const key = randomKey(random);
    const at = this.instanceNumber++;
    store.write(key, random.chance(0.3) ? null : "x".repeat(random.pick([0, 5, 60])), revisionAt(at));
    store.commit(revisionAt(at));
  }
}

function randomSelection(random: Random): Selection {
  return {
    ...{ key: randomKey(random, 1), prefix: true, limit: 1 + random.below(8) },
    ...random.pick([
      {},
      { separator: random.pick(["/", "a/", "\udfff"]) },
      { within: Array.from({ length: random.below(12) }, () => [randomKey(random, 2), random.chance(0.5)] as const) },
    ]),
    ...(random.chance(0.5) && { after: randomKey(random) }),
  };
}

sampledTest("consecutive pages hold each key or folder once and in order", (scale) => {
  const random = new Random(1);
  const writes = new Writes(random);
  for (let round = 0; round < scale(40, 300); round++, writes.write()) {
    const selection = randomSelection(random);
    const { key: prefix, after, separator, within } = selection;
    const nameOf = (key: string) => folderOf(key, prefix, separator) ?? key;
    const expected = writes.store.rows.list.map(([key]) => key).sort(compareKeys)
      .filter((key) => key.startsWith(prefix))
      .filter((key) => within?.some(([part, isPrefix]) => isPrefix ? key.startsWith(part) : key === part) ?? true)
      .filter((key) => after === undefined || (compareKeys(key, after) > 0 && nameOf(key) !== nameOf(after)))
      .filter((key, index, keys) => index === 0 || nameOf(key) !== nameOf(keys[index - 1]!));
    const keys: string[] = [];
    for (let more = true; more;) {
      const { items, next } = writes.store.list(
        { ...selection, ...(keys.length > 0 && { after: keys.at(-1)! }) },
        70,
      );
      assert(items.length <= selection.limit! && (items.length === 1 || JSON.stringify(items).length <= 71));
      keys.push(...items.map(([key]) => key));
      more = next !== undefined;
      assert(keys.length <= expected.length && (items.length > 0 || !more));
    }
    assertEquals(keys, expected, JSON.stringify(selection));
  }
});

sampledTest("a list page's revision increases whenever its rows change, or whether it is the last page", (scale) => {
  const random = new Random(2);
  const writes = new Writes(random);
  const selections = Array.from({ length: 15 }, () => randomSelection(random));
  const read = () =>
    selections.map((selection) => {
      const { items, next, revision } = writes.store.list(selection, 100);
      return { text: JSON.stringify([items, next === undefined]), revision };
    });
  for (let round = 0, before = read(); round < scale(40, 300); round++) {
    writes.write();
    const after = read();
    after.forEach(({ text, revision }, index) =>
      assert(revision >= before[index]!.revision + Number(text !== before[index]!.text), `round ${round}`)
    );
    before = after;
  }
});

Deno.test("a paged list reports a lower revision than any write that it may have missed", () => {
  const first = { revision: revisionAt(3), nodeInstanceNumber: 10 };
  assertEquals(spanOf(first, { revision: revisionAt(5), nodeInstanceNumber: 12 }).revision, revisionAt(5));
  // Instance 10 may have changed the first page.
  assertEquals(spanOf(first, { revision: revisionAt(11), nodeInstanceNumber: 12 }), {
    revision: revisionAt(10) - 1,
    nodeInstanceNumber: 10,
  });
});

Deno.test("a list with a separator reads only two keys of each folder", () => {
  const seek = seekIn(Array.from({ length: 1000 }, (_, index): Row => [`p/${index % 5}/${index}`, "", 0]));
  let count = 0;
  const counting = (key: string) => Iterator.from(seek(key)).map((row) => (count++, row));
  const { items } = takeRows(counting, { key: "p/", prefix: true, separator: "/" }, Infinity);
  assertEquals(items.length, 5);
  assertEquals(count, 10);
});
