import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { ClusterPost } from "./cluster_post.ts";
import { type PostCalls, recording, standalone, type StandalonePost } from "./post.ts";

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

  Deno.test(`an action leaves no rows once its result command has run, or ${who} has cancelled that command`, () => {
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

Deno.test("a failed result command can be retried even if no row maps its action's ID to it", () => {
  const post = new ClusterPost();
  post.cluster.putRows({
    "_machine/.timers_kept/001800000005014-result-01a3185c-638c-7004-8000-0000a1291be8":
      '{"call":["record","sent",{"version":1,"result":true}],"failed_at":1800000005020,"error":"the log is broken"}',
  });
  assertEquals(post.do(".timers.retry", { state: "failed" }), { retried: 1 });
  assertEquals([post.log(), post.listed()], [["sent"], []]);
});
