// Watch requests.
import type { UpdatesResult } from "../../../src/protocol/requests.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { MAX_WATCHERS } from "../../../src/node/execution/watchers.ts";
import { assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

/** Nodes that keep no history send a lagging peer their keys instead of its missed changes. */
const WITHOUT_HISTORY = { sizes: { ...DEFAULT_SIZES, history: 0 } };

/** A watcher at instance 1 gets a new position when its node reaches this instance. */
const LATER = 513;

let requests = 0;

function watch(cluster: VirtualCluster, name: string, from: number | null, key?: string, timeoutMs = 600_000): Answers {
  const requestId = `+watch ${++requests}`;
  return cluster.request(name, { operation: "watch", requestId, from, timeoutMs, ...(key !== undefined && { key }) });
}

/** Extracts the instance range and updates of each response. */
function batches(answers: Answers): [from: number, updates: UpdatesResult["updates"], next: number][] {
  return answers.flatMap((answer) => answer.result === "updates" ? [[answer.from, answer.updates, answer.next]] : []);
}

/** Gets each value chosen in its own instance. */
function choose(cluster: VirtualCluster, values: readonly (string | null)[], key?: string): void {
  for (const value of values) {
    cluster.propose("A", value, key === undefined ? {} : { key });
    cluster.run(10);
  }
}

Deno.test("a watcher is notified of updates to its key only", () => {
  const cluster = new VirtualCluster();
  const named = watch(cluster, "B", 1, "k");
  const unnamed = watch(cluster, "B", 1);
  choose(cluster, ["x"]);
  assertEquals([batches(named), batches(unnamed)], [[], [[1, [[1, "x"]], 2]]]);
  choose(cluster, [null, "y"], "k");
  assertEquals(batches(named), [[1, [[3, "y"]], 4]], "deleting an absent key is no update");
});

Deno.test("a watch replays past updates in order and omits rejected ones", () => {
  const cluster = new VirtualCluster();
  choose(cluster, ["x", "y"]);
  cluster.propose("A", "void", { expect: "x" });
  cluster.run(10);
  choose(cluster, ["z"]);
  assertEquals(batches(watch(cluster, "C", 2)), [[2, [[2, "y"], [4, "z"]], 5]]);
  assertEquals(batches(watch(cluster, "C", null)), [[5, [], 5]], "a new watcher gets the current instance");
});

Deno.test("a watcher sees a gap when its node catches up from a snapshot", () => {
  const cluster = new VirtualCluster(WITHOUT_HISTORY);
  const waiting = watch(cluster, "C", 1);
  cluster.isolate("C");
  choose(cluster, ["x", "y"]);
  cluster.heal();
  cluster.run(2000);
  assertEquals(batches(waiting), [[3, [], 3]]);
});

Deno.test("the watcher of an idle key gets no traffic until other keys fill half of the history", () => {
  const cluster = new VirtualCluster({ nodes: ["A"] });
  const idle = watch(cluster, "A", 1, "idle");
  choose(cluster, Array(LATER - 1).fill("x"));
  assertEquals(idle, []);
  choose(cluster, ["y"], "idle");
  assertEquals(batches(idle), [[1, [[LATER, "y"]], LATER + 1]]);
});

Deno.test("the watcher of an idle key gets a new position and no gap while other keys fill the history", () => {
  const cluster = new VirtualCluster({ nodes: ["A"] });
  cluster.crash("A");
  cluster.start("A", WITHOUT_HISTORY);
  const idle = watch(cluster, "A", 1, "idle");
  choose(cluster, Array(LATER - 1).fill("x"));
  assertEquals(batches(idle), [[1, [], 2]]);
  assertEquals(batches(watch(cluster, "A", 1, "idle")), [[1, [], LATER]], "a renewed watch is advanced");
  assertEquals(batches(watch(cluster, "A", 1))[0]?.[0], LATER - 1, "forgotten updates are reported as a gap");
  choose(cluster, ["y"], "idle");
  assertEquals(batches(watch(cluster, "A", 2, "idle")), [[2, [[LATER, "y"]], LATER + 1]]);
});

Deno.test("a prefix subscription is woken once, by a key under it", () => {
  const cluster = new VirtualCluster();
  const woken: unknown[] = [];
  cluster.node("B").execution.watchers.subscribe(
    { key: "app/", prefix: true },
    1,
    ({ updates }) => woken.push(updates),
  );
  for (const key of ["app", "app/a", "app/b"]) choose(cluster, ["x"], key);
  assertEquals(woken, [[[2, null]]]);
});

Deno.test("large updates are split across watch responses", () => {
  const cluster = new VirtualCluster();
  choose(cluster, ["x".repeat(5000), "y".repeat(5000), "z".repeat(20_000)]);
  const answers = [1, 2, 3].map((from) => batches(watch(cluster, "A", from))[0]!);
  assertEquals(answers.map(([, updates, next]) => [updates.length, next]), [[1, 2], [1, 3], [1, 4]]);
});

longTest("watchers beyond the limit are refused, and expired watchers get no response", () => {
  const cluster = new VirtualCluster();
  const late = watch(cluster, "A", 1, undefined, 100);
  cluster.run(1200);
  const others = Array.from({ length: MAX_WATCHERS }, () => watch(cluster, "A", 1));
  const excess = watch(cluster, "A", 1);
  choose(cluster, ["x"]);
  assertEquals([late, Object(excess[0]).cause], [[], "busy"]);
  assertEquals(others.every((answers) => batches(answers).length === 1), true);
  assertEquals(cluster.node("A").execution.watchers.size, 0);
});

Deno.test("a node that has received a whole store reports a gap, and the updates after it", () => {
  const cluster = new VirtualCluster();
  for (const name of "AB") {
    cluster.crash(name);
    cluster.start(name, WITHOUT_HISTORY);
  }
  choose(cluster, ["before"]);
  cluster.isolate("C");
  // Every history has the latest instance, so C must miss two.
  choose(cluster, ["missed", "missed too"]);
  cluster.heal();
  cluster.run(3000);
  choose(cluster, ["after"]);
  const batches = [1, 2].map((from) => {
    const answers = cluster.request("C", { operation: "watch", requestId: `from ${from}`, from, timeoutMs: 1000 });
    cluster.run(10);
    const answer = Object(answers[0]);
    return [answer.from, answer.next, answer.updates];
  });
  assertEquals(batches, [[4, 5, [[4, "after"]]], [4, 5, [[4, "after"]]]]);
});

Deno.test("a snapshot is no gap for a key whose value is older than the watch", () => {
  const cluster = new VirtualCluster(WITHOUT_HISTORY);
  for (const key of ["idle", "changed", "deleted"]) choose(cluster, ["x"], key);
  const waiting = ["idle", "changed", "deleted"].map((key) => watch(cluster, "C", 4, key));
  cluster.isolate("C");
  choose(cluster, ["y"], "changed");
  choose(cluster, [null], "deleted");
  cluster.heal();
  cluster.run(2000);
  assertEquals(waiting.map(batches), [[[4, [], 6]], [[6, [], 6]], [[6, [], 6]]]);
});
