import { machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { DeployCluster } from "../deploys/deploy_cluster.ts";
import { LoopingCluster, MODES, NAMES, spend } from "../machine_cluster.ts";
import { ClusterPost } from "./cluster_post.ts";
import { FINAL, POST, Post, postWith, recording } from "./post.ts";

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a claim outlasts a restart of all nodes, and its result takes effect once, ${mode}`, () => {
    const post = new ClusterPost(new DeployCluster(Post, { nodeClass }));
    const mail = post.begin();
    post.cluster.restart(NAMES);
    assert(post.finish(mail, recording("sent")));
    post.cluster.restart(NAMES);
    assert(!post.finish(mail, recording("sent")));
    assertEquals(post.cluster.everywhere("log"), ["sent"]);
  });
}

Deno.test("in a full store, workers claim, renew, release, fail and finish", () => {
  const post = new ClusterPost();
  post.order({ count: 3 });
  post.fill();
  assertThrows(() => post.order(), Error, "full");
  const [released, failed, finished] = post.claim({ limit: 3 });
  assert(post.renew(finished!));
  assert(post.finish(released!, { release: true }));
  assert(post.finish(failed!, { error: "", retry: false }));
  assert(post.finish(finished!, recording("sent")));
  assertEquals(post.log(), ["sent"]);
  assertEquals(post.states(), ["waiting", "failed"]);
});

Deno.test("in a full store, failed actions can be retried", () => {
  const post = new ClusterPost();
  post.finish(post.begin(), { error: "", retry: false });
  post.fill();
  assertEquals(post.do(".timers.retry", { state: "failed" }), { retried: 1 });
  assert(post.finish(post.claim()[0]!, recording("sent")));
  assertEquals(post.log(), ["sent"]);
});

Deno.test("a conversion that keeps exceeding the time limit suspends only the claims of its action", () => {
  const cluster = new LoopingCluster(Post);
  const post = new ClusterPost(cluster as never);
  post.order({ name: "mailAll" });
  const calls = { mailAll: { argument: () => spend(5000) } };
  cluster.Machine = machine({ ...POST, versions: { 2: { calls } } });
  cluster.restart(NAMES);
  cluster.isArmed = true;
  for (const limit of [1, 2, 3]) assertThrows(() => post.claim({ name: "mailAll", limit }), Error, "overlong");
  cluster.isArmed = false;
  assertThrows(() => post.claim({ name: "mailAll", limit: 4 }), Error, ".actions.claim for mailAll keeps exceeding");
  assertEquals(post.begin().attempt, 1);
});

Deno.test("a claim stays valid if its result command does not fit in the store", () => {
  const post = new ClusterPost();
  const mail = post.begin();
  const text = "x".repeat(9000);
  post.fill();
  assertThrows(() => post.finish(mail, recording(text)), Error, "full");
  assert(post.renew(mail));
  post.setQuota(1e6);
  assert(post.finish(mail, recording(text)));
  assertEquals(post.log(), [text]);
});

Deno.test("in a full store, an action whose last worker has died does not block its queue", () => {
  const post = new ClusterPost(new DeployCluster(postWith({ attempts: 1 })));
  post.begin({ count: 2 });
  post.fill();
  post.wait(10_000);
  assertEquals(post.claim({ limit: 2 }).length, 1);
  assertEquals(post.states(), ["failed", "running"]);
});

Deno.test("a full store drops no failed timer, action or result", () => {
  const post = new ClusterPost();
  const text = "x".repeat(3000);
  post.do("setBroken", true);
  post.order({ name: "record", text });
  post.finish(post.begin({ text }), FINAL);
  post.finish(post.begin(), recording(text));
  const last = post.begin();
  post.wait(0);
  post.fill();
  post.finish(last, recording("fails without room"));
  post.wait(3000);
  const { failed, dropped } = post.cluster.node("B").execution.health.status(null).timers!;
  assertEquals({ failed, dropped }, { failed: 3, dropped: 0 });
  post.setQuota(1e6);
  post.do("setBroken", false);
  post.do(".timers.retry", { state: "failed" });
  post.wait(5000);
  assertEquals(post.log().sort(), ["fails without room", text, text]);
  assertEquals(post.claim().length, 1);
});
