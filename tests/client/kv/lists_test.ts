// Lists and prefix deletions, against scripted nodes.
import { type Ask, Lists } from "../../../src/client/kv/lists.ts";
import { deleteInBatches } from "../../../src/client/kv/prefix_deletion.ts";
import type { ClientResponse, ListRequest } from "../../../src/protocol/requests.ts";
import type { KeyChange } from "../../../src/store/rows/changes.ts";
import { seekIn, type Selection, takeRows } from "../../../src/store/rows/listing.ts";
import { revisionAt, revisionOf, type Row } from "../../../src/store/steps.ts";
import { assertEquals, assertMatch, assertRejects } from "../../assert.ts";

/** Returns lists whose requests get these responses. */
function scripted(...responses: object[]): Lists {
  const ask: Ask = (_request, _options, judge) => {
    return Promise.resolve(judge({ node: "A", requestId: "r", ...responses.shift() } as ClientResponse).value);
  };
  return new Lists(ask, { clusterId: 0, changes: () => Promise.reject(new Error("nothing has changed")) });
}

const listed = (keys: string, more?: object) => ({
  ...{ result: "listed", rows: [...keys].map((key) => [key, "", 1]), revision: 4096, nodeInstanceNumber: 2 },
  ...more,
});
const refused = (cause: string) => ({ result: "refused", cause, reason: "" });

async function summary(lists: Lists, options: object): Promise<string> {
  const found = await lists.list("", options);
  return found.outcome === "value"
    ? found.entries.map(({ key }) => key).join("") + (found.more ? "+" : "")
    : found.reason;
}

Deno.test("a list waits for a busy node, and fails as a whole if the cluster is replaced between pages", async () => {
  const page = (keys: string, more: boolean, clusterId = "one") => listed(keys, { more, clusterId });
  const lists = scripted(
    page("a", true),
    refused("busy"),
    page("b", false),
    page("a", true),
    page("b", false, "two"),
  );
  assertEquals(await summary(lists, { limit: 5 }), "ab");
  assertMatch(await summary(lists, { limit: 5 }), /recovered or re-created/);
});

/** A store with pages of a few keys, in which several keys are written or deleted before each request. */
class ChangingStore {
  readonly #states: Row[][] = [[]];
  readonly #log: KeyChange[] = [];
  /** How many further requests for changes get a gap. */
  gaps = 0;
  readonly lists = new Lists((request, _options, judge) => {
    const selection = request(0) as ListRequest;
    const nodeInstanceNumber = this.#change(3);
    const { items: rows, next } = this.select(nodeInstanceNumber, selection as Selection, 60);
    const isRefused = next !== undefined && selection.limit === undefined;
    const response = isRefused
      ? refused("too_large")
      : listed("", { rows, more: next !== undefined, nodeInstanceNumber });
    return Promise.resolve(judge(response as never).value);
  }, {
    clusterId: 0,
    changes: ({ after }) => {
      if (this.gaps-- > 0) return Promise.resolve({ outcome: "gap", oldest: after + 1 });
      const through = revisionAt(this.#change(3)) - 1;
      return Promise.resolve({ outcome: "value", through, changes: this.#log.filter((it) => revisionOf(it) > after) });
    },
  });

  constructor(private seed: number) {
    this.#change(100);
  }

  select(nodeInstanceNumber: number, selection: Selection, maxBytes = Infinity) {
    return takeRows(seekIn(this.#states[nodeInstanceNumber]!), selection, maxBytes);
  }

  #random(limit: number): number {
    return (this.seed = this.seed * 48_271 % 2_147_483_647) % limit;
  }

  /** Applies one instance for each change, and returns the number of the next. */
  #change(count: number): number {
    while (count-- > 0) {
      const instance = this.#states.length - 1;
      const key = `${"abcdefghijkl"[this.#random(12)]}${["", "/1", "/2"][this.#random(3)]}`;
      const change: KeyChange = [key, this.#random(3) === 0 ? null : `v${instance}`, instance] as never;
      this.#log.push(change);
      const others = this.#states.at(-1)!.filter((row) => row[0] !== key);
      this.#states.push(change[1] === null ? others : [...others, change]);
    }
    return this.#states.length - 1;
  }
}

Deno.test("a list of several pages is a consistent snapshot, whatever its options", async () => {
  const selections = [
    ...[{}, { keysOnly: true }, { after: "c/1" }, { separator: "/" }, { separator: "/", after: "c/1" }],
    { within: [["a", true], ["b", false], ["c/", true], ["e", true], ["h", true], ["k", true]] as const },
  ];
  for (let seed = 1; seed <= 40; seed++) {
    for (const options of selections.flatMap((it) => [it, { ...it, limit: 1 + seed % 25 }])) {
      const store = new ChangingStore(seed);
      const found = await store.lists.list("", options);
      if (found.outcome !== "value") throw new Error(found.reason);
      const { items, next } = store.select(found.nodeInstanceNumber, { key: "", prefix: true, ...options });
      const name = `seed ${seed}, ${JSON.stringify(options)}`;
      assertEquals(found.entries.map(({ key, text }) => [key, text]), items.map(([key, value]) => [key, value]), name);
      // The keys that remain may all be in the last folder.
      if (next !== undefined || !("separator" in options)) assertEquals(found.more, next !== undefined, name);
    }
  }
});

Deno.test("a list refuses to continue after a key outside its prefix", async () => {
  const { lists } = new ChangingStore(1);
  for (const after of ["1", "d"]) {
    await assertRejects(() => lists.list("c/", { after }), TypeError, "after must start with the prefix");
    await assertRejects(() => lists.pages("c/", { after }).next(), TypeError, "after must start with the prefix");
  }
  for (const after of ["", "c/", "c/1"]) assertEquals((await lists.list("c/", { after })).outcome, "value");
});

/** Lists 4096 keys in the folder `a/` and one in `b/`, in pages of up to `pageBytes`. Returns the requests' limits. */
async function limitsOf(options: object, pageBytes: number): Promise<(number | undefined)[]> {
  const keys = [...Array.from({ length: 4096 }, (_, at) => `a/${at}`), "b/1"];
  const limits: (number | undefined)[] = [];
  const lists = new Lists((request, _options, judge) => {
    const selection = request(0) as Selection;
    // The first answer has space for one key, unless the request has no limit.
    const maxBytes = selection.limit === undefined ? Infinity : limits.length === 0 ? 1 : pageBytes;
    limits.push(selection.limit);
    const { items: rows, next } = takeRows(seekIn(keys.map((key): Row => [key, "", 1])), selection, maxBytes);
    return Promise.resolve(judge(listed("", { rows, more: next !== undefined }) as never).value);
  }, { clusterId: 0, changes: () => Promise.reject(new Error("nothing has changed")) });
  assertEquals(Object(await lists.list("", options)).entries.at(-1).key, "b/1");
  return limits;
}

Deno.test("a list without a limit is one request if the node allows that", async () => {
  for (const options of [{}, { limit: Infinity }]) assertEquals(await limitsOf(options, 1000), [undefined]);
});

Deno.test("a list with a separator doubles its page size to get past a large folder", async () => {
  assertEquals((await limitsOf({ separator: "/", limit: 2 }, Infinity)).length < 15, true);
});

Deno.test("a list starts again if it has missed changes, and fails if that keeps happening", async () => {
  const outcomeAfter = async (gaps: number) =>
    (await Object.assign(new ChangingStore(1), { gaps }).lists.list("", {})).outcome;
  assertEquals([await outcomeAfter(2), await outcomeAfter(3)], ["value", "refused"]);
});

Deno.test("a prefix deletion that fails between batches is unknown, and reports how many keys are gone", async () => {
  const outcomes = [{ outcome: "not_chosen", cause: "too_large" }, { outcome: "chosen" }, {
    outcome: "not_chosen",
    cause: "busy",
    reason: "busy",
  }];
  const kv = {
    list: () => Promise.resolve({ outcome: "value", entries: [{ key: "a" }, { key: "b" }], more: true }),
    txn: () => Promise.resolve(outcomes.shift()),
  };
  assertMatch(JSON.stringify(await deleteInBatches(kv as never, "", {})), /"unknown".*after deleting 2 keys: busy/);
});

Deno.test("a deletion in batches sums the deleted keys, and reports no count if a batch lacks one", async () => {
  const countOf = async (batch: object) => {
    const outcomes = [{ outcome: "not_chosen", cause: "too_large" }, { outcome: "chosen", ...batch }, {
      outcome: "chosen",
      deletedCount: 5,
    }];
    const kv = {
      list: () => Promise.resolve({ outcome: "value", entries: [{ key: "a" }, { key: "b" }], more: false }),
      txn: () => Promise.resolve(outcomes.shift()),
    };
    return Object(await deleteInBatches(kv as never, "", {})).deletedCount;
  };
  assertEquals([await countOf({ deletedCount: 1 }), await countOf({})], [6, undefined]);
});
