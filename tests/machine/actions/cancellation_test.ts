import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { DeployCluster } from "../deploys/deploy_cluster.ts";
import { NAMES } from "../machine_cluster.ts";
import { ClusterPost } from "./cluster_post.ts";
import { Post, type PostCalls, recording, standalone, type StandalonePost } from "./post.ts";

const CANCELLERS: Readonly<Record<string, (post: PostCalls, id: string) => boolean>> = {
  "a command": (post, id) => post.do("cancel", id),
  "an operator": (post, id) => post.do<{ cancelled: number }>(".timers.cancel", { id }).cancelled === 1,
};

const rowsOf = ({ machine }: StandalonePost, id: string): unknown[] =>
  (machine.save() as [string][]).filter(([key]) => key.includes(id));

for (const [who, cancel] of Object.entries(CANCELLERS)) {
  Deno.test(`${who} cancels the result of an action that is about to run`, () => {
    const post = standalone();
    const mail = post.begin();
    post.finish(mail, recording("sent"));
    assert(cancel(post, mail.id));
    assertEquals(post.log(), []);
    assertEquals(rowsOf(post, mail.id), []);
  });

  Deno.test(`${who} cancels a result that has failed, so that no retry runs it`, () => {
    const post = standalone();
    const mail = post.begin();
    post.do("setBroken", true);
    post.finish(mail, recording("sent"));
    assertThrows(() => post.wait(0), Error, "broken");
    assertEquals(post.listed({ id: mail.id }).map(({ state }) => state), ["failed"]);
    assert(cancel(post, mail.id));
    assertEquals(rowsOf(post, mail.id), []);
  });

  Deno.test(`no row of an action remains once its result has run, or ${who} has cancelled that by its own ID`, () => {
    const post = standalone();
    const ran = post.begin();
    const cancelled = post.begin();
    post.finish(cancelled, recording("cancelled"));
    assert(cancel(post, post.listed({ name: "record" })[0]!.id));
    post.finish(ran, recording("ran"));
    assertEquals(post.log(), ["ran"]);
    assertEquals([...rowsOf(post, ran.id), ...rowsOf(post, cancelled.id)], []);
    assert(!cancel(post, ran.id));
  });
}

Deno.test("a result that cancels its own action still takes effect", () => {
  const post = standalone();
  const mail = post.begin();
  post.finish(mail, { command: ["cancel", mail.id] });
  post.wait(0);
  assertEquals(rowsOf(post, mail.id), []);
});

Deno.test("a result from protocol version 7 has the rows of 0.8, and runs after the upgrade", () => {
  const post = new ClusterPost(new DeployCluster(Post, { newestVersion: 7 }));
  post.do("setBroken", true);
  post.finish(post.begin(), recording("sent"));
  post.wait(0);
  assertEquals([...post.cluster.node("A").state.store!.rows.withPrefix("_machine/.results/")], []);
  assertThrows(() => post.do(".timers.cancel", { state: "held" }), Error, "must be one of");
  assertThrows(() => post.do(".actions.renew", { name: "mail", claims: [], lease_ms: 20_000 }), Error, "only these");
  post.cluster.restart(NAMES, { newestVersion: 8 });
  post.do("setBroken", false);
  post.do(".timers.retry", { state: "failed" });
  assertEquals(post.log(), ["sent"]);
});
