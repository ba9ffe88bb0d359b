// Uploads through all nodes at once, on hosts that take long to save them.
import { FollowingNode } from "../../../src/mod.ts";
import { assert } from "../../assert.ts";
import { isChosen } from "../../support/slow_cluster.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";
import { putsOf } from "../../support/operations.ts";

const SAVE_MS = 150;
const RUN_MS = 6000;
const LARGE = "x".repeat(150_000);

/** Returns the longest wait of a small write and the number of finished uploads. */
function upload(pauseMs: number) {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, hasFlowControl: () => true });
  cluster.run(3000);
  cluster.saveFate = (name) => {
    const isLarge = putsOf(cluster.node(name).paxos.acceptor.acceptedValue)[0]?.key === "large";
    cluster.saveMsOf.set(name, isLarge ? SAVE_MS * (0.5 + cluster.random()) : 2);
    return "done";
  };
  const uploads = [..."ABCABCABC"].map((at) => ({ at, answers: null as Answers | null }));
  let finished = 0;
  let slowestMs = 0;
  let sentAtMs = 500;
  let small: Answers[] = [];
  for (let nowMs = 0; nowMs < RUN_MS; nowMs += 10) {
    for (const one of uploads.filter(({ answers }) => answers?.length !== 0)) {
      if (one.answers !== null && isChosen(one.answers)) finished++;
      one.answers = cluster.propose(one.at, LARGE, { key: "large" }, 60_000);
    }
    if (small.some(isChosen)) [small, sentAtMs] = [[], nowMs + pauseMs];
    // A client asks the other nodes too if the first is slow.
    if (nowMs === sentAtMs) small = [..."ABC"].map((at) => cluster.propose(at, "x", { key: "small" }, 60_000));
    slowestMs = Math.max(slowestMs, nowMs - sentAtMs);
    cluster.run(10);
  }
  return { slowestMs, finished };
}

for (const [pauseMs, writer] of [[300, "an occasional"], [0, "a constant"]] as const) {
  Deno.test(`${writer} small writer and uploads through all nodes take turns (A6)`, () => {
    const { slowestMs, finished } = upload(pauseMs);
    assert(slowestMs < 3 * SAVE_MS, `a small write took ${slowestMs} ms`);
    assert(finished >= 0.7 * RUN_MS / SAVE_MS, `${finished} uploads have finished`);
  });
}
