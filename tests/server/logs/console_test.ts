// What a node prints by default, for the traffic of a virtual cluster.
import { explanationJson, explanationLines } from "../../../src/cli/explain/explanation.ts";
import { ClusterLog } from "../../../src/server/host/cluster_log.ts";
import { HIDDEN_NOTICE } from "../../../src/server/logs/idle_filter.ts";
import { nodeLog } from "../../../src/server/logs/node_log.ts";
import { START_NOTICE } from "../../../src/server/logs/start_filter.ts";
import { eventFields, logLine } from "../../../src/server/http/event_json.ts";
import { LiveCluster } from "../../../src/learn/lab/model/live.ts";
import { FollowingNode, MasterNode, PlainNode } from "../../../src/mod.ts";
import { type ClientUpdate, LIVE_CHECK, PING } from "../../../src/protocol/requests.ts";
import { describeApplied, describeEntry } from "../../../src/store/entry_text.ts";
import { ChainState } from "../../../src/store/chain_state.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { Members } from "../../../src/store/members.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { FakeSystem } from "../../system/platform/fake_system.ts";
import { assertShows, loggedCluster } from "./logged_cluster.ts";
import { entryOf } from "../../support/operations.ts";

Deno.test("the start of new nodes takes a few lines, also if one starts late", () => {
  for (const nodeClass of [PlainNode, MasterNode]) {
    const { cluster, take } = loggedCluster(nodeClass, { names: "AB" });
    cluster.start("C");
    cluster.run(10_000);
    for (const lines of ["A", "B", "C"].map(take)) {
      assertEquals(lines.filter((line) => line.includes("--verbose")), [HIDDEN_NOTICE, START_NOTICE]);
      assertEquals(lines.filter((line) => /^(->|<-)/.test(line)), []);
      assert(lines.length <= 10, lines.join("\n"));
    }
  }
});

Deno.test("a proposal right after the start shows both phases at the proposer and at a follower", () => {
  const { cluster, take } = loggedCluster(PlainNode, { forMs: 1000 });
  cluster.propose("A", "x");
  cluster.run(100);
  assertShows(take("A"), ["-> B prepare ...", "<- B promise ...", '-> B accept ... "x"...', "chosen 1 x"]);
  const follower = take("B");
  assertShows(follower, ["<- A prepare ...", "-> A promise ...", '<- A accept ... "x"...', "chosen 1 x"]);
  assertEquals(follower.filter((line) => /\d\.[ABC] @0/.test(line)), []);
});

Deno.test("a proposal before the other nodes are up shows its own round, and not the bootstrap", () => {
  const { cluster, take } = loggedCluster(PlainNode, { names: "A", forMs: 1000 });
  cluster.propose("A", "x");
  cluster.run(1000);
  for (const name of "BC") cluster.start(name);
  cluster.run(10_000);
  const lines = take("A");
  assertShows(lines, [
    '<- client request to set "x"',
    "-> B prepare ...",
    '-> B accept ... "x"...',
    "<- B accepted ...",
  ]);
  assertEquals(lines.filter((line) => /snapshot|[ABC] poll|\d\.[ABC] @0/.test(line)), []);
});

Deno.test("a read does not reveal the messages of an admission that is stuck", () => {
  const { cluster, take } = loggedCluster();
  cluster.crash("B");
  cluster.wipe("C");
  take("C");
  cluster.start("C");
  cluster.run(1000);
  cluster.get("C");
  cluster.run(3000);
  assertEquals(take("C").filter((line) => line.includes("snapshot")), []);
});

Deno.test("a read right after the admission shows its poll", () => {
  for (const name of ["A", "B", "C"]) {
    const { cluster, take } = loggedCluster(PlainNode, { forMs: 1000 });
    cluster.get(name);
    cluster.run(100);
    assertShows(take(name), ["<- client request to get the value", "-> ... poll"]);
  }
});

Deno.test("a node that starts after the election names the master once", () => {
  const { cluster, take } = loggedCluster(MasterNode);
  const [master] = cluster.masters;
  const late = master === "C" ? "B" : "C";
  cluster.crash(late);
  cluster.run(5000);
  take(late);
  cluster.start(late);
  cluster.run(10_000);
  const named = take(late).filter((line) => line.includes("is master"));
  assertEquals(named, [`node ${master} is master, for 2.0 s unless it renews its lease`]);
});

Deno.test("a node without --master shows who gets the lease, and hides the renewals", () => {
  const { cluster, take } = loggedCluster(MasterNode, { classOfC: FollowingNode });
  const [master] = cluster.masters;
  assertShows(take("C"), [`chosen ... lease for ${master}...`]);
  for (const value of ["x", "y", "z"]) {
    cluster.propose(master!, value);
    cluster.run(3000);
  }
  const lines = take("C");
  assertShows(lines, ["chosen ... x", "chosen ... z"]);
  assertEquals(lines.filter((line) => line.includes("lease for")), []);
  cluster.crash(master!);
  cluster.run(10_000);
  assertShows(take("C"), [`chosen ... lease for ${master === "A" ? "B" : "A"}...`]);
});

Deno.test("a node whose admission is stuck says why once, and its peer shows the messages", () => {
  const { cluster, take } = loggedCluster();
  cluster.crash("B");
  cluster.wipe("C");
  cluster.start("C");
  cluster.run(10_000);
  assertEquals(take("C").filter((line) => /^(->|<-)/.test(line)), []);
  const reasons: string[] = [];
  const log = new ClusterLog(cluster.node("C"), (change, text) => change === "waiting" && reasons.push(text));
  log.check();
  log.check();
  assertEquals(reasons, ["node C has no vote yet and waits to be admitted; no answer from B"]);
  assertShows(take("A"), ["<- C asks for a snapshot and admission"]);
});

Deno.test("the checks of idle live queries print nothing", () => {
  const { cluster, take } = loggedCluster();
  cluster.propose("A", "x");
  cluster.run(5000);
  ["A", "B", "C"].forEach(take);
  for (const requestId of ["+first", "+second"]) cluster.request("A", { ...LIVE_CHECK, requestId });
  cluster.run(100);
  assertEquals(["A", "B", "C"].flatMap(take), []);
  cluster.request("A", { ...LIVE_CHECK, lease: "other", requestId: "+third" });
  cluster.run(100);
  assert(take("B").length > 0);
});

Deno.test("a verbose console shows the bootstrap", () => {
  const text = ["A", "B", "C"].flatMap(loggedCluster(PlainNode, { verbose: true }).take).join("\n");
  assertMatch(text, /^-> . join /m);
  assertMatch(text, /^-> . hello .*"bootstrap":.*"clusterId"/m);
});

Deno.test("the console of an idle cluster shows no heartbeat, renewal or ping", () => {
  for (const nodeClass of [PlainNode, MasterNode]) {
    const { cluster, take, clear } = loggedCluster(nodeClass);
    assertEquals([cluster.nodes.length, cluster.masters.length], [3, nodeClass === MasterNode ? 1 : 0]);
    clear();
    cluster.request("A", { ...PING, requestId: "ping" });
    cluster.run(20_000);
    assertEquals(["A", "B", "C"].flatMap(take), []);
  }
});

Deno.test("the console shows the poll behind a read", () => {
  const { cluster, take, clear } = loggedCluster();
  clear();
  cluster.get("A");
  cluster.run(100);
  assertShows(take("A"), [
    "<- client request to get the value",
    "-> B poll",
    "<- B poll answer: is at ..., accepted none",
    "-> client value none",
  ]);
  assertShows(take("B"), ["<- A poll", "-> A poll answer: ..."]);
});

Deno.test("the console shows the sync and the snapshot by which a node catches up", () => {
  const { cluster, take, clear } = loggedCluster();
  cluster.crash("C");
  cluster.propose("A", "x");
  cluster.run(1000);
  clear();
  cluster.start("C");
  cluster.run(1000);
  assertShows(take("C"), ["-> A sync, is at ...", "<- A snapshot of ...", "caught up from A to instance 2"]);
  assertShows(take("A"), ["<- C sync, is at ...", "-> C snapshot of ..."]);
});

Deno.test("a follower's console shows the master's first lease, and the message that tells it a decision", () => {
  const { cluster, take } = loggedCluster(MasterNode);
  const [master] = cluster.masters;
  const follower = master === "A" ? "B" : "A";
  assertMatch(take(master!).join("\n"), /^chosen \d+ .*lease for /m);
  // The write must not cross a heartbeat.
  cluster.run(200);
  take(follower);
  cluster.propose(master!, "x");
  cluster.run(100);
  assertShows(take(follower), ['<- ... accept ... "x"...', "<- ... sync, is at ...; ... chose ...", "chosen 9 x"]);
});

Deno.test("the console and explain show a condition, and that the update had no effect", () => {
  const { cluster, take } = loggedCluster();
  cluster.propose("A", "db-1");
  cluster.run(100);
  const { instanceNumber } = cluster.node("B");
  cluster.propose("B", "db-2", { expect: "db-4" });
  cluster.run(100);
  const text = 'db-2 if the value is "db-4" (no effect: the value is "db-1", not "db-4")';
  for (const node of cluster.nodes) {
    assertShows(take(node.name), ['... accept ... "db-2" if the value is "db-4"', `chosen ${instanceNumber} ${text}`]);
    const decision = node.replication.decisions.recall(instanceNumber)!;
    const explanation = { decision, members: ["A", "B", "C"], withoutPromises: "" };
    assert(explanationLines(explanation)[0]!.includes(text));
    const { chose, description } = JSON.parse(explanationJson(explanation));
    assertEquals([decision.text, chose, description], ["db-2", "db-2", text]);
  }
});

function applied(updates: readonly ClientUpdate[]) {
  const entry = entryOf(...updates);
  return { entry, results: new ChainState(new Members(new Map([["A", "a"]]))).apply(entry, 5) };
}

Deno.test("the JSON log says for each update why it had no effect", () => {
  const first: ClientUpdate = { value: "a", expect: null, session: [0, "s", 2] };
  const late: ClientUpdate = { value: "old", session: [0, "s", 1] };
  const { entry, results } = applied([first, first, late, { key: "*", value: "b", session: [0, "t", 1] }]);
  assertEquals(eventFields({ kind: "chosen", instanceNumber: 5, entry, results }).no_effect, [
    null,
    "a duplicate from instance 5",
    "a late retry, or its session has expired",
    'no value can be called "*"',
  ]);
});

Deno.test("a shortened description keeps the condition and counts the other updates without effect", () => {
  const value = "x".repeat(1000);
  const { entry, results } = applied([
    { value, expectInstance: 3, session: [0, "s", 1] },
    { value, session: [0, "t", 1] },
    { value, expect: null, session: [0, "u", 1] },
  ]);
  assertEquals(
    describeApplied(entry, results, 5),
    "xxxxx... if instance 3 set the value (no effect: there is no value, not instance 3), and 2 more (1 with no effect)",
  );
});

Deno.test("the description of a transaction has the conditions of its steps", () => {
  const steps = [
    { op: "check", key: "a", ifRevision: 7, ifLease: "L" },
    { op: "set", key: "b", value: "", lease: "L", acquire: true },
    { op: "set", key: "c", value: "", lease: "L", ifExists: false },
    { op: "delete", key: "d", ifValue: "x" },
  ] as const;
  assertEquals(
    describeApplied({ ...entryOf({ value: null, steps, session: [0, "s", 1] }), expired: [["M", 1]] }, []),
    "transaction (check a if it has revision 7 and lease L holds it; set b if lease L can lock it; " +
      'set c with lease L if it is absent; delete d if it is "x"), expiry of lease M or its lock delay if it has revision 1',
  );
});

Deno.test("a description stays short with long keys and many expiries", () => {
  const steps = Array.from({ length: 64 }, () => ({ op: "delete", key: "k".repeat(1024) }) as const);
  const expired = Array.from({ length: 200 }, (_, index) => [`L${index}`, 1] as const);
  const text = describeApplied({ ...entryOf({ value: null, steps, session: [0, "s", 1] }), expired }, [], 200);
  assertEquals([text.length < 600, text.endsWith("and 196 more expiries")], [true, true], text);
});

Deno.test("describeEntry and the JSON log's text field keep their short format, without conditions", () => {
  const session = [0, "s", 1] as const;
  const long = "x".repeat(200_000);
  const cases: [Entry, string][] = [
    [
      entryOf({ value: "b", expect: "a", session }, { key: "k", value: null, expectInstance: 1, session }),
      "b, k = (deleted)",
    ],
    [entryOf({ value: "lease for A", session }), "lease for A"],
    [
      entryOf({ value: null, steps: [{ op: "delete", key: "a b", prefix: true }], session }),
      "transaction (delete a b)",
    ],
    [entryOf({ value: long, session }, { value: long, session }), `${long}, ${long}`],
    [{ expired: [["L", 1]] }, "expiry of lease L"],
    [{ clusterId: "c", idleUpTo: 3 }, ""],
  ];
  for (const [entry, text] of cases) {
    assertEquals(describeEntry(entry), text);
    assertEquals(eventFields({ kind: "chosen", instanceNumber: 5, entry, results: [] }).text, text);
  }
  const { text, description } = eventFields({
    kind: "chosen",
    instanceNumber: 5,
    ...applied([{ value: "b", expect: "a", session }]),
  });
  assertEquals(text, "b");
  assertMatch(String(description), /^b if the value is "a" \(no effect: /);
});

Deno.test("a description quotes only the keys and values that could pass for its own words", () => {
  const described = (value: string, key = "") => describeApplied(entryOf({ key, value, session: [0, "s", 1] }), []);
  const parts: Entry[] = [
    { members: [{ kind: "admit", name: "B" }] as never },
    { members: [{ kind: "remove", name: "B" }] as never },
    { lease: { node: "A", memory: "" } },
    { expired: [["L", 1]] },
    entryOf({ value: null, steps: [{ op: "renew", lease: "L" }], session: [0, "s", 1] }),
    ...["skipTo", "leaseClockMs", "clusterId", "idleUpTo"].map((part) => ({
      [part]: 4,
    })),
  ];
  const lookalikes = [
    'c (no effect: the value is "a")',
    "b if there is no value",
    "(deleted)",
    "a, b",
    "k = v",
    "",
    '"x"',
    "x...",
  ];
  for (const value of [...lookalikes, ...parts.map((entry) => describeApplied(entry, []))]) {
    assertEquals(described(value), JSON.stringify(value));
  }
  for (const value of ["green tea", '{"a":[1,2]}', "a=b", "version"]) {
    assertEquals(described(value, "a/b"), `a/b = ${value}`);
  }
  assertEquals(described("v", "a = b"), '"a = b" = v');
});

Deno.test("the console shows a value that looks like a command as it was written, with its key", () => {
  const { cluster, take, clear } = loggedCluster();
  clear();
  cluster.propose("A", '["admin","bob"]', { key: "k" });
  cluster.run(100);
  const write = 'k = ["admin","bob"]';
  assertShows(take("A"), [`<- client request to set ${write}`, `-> B accept ... ${write}`, `chosen 2 ${write}`]);
});

/** The console of node B, which has accepted a renewal of A's lease in instance 7. */
function followerConsole() {
  const lines: string[] = [];
  const log = nodeLog({ name: "B", format: "text", quiet: false, print: (line) => lines.push(line) }, new FakeSystem());
  const proposalId = { number: 3, node: "A" };
  const lease = { node: "A", memory: "a" };
  const accept = (instanceNumber: number, value: Entry = { lease }) =>
    ({ type: "accept", instanceNumber, proposalId, value, decidedId: proposalId }) as const;
  const snapshot = (instanceNumber: number) =>
    ({ type: "snapshot", instanceNumber, snapshot: { machine: [] } as never, lease, answers: null }) as const;
  const sync = (instanceNumber: number) => ({ type: "sync", instanceNumber }) as const;
  log.event({ kind: "listening", name: "B", address: "", statePath: "", instanceNumber: 7 });
  log.event({ kind: "lease", change: "renewed", holder: "A", forMs: 1000 });
  log.received("A", accept(7));
  lines.length = 0;
  return { log, lines, accept, snapshot, sync, proposalId };
}

const WRITE: Entry = entryOf({ value: "x", session: [0, "s", 1] });

Deno.test("the console shows a lease renewal's accept if it is the first to announce a write's decision", () => {
  const { log, lines, accept } = followerConsole();
  log.received("A", accept(8, WRITE));
  for (const instanceNumber of [9, 10]) log.received("A", accept(instanceNumber));
  for (const instanceNumber of [9, 9, 10]) log.sent("C", accept(instanceNumber));
  assertEquals(lines.slice(1), ["<- A", "-> C"].map((peer) => `${peer} accept 3.A @9 lease for A; @8 chose 3.A`));
});

Deno.test("the console keeps the decision at the end of an accept that it cuts", () => {
  const { log, lines, accept } = followerConsole();
  log.received("A", accept(8, { operations: Array(100).fill(WRITE.operations![0]) }));
  assertMatch(lines[0]!, /\.\.\.; @7 chose 3\.A$/);
});

Deno.test("the console shows the message that decides a renewal after the lease has expired", () => {
  const { log, lines, sync, proposalId } = followerConsole();
  log.event({ kind: "lease", change: "expired", holder: "A", forMs: 0 });
  log.received("A", { ...sync(8), decidedId: proposalId });
  assertEquals(lines.at(-1), "<- A sync, is at @8; @7 chose 3.A");
});

Deno.test("the console hides a snapshot, its request and the catch-up only if they skip nothing but renewals", () => {
  for (const [next, isShown] of [[undefined, false], [WRITE, true], [null, true]] as const) {
    const { log, lines, accept, snapshot, sync } = followerConsole();
    if (next !== null) log.received("A", accept(8, next));
    lines.length = 0;
    log.received("C", sync(7));
    log.sent("A", sync(7));
    log.received("A", snapshot(9));
    log.event({ kind: "caught_up", from: "A", instanceNumber: 9 });
    log.sent("C", snapshot(9));
    const text = "snapshot of @9, no value, master A";
    const all = [
      "-> A sync, is at @7",
      `<- A ${text}`,
      "caught up from A to instance 9",
      "<- C sync, is at @7",
      `-> C ${text}`,
    ];
    assertEquals(lines, isShown ? all : []);
  }
});

Deno.test("the lab's live view shows a condition, and that the update had no effect", () => {
  const chosen = applied([{ value: "b", expect: "a", session: [0, "s", 1] }]);
  const lab = new LiveCluster();
  lab.take(logLine("A", "chosen", eventFields({ kind: "chosen", instanceNumber: 5, ...chosen })));
  assertMatch(lab.lines[0]!, /chose b if the value is "a" \(no effect: /);
});
