// The built-in store without a cluster.
import { Random } from "../../../src/machine/random.ts";
import { footprintOf } from "../../../src/node/state/footprint.ts";
import {
  jsonBytes,
  LEASED_RESERVE_BYTES,
  MAX_ACTIVE_SESSION_BYTES,
  MAX_ACTIVE_SESSIONS,
  MAX_CACHED_REFUSAL_BYTES,
  MAX_LEASE_BYTES,
  MAX_STATE_BYTES,
  MAX_TRANSACTION_BYTES,
} from "../../../src/node/state/limits.ts";
import { NEWEST_VERSION } from "../../../src/node/state/rules.ts";
import { updateBytes } from "../../../src/node/state/sizes.ts";
import { POSITIONS, revisionAt, type SetStep, type Step } from "../../../src/node/state/store/steps.ts";
import { MAX_LINE_BYTES } from "../../../src/system/net/connection.ts";
import { afterEnd, afterUpdate, difference, modelOf } from "../../../src/sim/checkers/store_model.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, sampledTest } from "../../permissions.ts";
import { storedBytes } from "../../../src/node/state/store/row.ts";
import { randomCommand, Replica, set } from "./replica.ts";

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
      const after = afterUpdate(model, result.update, revisionAt(at, position));
      assertEquals(result.applied, after !== null, JSON.stringify(result));
      const { written: keys, prefixes } = footprintOf(result.update);
      const outside = (state: typeof model) =>
        state.keys.filter(({ key }) => !keys.includes(key) && !prefixes.some((prefix) => key.startsWith(prefix)));
      assertEquals(outside(after ?? model), outside(model));
      model = after ?? model;
      applied += Number(result.applied);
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
  const replica = new Replica();
  const big = "x".repeat(MAX_STATE_BYTES - storedBytes("big", ""));
  assertEquals([replica.run(set("big", big)), replica.run(set("k")), replica.run(set("big", `${big}x`))], [
    "ok",
    "no_room",
    "no_room",
  ]);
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
  assertEquals(replica.apply([{ key: "k5", value: null }])[0]!.applied, true);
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

longTest("one transaction restores a full store of the shortest keys, whose snapshot fits in a message", () => {
  const steps: SetStep[] = [];
  for (let bytes = 0; bytes + 13 <= MAX_STATE_BYTES; bytes += storedBytes(steps.at(-1)!.key, "")) {
    steps.push(set(steps.length.toString(36), "", { ifExists: false }));
  }
  assert(updateBytes({ value: null, steps, session: [2 ** 41, "x".repeat(16), 1] }) <= MAX_TRANSACTION_BYTES);
  const replica = new Replica();
  replica.instanceNumber = 2 ** 41;
  assertEquals(replica.run(...steps), "ok");
  assertEquals(replica.run(...steps.map(({ key }) => set(key))), "ok");
  const refusals = MAX_CACHED_REFUSAL_BYTES + MAX_ACTIVE_SESSIONS * jsonBytes(["x".repeat(16), "machine_failed"]);
  // Lock delays can hold as much again as the keys.
  const others = MAX_LEASE_BYTES + MAX_STATE_BYTES + MAX_ACTIVE_SESSION_BYTES + refusals + 200_000;
  assert((jsonBytes(replica.state.save()) + others) * 4 / 3 < MAX_LINE_BYTES);
});

Deno.test("updates beyond the revisions of an instance are left for a later one", () => {
  const results = new Replica().apply(Array.from({ length: POSITIONS }, () => ({ value: "" })));
  assertEquals(results.at(-1)?.revision, revisionAt(1, POSITIONS - 2));
});

Deno.test("before protocol version 3 the snapshot has nothing new, and a retry later gets no revision", () => {
  const replica = new Replica(2);
  const [first] = replica.apply([{ value: "x" }, { value: "y" }, { key: "k", value: null }]);
  const { machine, store, sessions } = replica.state.save();
  assertEquals(machine, [["", "y", 1]]);
  assertEquals(store, undefined);
  assertEquals(sessions[1], [0, "1", 1, 1, true]);
  replica.apply([], { version: 3 });
  assertEquals(replica.state.sessions.resultOf(first!.update, 3)?.revision, undefined);
  assertEquals(replica.run(set("", "z", { ifRevision: revisionAt(1) })), "ok");
});

/** Returns the largest size that a store reaches under clients who try to leave key names behind in lock delays. */
function peakBytes(version: number, seed: number): number {
  const random = new Random(seed);
  const replica = new Replica(version);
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

longTest(
  "keys in their lock delay cannot grow the store without limit, as they could under protocol version 3 (C8)",
  () => {
    const maxBytes = 2 * (MAX_STATE_BYTES + LEASED_RESERVE_BYTES);
    for (let seed = 0; seed < 4; seed++) assert(peakBytes(NEWEST_VERSION, seed) < maxBytes, `seed ${seed}`);
    assert(peakBytes(3, 0) > maxBytes);
  },
);

Deno.test("a lease that ends where it was granted leaves the same snapshot on a restarted replica", () => {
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
