// The request for changes.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import type { ChangesRequest, ClientResponse } from "../../../src/protocol/requests.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { WINDOW_MS } from "../../../src/node/execution/answer_budget.ts";
import { MAX_SCANNED } from "../../../src/node/execution/watch/change_reader.ts";
import { revisionAt, revisionOf, type Step } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { type Answers, type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";
import { expect, proposal, send, timeoutMs, transact } from "./store_requests.ts";

const set = (key: string, value = "v"): Step => ({ op: "set", key, value });

function clusterOf(history = Infinity, options: ClusterOptions = {}): VirtualCluster {
  return new VirtualCluster({ sizes: { ...DEFAULT_SIZES, history }, ...options });
}

function ask(cluster: VirtualCluster, after: number, more: Partial<ChangesRequest> = {}, node = "A"): Answers {
  return send(cluster, { operation: "changes", key: "p/", prefix: true, after, timeoutMs: 600_000, ...more }, node);
}

function now(cluster: VirtualCluster): number {
  return revisionAt(cluster.node("A").instanceNumber) - 1;
}

/** Returns the changes of each response as `KEY=VALUE`, or else its kind. */
function summary(answers: readonly ClientResponse[]): (string | string[])[] {
  return answers.map((answer) =>
    answer.result === "changes" ? answer.changes.map(([key, value]) => `${key}=${value?.slice(0, 1)}`) : answer.result
  );
}

Deno.test("changes resume within an instance, and include deletions and expiry but no write that changed nothing", () => {
  const cluster = clusterOf();
  const commands = [{ key: "p/a", value: "1" }, { key: "p/a", value: "2" }, { key: "p/none", value: null }];
  const [first, second] = commands.map((command) => send(cluster, proposal(command)))
    .map((sent) => expect(cluster, "proposed", sent));
  assertEquals(first!.instanceNumber, second!.instanceNumber);
  transact(
    cluster,
    { op: "grant", lease: "l", ttlMs: 50 },
    { op: "set", key: "p/a", value: "3", lease: "l" },
    set("q"),
  );
  cluster.run(500);
  const answers = ask(cluster, first!.revision!, {}, "B");
  assertEquals(summary(answers), [["p/a=2", "p/a=3", "p/a=undefined"]]);
  assertEquals(expect(cluster, "changes", answers).through, now(cluster));
});

Deno.test("watch reports each change within an instance, and no deletion of an absent key", () => {
  const cluster = clusterOf();
  const sent = [null, "x", null, null, "y"].map((value) => send(cluster, proposal({ key: "k", value })));
  expect(cluster, "proposed", sent.at(-1)!);
  const { updates } = expect(cluster, "updates", send(cluster, { operation: "watch", key: "k", from: 1, timeoutMs }));
  assertEquals(updates, ["x", null, "y"].map((value) => [1, value]));
});

Deno.test("answers are limited in size and in what they scan, and never split a transaction", () => {
  const cluster = clusterOf(Infinity, { nodes: ["A"] });
  let after = now(cluster);
  const large = "x".repeat(200_000);
  transact(cluster, set("p/1", large), set("p/2", large), set("p/3", large));
  transact(cluster, set("p/4"));
  transact(cluster, ...Array.from({ length: MAX_SCANNED }, (_, at) => set(`q${at}`)));
  transact(cluster, set("p/5"));
  const answers = [];
  while (after < now(cluster)) {
    answers.push(expect(cluster, "changes", ask(cluster, after)));
    after = answers.at(-1)!.through;
  }
  assertEquals(summary(answers), [["p/1=x", "p/2=x", "p/3=x"], ["p/4=v"], ["p/5=v"]]);
});

Deno.test("watchers beyond the answer budget keep their position, and get the change later", () => {
  const cluster = clusterOf(Infinity, { nodes: ["A"] });
  const after = now(cluster);
  const waiting = Array.from({ length: 6 }, () => ask(cluster, after));
  const { revision } = transact(cluster, set("p/a", "x".repeat(1_000_000)));
  const { changes, through } = expect(cluster, "changes", waiting.at(-1)!);
  assertEquals([summary(waiting[0]!), changes, through < revision!], [[["p/a=x"]], [], true]);
  cluster.run(WINDOW_MS);
  assertEquals(summary(ask(cluster, through)), [["p/a=x"]]);
});

Deno.test("the oldest deletion in the history is delivered, and anything older is a gap (C10)", () => {
  const cluster = clusterOf(0);
  const before = now(cluster);
  transact(cluster, set("p/a"));
  const after = now(cluster);
  const { revision } = transact(cluster, { op: "delete", key: "p/a" });
  assertEquals(expect(cluster, "gap", ask(cluster, after - 1)).oldest, after);
  assertEquals(expect(cluster, "changes", ask(cluster, after)).changes.map(revisionOf), [revision]);
  assertEquals(summary(ask(cluster, before)), ["gap"]);
});

Deno.test("writes to other keys cause no gap for a watcher, even if its key changes between two requests", () => {
  const cluster = clusterOf(0);
  const { revision } = transact(cluster, set("k"));
  const after = now(cluster);
  const expired = ask(cluster, after, { timeoutMs: 1 });
  cluster.run(10);
  for (const key of ["q", "q", "q"]) transact(cluster, set(key));
  assertEquals(expect(cluster, "changes", ask(cluster, after, { timeoutMs: 0 })).through, now(cluster));
  assertEquals(summary(ask(cluster, revision!, { key: "k", prefix: false })), [[]], "it has seen the current write");
  transact(cluster, set("p/a"));
  assertEquals([expired, summary(ask(cluster, after))], [[], [["p/a=v"]]]);
  transact(cluster, set("q"));
  assertEquals(summary(ask(cluster, after)), ["gap"]);
});

for (
  const [history, expected] of [[Infinity, [["p/a=1"], "updates from 1"]], [0, ["gap", "updates from 4"]]] as const
) {
  Deno.test(`waiting watchers see ${history ? "no" : "a"} gap when a node catches up by ${history ? "changes" : "pages"}`, () => {
    const cluster = clusterOf(history);
    const changes = ask(cluster, now(cluster), {}, "C");
    const updates = send(cluster, { operation: "watch", key: "p/a", from: 1, timeoutMs: 600_000 }, "C");
    cluster.isolate("C");
    for (const step of [set("p/a", "1"), set("q"), set("q")]) transact(cluster, step);
    cluster.heal();
    cluster.run(3000);
    assertEquals<unknown>([...summary(changes), `updates from ${expect(cluster, "updates", updates).from}`], expected);
  });
}

Deno.test("a node that lags behind a watcher waits or answers busy, and repeats no change", () => {
  const cluster = clusterOf();
  cluster.isolate("C");
  const { revision } = transact(cluster, set("p/a", "1"));
  const waiting = ask(cluster, revision!, {}, "C");
  assertEquals(expect(cluster, "refused", ask(cluster, revision!, { timeoutMs: 0 }, "C")).cause, "busy");
  transact(cluster, set("p/a", "2"));
  cluster.heal();
  const { changes, through } = expect(cluster, "changes", waiting);
  const all = [...changes, ...expect(cluster, "changes", ask(cluster, through, { timeoutMs: 0 }, "C")).changes];
  assertEquals(all.map(([, value]) => value), ["2"]);
});

Deno.test("watching from a skipped revision reports a gap, also after a catch-up and a restart", () => {
  const cluster = clusterOf();
  const foreign = revisionAt(500);
  const waiting = ask(cluster, foreign);
  cluster.isolate("C");
  expect(cluster, "proposed", send(cluster, { operation: "advance", instanceNumber: 1000, timeoutMs }));
  transact(cluster, set("p/a"));
  cluster.heal();
  cluster.run(3000);
  cluster.crash("B");
  cluster.start("B");
  cluster.run(3000);
  for (const answers of [waiting, ask(cluster, foreign, {}, "B"), ask(cluster, foreign, {}, "C")]) {
    assertEquals(expect(cluster, "gap", answers).oldest, revisionAt(1000) - 1);
  }
  assertEquals(summary(ask(cluster, revisionAt(1000) - 1, {}, "C")), [["p/a=v"]]);
});

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`a restart keeps the whole history of a small store: ${nodeClass.name}`, () => {
    const cluster = clusterOf(Infinity, { nodeClass, nodes: ["A"] });
    cluster.run(3000);
    for (let count = 0; count < 120; count++) transact(cluster, set(`q${count % 20}`, "x".repeat(100_000)));
    const oldest = () => expect(cluster, "gap", ask(cluster, 0)).oldest;
    const before = oldest();
    assert(cluster.disks.checkpointOf("A")!.log!.next > 0, "a checkpoint has replaced the first journal");
    cluster.crash("A");
    cluster.start("A");
    assertEquals(oldest(), before);
  });
}

for (const nodeClass of [FollowingNode, MasterNode]) {
  Deno.test(`idle watchers can resume on another node after theirs has crashed: ${nodeClass.name}`, () => {
    const cluster = clusterOf(80_000, { nodeClass });
    cluster.run(5000);
    const [writer = "A"] = cluster.masters;
    const watched = writer === "C" ? "B" : "C";
    const write = (step: Step) =>
      expect(cluster, "proposed", send(cluster, proposal({ value: null, steps: [step] }), writer));
    let after = now(cluster);
    let from = cluster.node("A").instanceNumber;
    let answers = 0;
    const watch = (node: string) => send(cluster, { operation: "watch", key: "p/a", from, timeoutMs: 600_000 }, node);
    let changes = ask(cluster, after, {}, watched);
    let updates = watch(watched);
    for (let count = 0; count < 30; count++) {
      write(set("q", "x".repeat(10_000)));
      if (changes.length === 0) continue;
      answers++;
      [after, from] = [expect(cluster, "changes", changes).through, expect(cluster, "updates", updates).next];
      [changes, updates] = [ask(cluster, after, {}, watched), watch(watched)];
    }
    cluster.crash(watched);
    write(set("p/a"));
    assertEquals(summary(ask(cluster, after, {}, writer)), [["p/a=v"]]);
    assertEquals(expect(cluster, "updates", watch(writer)).from, from);
    assert(answers <= 8, `${answers} answers, but one per half of the history is enough`);
  });
}

Deno.test("thousands of idle watchers get new revisions at a limited rate", () => {
  const cluster = clusterOf(0, { nodes: ["A"] });
  const crowd = Array.from({ length: 3000 }, () => ask(cluster, now(cluster)));
  transact(cluster, set("q"));
  assert(crowd.every(({ length }) => length === 1));
  const next = ask(cluster, now(cluster));
  transact(cluster, set("q"));
  assertEquals(next, []);
  cluster.run(1000);
  transact(cluster, set("q"));
  assertEquals(summary(next), [[]]);
});
