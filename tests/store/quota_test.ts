// The limits of the store, its digest and its history.
import { Random } from "../../src/machine/define/random.ts";
import type { Cursor } from "../../src/store/rows/changes.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { leaseHash } from "../../src/store/rows/digest.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import { jsonBytes, MAX_CHANGE_BYTES } from "../../src/store/limits.ts";
import { causeOfCode } from "../../src/store/refusals.ts";
import type { Row, Step } from "../../src/store/steps.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { rowHash } from "../../src/store/rows/row.ts";
import { emptyState } from "../support/states.ts";
import { entryOf } from "../support/operations.ts";

class Replica {
  readonly state = emptyState();
  at = 1;

  get contents() {
    return this.state.store.contents;
  }

  apply(commands: readonly Omit<ClientUpdate, "session">[], more: Entry = {}) {
    const updates = commands.map((command, index): ClientUpdate => ({ ...command, session: [0, `${index}`, this.at] }));
    return this.state.apply({ ...entryOf(...updates), ...more }, this.at++);
  }

  /** Returns the cause if the transaction is refused. */
  txn(steps: readonly Step[]) {
    const result = this.apply([{ value: null, steps }])[0]!;
    return result.kind === "refused" ? causeOfCode(result.code) : result.kind;
  }
}

const set = (key: string, value: string, more = {}): Step => ({ op: "set", key, value, ...more });

Deno.test("the summary of a state has a digest in place of the keys, and cannot be restored alone", () => {
  const replica = new Replica();
  replica.txn([set("b", "1"), set("a", "2")]);
  assertEquals([replica.state.summary().machine, replica.state.summary().digest?.keys], [[], 2]);
  assertThrows(() => new Replica().state.restore(replica.state.summary()), Error, "only a digest");
});

Deno.test("the keys are sorted, but a read of all values has the oldest first", () => {
  const replica = new Replica();
  for (const key of ["b", "a", "d", "c", "a"]) replica.txn([set(key, "1")]);
  assertEquals(replica.contents.rows.list.map(([key]) => key), ["a", "b", "c", "d"]);
  assertEquals(Object.keys(JSON.parse(replica.state.store.readAll())), ["b", "a", "d", "c"]);
});

Deno.test("a quota below the present use refuses growth, and allows deletions and smaller values", () => {
  const replica = new Replica();
  replica.txn([set("a", "x".repeat(400_000)), set("b", "x".repeat(5000))]);
  replica.apply([{ value: null, steps: [], quota: 1000 }]);
  assertEquals(replica.txn([set("c", "")]), "no_room");
  assertEquals([replica.txn([set("a", "x")]), replica.txn([{ op: "delete", key: "b" }])], ["applied", "applied"]);
  assertEquals([replica.txn([set("c", "")]), replica.state.store.readAll()], ["applied", '{"a":"x","c":""}']);
});

Deno.test("the changes of one instance fit in a message, and what does not fit is refused or waits", () => {
  const replica = new Replica();
  const key = (index: number) => `${index % 2}/${index}/`.padEnd(1000, "k");
  for (const half of [0, 1500]) replica.txn(Array.from({ length: 1500 }, (_, index) => set(key(half + index), "")));
  const { digest } = replica.contents;
  const clear = (key: string): Step => ({ op: "delete", key, prefix: true });
  assertEquals([replica.txn([clear("")]), replica.txn([clear("0/"), clear("1/")])], ["too_large", "too_large"]);
  assertEquals(replica.contents.digest, digest);
  // Work that is undone fills an instance too.
  assertEquals(replica.apply([1, 2].map(() => ({ value: null, steps: [clear("")] }))).length, 1);
  const failing = { value: null, steps: [clear("0/"), { op: "renew", lease: "ended" }] } as const;
  assertEquals(replica.apply(Array(9).fill(failing)).length, 4);

  const results = replica.apply([clear("0/"), clear("1/")].map((step) => ({ value: null, steps: [step] })));
  assertEquals([results.length, replica.contents.rows.size], [1, 1500]);

  const value = "x".repeat(1_000_000);
  for (const lease of ["l", "m"]) {
    replica.txn([{ op: "grant", lease, ttlMs: 1000, behavior: "release" }]);
    const outcomes = [1, 2, 3].map((index) => replica.txn([set(`${lease}${index}`, value, { lease })]));
    assertEquals(outcomes, ["applied", "applied", "too_large"]);
  }
  assertEquals(replica.apply(Array(9).fill({ ...failing, steps: failing.steps.with(0, clear("l")) })).length, 1);
  const expired = replica.contents.leases.list.map(({ id, revision }) => [id, revision] as const);
  replica.apply([], { expired });
  assertEquals(replica.contents.leases.list.map(({ id }) => id), ["m"]);
  for (const [record, weight] of replica.contents.history.since(0)) {
    assert(jsonBytes(record) <= Math.min(weight, MAX_CHANGE_BYTES + 100));
  }
});

Deno.test("pages and the changes between them yield an exact copy of a store that keeps changing", () => {
  for (let seed = 0; seed < 30; seed++) {
    const random = new Random(seed);
    const replica = new Replica();
    const change = () => {
      const key = random.pick(["", "a", "a/", "😀", "\uffff"]) + random.below(9);
      const lease = `l${random.below(4)}`;
      replica.txn([random.pick<Step>([
        ...[set(key, `${replica.at}`), set(key, "", { flags: "1" }), set(key, "held", { lease, acquire: true })],
        ...[{ op: "delete", key }, { op: "delete", key: "a/", prefix: true }] as const,
        ...[{ op: "grant", lease, lockDelayMs: 5 }, { op: "renew", lease }, { op: "revoke", lease }] as const,
      ])]);
    };
    for (let count = 0; count < 100; count++) change();
    const copy = new Contents();
    let since = replica.at;
    let cursor = "" as Cursor;
    do {
      for (let count = random.below(5); count > 0; count--) change();
      for (const [[, changes]] of replica.contents.history.since(since)) copy.replay(changes);
      const [page] = replica.contents.page(cursor, random.pick([1, 500]));
      copy.replay([...page.rows, ...page.leases]);
      [since, cursor] = [replica.at, page.next];
    } while (cursor !== "");
    const view = ({ rows, leases, digest, liveLeases, delays }: Contents) =>
      JSON.stringify([rows.list, leases.list, digest, liveLeases, [...delays.keys()].sort()]);
    assertEquals(view(copy), view(replica.contents), `seed ${seed}`);
  }
});

Deno.test("the hash of a key or lease depends on each of its fields, and on the end of a long value", () => {
  const value = "x".repeat(1001);
  const rows: Row[] = [
    ...[["k", value, 1], ["l", value, 1], ["k", `${value.slice(1)}y`, 1], ["k", `${value}\0`, 1]] as const,
    ...[["kx", value.slice(1), 1], ["k", value, 2], ["k", value, 2 ** 32 + 1], ["k", value, 1, 1]] as const,
    ...[{}, { binary: true }, { flags: "1" }, { lease: "1" }, { lockIndex: 1 }].map((attributes) =>
      ["k", value, 1, 0, 9, attributes] as Row
    ),
  ];
  const changes = [{}, { id: "m" }, { createRevision: 2 }, { revision: 2 }, { ttlMs: 1 }, { lockDelayMs: 1 }];
  const more = [{ behavior: "release" }, { endsWhenEmpty: true }, { name: "n" }, { note: "n" }, { delayedKeys: ["n"] }];
  const leases = [...changes, ...more].map((change) => ({
    id: "l",
    createRevision: 1,
    revision: 1,
    ...change as object,
  }));
  assertEquals(new Set([...rows.map(rowHash), ...leases.map(leaseHash)]).size, rows.length + leases.length);
});

Deno.test("the history keeps 8 MB of a small store, and knows from which instance on it is complete", () => {
  const replica = new Replica();
  const { history } = replica.contents;
  replica.apply([]);
  for (let count = 0; count < 7; count++) replica.txn([set("a", "x".repeat(1_000_000))]);
  assertEquals(history.from(replica.at), 1);
  replica.txn([set("a", "x".repeat(1_000_000))]);
  assertEquals([history.from(replica.at), [...history.since(0)].map(([[at]]) => at)], [3, [3, 4, 5, 6, 7, 8, 9]]);
  replica.state.restore(replica.state.save());
  assertEquals(replica.contents.history.from(replica.at), replica.at);
});
