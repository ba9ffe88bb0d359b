// The refusal of growth, with injected measurements.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { SPACE_CHANGED } from "../../../src/node/replication/space_guard.ts";
import { ELECTION_FLAGS } from "../../../src/store/rows/row.ts";
import type { Step } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { expect, proposal, send, transact } from "../execution/store_requests.ts";

const set = (key: string, value = "x".repeat(10_000)) => ({ op: "set", key, value } as const);

for (const nodeClass of [FollowingNode, MasterNode]) {
  /** A node without a ceiling reports none. */
  const start = (ceilings: Record<string, number>, resource = "disk", limits: { entryBytes?: number } = {}) => {
    const cluster = new VirtualCluster({ nodeClass, founded: false });
    for (const name of ["A", "B", "C"]) {
      const weight = () => cluster.isUp(name) ? cluster.node(name).state.contents.weight : 0;
      cluster.start(
        name,
        name in ceilings
          ? { measureSpace: () => ({ resource, spareWeight: ceilings[name]! - weight(), ...limits }) }
          : {},
      );
    }
    cluster.run(10_000);
    const write = (...steps: Step[]) => {
      const { cause, outcome } = transact(cluster, ...steps);
      return cause ?? outcome;
    };
    return { cluster, write };
  };

  Deno.test(`${nodeClass.name}: a burst of writes stops at the disk limit, and a deletion frees space (A7)`, () => {
    const { cluster, write } = start({ A: 35_000, B: 35_000, C: 1e9 });
    const burst = [..."ABCABCABC"].map((name, index) =>
      send(cluster, proposal({ value: null, steps: [set(`k${index}`)] }), cluster.masters[0] ?? name)
    );
    const refused = burst.map((answers) => expect(cluster, "proposed", answers)).filter(({ cause }) =>
      cause === "no_room"
    );
    assertEquals([refused.length, refused[0]!.failedStep], [6, undefined]);
    assertMatch(
      refused[0]!.text!,
      /^all values together would take \d+ bytes \(30\S* kB\).* nodes A, B are short of disk space: delete keys, or free disk space$/,
    );
    assertEquals(cluster.node("C").execution.health.status(null).noRoom?.map(({ name }) => name), ["A", "B"]);
    assertEquals([write({ op: "delete", key: "k", prefix: true }), write(set("new"))], ["chosen", "chosen"]);
  });

  Deno.test(`${nodeClass.name}: gradual growth of the store is reported to peers between heartbeats`, () => {
    const { cluster, write } = start({ A: 1e9, B: 1e9, C: 1e9 });
    const step = 2 * cluster.node("A").sizes.segment;
    // A periodic heartbeat would report it too, so all of this happens between two.
    const reported = () => cluster.node("B").membership.heartbeats.of("A")!.space!.weight;
    const before = cluster.node("B").membership.heartbeats.of("A");
    cluster.runUntil(() => cluster.node("B").membership.heartbeats.of("A") !== before);
    for (let count = 0; count < 12; count++) {
      write(set(`k${count}`, "x".repeat(step / 10)));
      cluster.fire("A", SPACE_CHANGED);
    }
    cluster.run(10);
    assert(reported() >= step, `${reported()}`);
  });

  Deno.test(`${nodeClass.name}: without free space, overwrites, renames, locks and renewals go on`, () => {
    const ceilings = { A: 1e9, B: 1e9, C: 1e9 };
    const { cluster, write } = start(ceilings, "heap");
    write(set("ballast", "x".repeat(200_000)), set("a"), set("job", "9"));
    Object.assign(ceilings, { A: 0, B: 0, C: 0 });
    cluster.run(3000);
    assertEquals([write(set("b", "")), write(set("a", `€${"x".repeat(9990)}`))], ["no_room", "no_room"]);
    assertEquals(write(set("a"), set("job", "10")), "chosen");
    assertEquals(write({ op: "delete", key: "a" }, set("b")), "chosen");
    assertEquals(write({ op: "grant", lease: "l" }, { ...set("lock", ""), lease: "l" }), "chosen");
    assertEquals(write({ op: "renew", lease: "l" }), "chosen");
  });

  Deno.test(`${nodeClass.name}: a refused update stays refused when space returns`, () => {
    const ceilings = { A: 0, B: 0, C: 0 };
    const { cluster, write } = start(ceilings);
    const request = proposal({ key: "k", value: "v" });
    assertEquals(expect(cluster, "proposed", send(cluster, request)).cause, "no_room");
    Object.assign(ceilings, { A: 1e9, B: 1e9 });
    cluster.run(3000);
    assertEquals(write(set("other")), "chosen");
    for (const name of "ABC") assertEquals(expect(cluster, "proposed", send(cluster, request, name)).cause, "no_room");
  });

  Deno.test(`${nodeClass.name}: a node with a full disk blocks growth only if the quorum needs it`, () => {
    const { cluster, write } = start({ A: 0, B: 1e9, C: 1e9 });
    assertEquals(write(set("a")), "chosen");
    cluster.crash("C");
    cluster.run(10_000);
    assertEquals(write(set("b")), "no_room");
    assertMatch(transact(cluster, set("b")).text!, /, or start C$/);
  });

  Deno.test(`${nodeClass.name}: on a full disk, locks have a limited reserve that large values cannot use`, () => {
    const { cluster, write } = start({ A: 0, B: 1e9, C: 1e9 });
    write(set("ballast", "x".repeat(200_000)), set("a"), set("job", "9"));
    cluster.crash("C");
    cluster.run(10_000);
    assertEquals(write({ op: "grant", lease: "l" }, { ...set("holder", "me"), flags: ELECTION_FLAGS }), "chosen");
    assertEquals(write(set("a", "x".repeat(10_005))), "no_room");
    const lock = (at: number) => write({ ...set(`lock${at}`, "x".repeat(at < 60 ? 1800 : 0)), lease: "l" });
    const outcomes = Array.from({ length: 120 }, (_, at) => lock(at));
    assertEquals([outcomes[45], outcomes[59], outcomes[119]], ["chosen", "no_room", "no_room"]);
    for (let digits = 10; digits < 200; digits += 10) assertEquals(write(set("job", "9".repeat(digits))), "chosen");
  });

  Deno.test(`${nodeClass.name}: a key beyond Latin-1 counts twice in the heap`, () => {
    const { write } = start({ A: 380, B: 380, C: 380 }, "heap");
    assertEquals([..."€e"].map((first) => write(set(first.padEnd(200, "k"), ""))), ["no_room", "chosen"]);
  });

  Deno.test(`${nodeClass.name}: the first heartbeat of a restarted member does not end the refusal`, () => {
    const { cluster } = start({ A: 0, B: 0, C: 0 });
    const { space: _space, echoMs: _echoMs, ...first } = cluster.node("C").membership.heartbeats.helloTo("A");
    cluster.node("A").membership.heartbeats.receive("C", first);
    assertEquals(cluster.node("A").execution.health.status(null).noRoom?.map(({ name }) => name), ["A", "B"]);
  });

  Deno.test(`${nodeClass.name}: without disk space for a large entry, only large writes are refused`, () => {
    const limits = { entryBytes: 50_000 };
    const { cluster, write } = start({ A: 1e9, B: 1e9, C: 1e9 }, "heap", limits);
    const large = set("large", "x".repeat(30_000));
    assertEquals(write(large, set("a")), "chosen");
    limits.entryBytes = 0;
    cluster.run(1100);
    assertMatch(transact(cluster, large).text!, /short of disk space/);
    assertEquals([write(set("a")), write({ op: "delete", key: "large" })], ["chosen", "chosen"]);
  });

  Deno.test(`${nodeClass.name}: no write is refused for space while a member does not report its space`, () => {
    assertEquals(start({ A: 0, B: 0 }).write(set("a")), "chosen");
  });
}
