// Clients that wait for updates.
import type { UpdatesResult } from "../../src/node/requests.ts";
import { MAX_RECENT, MAX_WATCHERS } from "../../src/service/watchers.ts";
import { assertEquals } from "../assert.ts";
import { type Answers, VirtualCluster } from "../support/virtual_cluster.ts";

let requests = 0;

function watch(cluster: VirtualCluster, name: string, from: number | null, key?: string, timeoutMs = 600_000): Answers {
  const requestId = `watch ${++requests}`;
  return cluster.request(name, { operation: "watch", requestId, from, timeoutMs, ...(key !== undefined && { key }) });
}

/** Where each answer begins, what it tells, and where the next question begins. */
function told(answers: Answers): [from: number, updates: UpdatesResult["updates"], next: number][] {
  return answers.flatMap((answer) => answer.result === "updates" ? [[answer.from, answer.updates, answer.next]] : []);
}

/** Has the values chosen one after the other, in an instance each. */
function choose(cluster: VirtualCluster, values: readonly (string | null)[], key?: string): void {
  for (const value of values) {
    cluster.propose("A", value, key === undefined ? {} : { key });
    cluster.run(10);
  }
}

Deno.test("whoever waits for a key is told of its updates as soon as the node learns them, and of no other key", () => {
  const cluster = new VirtualCluster();
  const [named, unnamed] = [watch(cluster, "B", 1, "k"), watch(cluster, "B", 1)];
  choose(cluster, ["x"]);
  assertEquals([told(named), told(unnamed)], [[], [[1, [[1, "x"]], 2]]]);
  choose(cluster, [null], "k");
  assertEquals(told(named), [[1, [[2, null]], 3]]);
});

Deno.test("what has passed is told at once and in order, and an update that was void is not told", () => {
  const cluster = new VirtualCluster();
  choose(cluster, ["x", "y"]);
  cluster.propose("A", "void", { expect: "x" });
  cluster.run(10);
  choose(cluster, ["z"]);
  assertEquals(told(watch(cluster, "C", 2)), [[2, [[2, "y"], [4, "z"]], 5]]);
  assertEquals(told(watch(cluster, "C", null)), [[5, [], 5]], "whoever does not know where to begin is told where");
});

Deno.test("a node that caught up from a snapshot does not know what it skipped, and tells that there is a gap", () => {
  const cluster = new VirtualCluster();
  const waiting = watch(cluster, "C", 1);
  cluster.isolate("C");
  choose(cluster, ["x", "y"]);
  cluster.heal();
  cluster.run(2000);
  assertEquals(told(waiting), [[3, [], 3]]);
});

Deno.test("whoever watches an idle key is moved on, so that it never seems to have missed something", () => {
  const cluster = new VirtualCluster();
  const idle = watch(cluster, "B", 1, "idle");
  choose(cluster, Array(MAX_RECENT / 2).fill("x"));
  assertEquals(told(idle), [[1, [], 1 + MAX_RECENT / 2]]);
  choose(cluster, Array(MAX_RECENT).fill("x"));
  const [answer] = told(watch(cluster, "B", 1, "idle"));
  assertEquals(answer?.[0], 1 + MAX_RECENT / 2, "what lies further back is forgotten, and a gap");
});

Deno.test("an answer fits its datagram: the rest is told to the next question", () => {
  const cluster = new VirtualCluster();
  choose(cluster, ["x".repeat(5000), "y".repeat(5000), "z".repeat(20_000)]);
  const answers = [1, 2, 3].map((from) => told(watch(cluster, "A", from))[0]!);
  assertEquals(answers.map(([, updates, next]) => [updates.length, next]), [[1, 2], [1, 3], [1, 4]]);
});

Deno.test("those who wait are bounded, and nobody is told after the deadline", () => {
  const cluster = new VirtualCluster();
  const late = watch(cluster, "A", 1, undefined, 100);
  cluster.run(200);
  const [first, ...others] = Array.from({ length: MAX_WATCHERS + 1 }, () => watch(cluster, "A", 1));
  choose(cluster, ["x"]);
  assertEquals([late, first, others.every((answers) => answers.length === 1)], [[], [], true]);
  assertEquals(cluster.node("A").watchers.size, 0);
});

Deno.test("a node that has skipped one instance still knows the updates before and after it", () => {
  const cluster = new VirtualCluster();
  for (const value of ["before", "missed", "after"]) {
    if (value === "missed") cluster.isolate("C");
    cluster.propose("A", value);
    cluster.run(100);
    cluster.heal();
    cluster.run(3000);
  }
  const told = [1, 2].map((from) => {
    const answers = cluster.request("C", { operation: "watch", requestId: `from ${from}`, from, timeoutMs: 1000 });
    cluster.run(10);
    const answer = Object(answers[0]);
    return [answer.from, answer.next, answer.updates];
  });
  assertEquals(told, [[1, 2, [[1, "before"]]], [3, 4, [[3, "after"]]]]);
});
