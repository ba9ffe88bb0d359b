// Workers with the real client and servers, in virtual time, which would not wait for these modules.
import "../../../src/client/actions/work.ts";
import "../../../src/client/calls/live_query.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Post } from "../../machine/actions/post.ts";
import { Site } from "../../operator/site.ts";
import { longTest } from "../../permissions.ts";

longTest("a worker starts actions on time, outlasts a restart of all nodes, and ends with its client", async () => {
  using site = new Site({ seed: 1, createMachine: () => new Post() });
  await site.run(async () => {
    await site.bootstrap();
    const client = await site.client();
    const post = client.connect(Post);
    let startedMs = Infinity;
    const working = post.work("mail", (text) => {
      startedMs = site.scheduler.nowMs;
      return ["record", text];
    }, { onError() {} });
    for (const [inMs, allowedMs] of [[0, 100], [2300, 1100], [0, 100]] as const) {
      await site.sleep(1300);
      const dueMs = site.scheduler.nowMs + inMs;
      await post.do("order", { inMs });
      await site.sleep(inMs + allowedMs);
      assert(startedMs >= dueMs - 1 && startedMs <= dueMs + allowedMs, `${startedMs - dueMs} ms late`);
    }
    await post.do("order", { text: "after the outage", inMs: 5000 });
    await site.stopAll();
    await site.sleep(120_000);
    for (const name of site.names) await site.start(name);
    await site.sleep(20_000);
    assertEquals(await post.ask("log"), ["hi", "hi", "hi", "after the outage"]);
    client.close();
    await working;
  });
});
