// The store without a cluster.
import { Random } from "../../src/machine/define/random.ts";
import { footprintOf } from "../../src/node/replication/conflicts.ts";
import { LEASED_RESERVE_BYTES, MAX_LEASE_BYTES } from "../../src/store/limits.ts";
import { POSITIONS, revisionAt, type Step } from "../../src/store/steps.ts";
import { afterEnd, afterUpdate, difference, modelOf } from "../../src/sim/checkers/store_model.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest, sampledTest, systemTest } from "../permissions.ts";
import { storedBytes } from "../../src/store/rows/row.ts";
import { randomCommand, Replica, set } from "./replica.ts";
import type { Put, Transaction } from "../../src/store/operations.ts";

const SMALL_QUOTA = 300_000;

sampledTest("random transactions agree with the sequential model (C4)", (scale) => {
  const random = new Random(48);
  const replica = new Replica();
  const restarted = new Replica();
  let model = modelOf(replica.state.save());
  const lists = new Map<string, { text: string; revision: number }>();
  let applied = 0;
  const entries = scale(400, 2000);
  for (let at = 1; at <= entries; at++) {
    const commands = Array.from({ length: random.below(3) }, () => randomCommand(random, replica));
    const expired = model.leases.filter(() => random.chance(0.1)).map(({ id, revision }) => [id, revision] as const);
    for (const [position, result] of replica.apply(commands, { expired }).entries()) {
      const update = result.operation as Put | Transaction;
      const after = afterUpdate(model, update, revisionAt(at, position));
      assertEquals(result.kind === "applied", after !== null, JSON.stringify(result));
      const { written: keys, prefixes } = footprintOf(update);
      const outside = (state: typeof model) =>
        state.keys.filter(({ key }) => !keys.includes(key) && !prefixes.some((prefix) => key.startsWith(prefix)));
      assertEquals(outside(after ?? model), outside(model));
      model = after ?? model;
      applied += Number(result.kind === "applied");
    }
    for (const [id, revision] of expired) {
      const lease = model.leases.find((lease) => lease.id === id && lease.revision === revision);
      if (lease) model = afterEnd(model, lease, revisionAt(at, POSITIONS - 1));
    }
    const text = JSON.stringify(replica.state.save());
    assertEquals(difference(modelOf(JSON.parse(text)), model), null);

    // A node that restarts before every entry has the same state and size.
    restarted.apply(commands, { expired });
    assertEquals(JSON.stringify(restarted.state.save()), text);
    assertEquals(restarted.store.bytes, replica.store.bytes);
    restarted.state.restore(JSON.parse(text));

    for (const [key, prefix] of [["a/", true], ["a", false]] as const) {
      const { items: rows, revision } = replica.store.list({ key, prefix }, Infinity);
      const last = lists.get(key);
      const text = JSON.stringify(rows);
      if (last) {
        assert(revision >= last.revision + Number(text !== last.text), `the revision of ${key} in instance ${at}`);
      }
      lists.set(key, { text, revision });
    }
  }
  assert(applied > entries / 4, `only ${applied} updates were applied`);
});

Deno.test("a failed transaction keeps the rows and their order", () => {
  const replica = new Replica();
  replica.run(set("b"), set("a"));
  const before = replica.state.save().machine;
  assertEquals(
    replica.run({ op: "delete", key: "b" }, set("c"), set("b", "x"), { op: "check", key: "d", ifExists: true }),
    "missing",
  );
  assertEquals(replica.state.save().machine, before);
});

Deno.test("a lock excludes other holders until its lease and lock delay have ended", () => {
  const replica = new Replica();
  const acquire = (lease: string) => replica.run(set("lock", lease, { lease, acquire: true }));
  replica.run({ op: "grant", lease: "a", behavior: "release", lockDelayMs: 1 }, { op: "grant", lease: "b" });
  assertEquals(acquire("a"), "ok");
  assertEquals(acquire("a"), "ok");
  assertEquals(acquire("b"), "locked");
  assertEquals(acquire("c"), "no_lease");
  replica.expire("a");
  assertEquals([acquire("b"), acquire("a"), replica.run({ op: "grant", lease: "a" })], [
    "locked",
    "no_lease",
    "lease_exists",
  ]);
  replica.expire("a");
  assertEquals(acquire("b"), "ok");
  assertEquals(replica.store.rows.get("lock")?.[5], { lease: "b", lockIndex: 2 });
});

Deno.test("a full store still acquires, renews, releases, deletes and expires", () => {
  const replica = new Replica(SMALL_QUOTA);
  const big = "x".repeat(SMALL_QUOTA - storedBytes("big", ""));
  assertEquals([replica.run(set("big", big)), replica.run(set("k")), replica.run(set("big", `${big}x`))], [
    "ok",
    "no_room",
    "no_room",
  ]);
  // The table counts leases that it does not hold, because filling it would take seconds.
  replica.run({ op: "grant", lease: "first" });
  replica.store.leases.finishWrites(MAX_LEASE_BYTES - 150_000);
  let leases = 0;
  while (
    replica.run({ op: "grant", lease: `l${leases}`, behavior: "release", lockDelayMs: 1, note: "n".repeat(200) }) ===
      "ok"
  ) leases++;
  assert(replica.store.leases.bytes > MAX_LEASE_BYTES - 400 && replica.store.leases.bytes <= MAX_LEASE_BYTES);
  let locks = 0;
  while (replica.run(set(`k${locks}`, "v", { lease: `l${locks}`, acquire: true })) === "ok") locks++;
  assert(locks > 100 && locks < leases, `${locks} locks fit`);

  // Longer revisions must not count as growth.
  replica.instanceNumber = 2 ** 40;
  replica.expire("l3");
  const steps: Step[] = [
    { op: "renew", lease: "l0" },
    set("k1", "v", { ifLease: "l1" }),
    { op: "revoke", lease: "l2" },
    set("big", big),
    { op: "delete", key: "k4" },
  ];
  assertEquals(steps.map((step) => replica.run(step)), steps.map(() => "ok"));
  assertEquals(replica.store.lease("l3"), undefined);
  assertEquals(replica.apply([{ key: "k5", value: null }])[0]!.kind, "applied");
});

Deno.test("rewriting a key with a new lease does not accumulate leases", () => {
  const replica = new Replica();
  for (const lease of ["a", "b", "c"]) {
    replica.run({ op: "grant", lease, endsWhenEmpty: true }, set("k", "", { lease }));
  }
  assertEquals(replica.store.leases.list.map(({ id }) => id), ["c"]);
  replica.apply([{ key: "k", value: "permanent" }]);
  assertEquals(replica.store.leases.size, 0);
  assertEquals(replica.store.rows.get("k")?.[5], undefined);
});

Deno.test("updates that exceed the number of revisions in an instance are left for a later one", () => {
  const results = new Replica().apply(Array.from({ length: POSITIONS }, () => ({ value: "" })));
  assertEquals(Object(results.at(-1)).revision, revisionAt(1, POSITIONS - 2));
});

/** Returns the largest size that a store reaches under clients who try to leave key names behind in lock delays. */
function peakBytes(seed: number): number {
  const random = new Random(seed);
  const replica = new Replica(SMALL_QUOTA);
  const namesOf = (round: number) => Array.from({ length: 400 }, (_, index) => `${round}/${index}/`.padEnd(200, "k"));
  let peak = 0;
  let latest = 0;
  for (let round = 1; round < 40; round++) {
    const lease = `l${round}`;
    const behavior = seed % 2 === 0 ? "release" : random.pick(["delete", "release"] as const);
    const steps: Step[] = [
      { op: "grant", lease, lockDelayMs: 1, behavior },
      // Replacing the previous rows avoids growth.
      { op: "delete", key: `${latest}/`, prefix: true },
      ...namesOf(round).map((key) => set(key, "", { lease, acquire: true })),
    ];
    const revoke: Step = { op: "revoke", lease };
    const isAtOnce = random.chance(0.5);
    if (replica.run(...steps, ...isAtOnce ? [revoke] : []) !== "ok") continue;
    if (!isAtOnce) assertEquals(replica.run(revoke), "ok");
    [peak, latest] = [Math.max(peak, replica.store.bytes), round];
  }
  return peak;
}

longTest("keys in their lock delay cannot grow the store without limit (C8)", () => {
  const maxBytes = 2 * (SMALL_QUOTA + LEASED_RESERVE_BYTES);
  for (let seed = 0; seed < 4; seed++) assert(peakBytes(seed) < maxBytes, `seed ${seed}`);
});

Deno.test("a lease granted and revoked in one transaction leaves the same snapshot on a restarted replica", () => {
  const steady = new Replica();
  const restarted = new Replica();
  for (const replica of [steady, restarted]) {
    replica.run({ op: "grant", lease: "l", lockDelayMs: 1 }, set("k", "", { lease: "l", acquire: true }), {
      op: "revoke",
      lease: "l",
    });
  }
  restarted.state.restore(JSON.parse(JSON.stringify(restarted.state.save())));
  for (const replica of [steady, restarted]) replica.expire("l");
  assertEquals(restarted.state.save(), steady.state.save());
});

systemTest("V8 interns no stored key of a transaction, because each would lengthen its garbage collections", () => {
  const flags = ["--no-check", "--import-map=src/npm_import_map.json", "--v8-flags=--allow-natives-syntax,--expose-gc"];
  const args = ["run", ...flags, "tests/store/interned_keys.ts"];
  const { stdout } = new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).outputSync();
  assertEquals(new TextDecoder().decode(stdout).trim(), "0 of 1000");
});
