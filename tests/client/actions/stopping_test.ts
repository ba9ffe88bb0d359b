import { assert, assertEquals } from "../../assert.ts";
import { sleep } from "../../support/until.ts";
import { UNKNOWN, untilAborted, workerTest } from "./fake_proxy.ts";

workerTest("a stopped worker takes no further actions, and keeps its claims until its handlers end", async (proxy) => {
  proxy.post.order();
  proxy.work(() => sleep(20_000).then(() => ["record", "sent"]));
  await sleep(100);
  const stopped = proxy.stop();
  proxy.post.order();
  await sleep(19_000);
  assertEquals(proxy.post.states(), ["running", "waiting"]);
  await stopped;
  assertEquals(proxy.post.log(), ["sent"]);
  assertEquals(proxy.attempts.length, 1);
});

for (const [graceMs, expectedMs] of [[undefined, 3000], [0, 0], [15_000, 15_000]] as const) {
  workerTest(
    `with graceMs ${graceMs}, a handler is aborted after ${expectedMs} ms, and loses no attempt`,
    async (proxy) => {
      proxy.post.order();
      proxy.work(untilAborted, { graceMs });
      await sleep(100);
      const tookMs = await proxy.stop();
      assert(tookMs >= expectedMs && tookMs < expectedMs + 100, `${tookMs} ms`);
      assertEquals(proxy.errors, []);
      assertEquals(proxy.post.claim()[0]!.attempt, 1);
    },
  );
}

workerTest(
  "a handler that has read its signal and returns nothing after the abort releases its action",
  async (proxy) => {
    proxy.post.order();
    proxy.work(async (_, { signal }) => {
      while (!signal.aborted) await sleep(100);
    });
    await sleep(100);
    await proxy.stop();
    assertEquals(proxy.errors, []);
    assertEquals(proxy.post.claim()[0]!.attempt, 1);
  },
);

workerTest("after the abort, a handler succeeds if it has not read its signal, or returns a command", async (proxy) => {
  proxy.post.order();
  proxy.post.order({ name: "mailAll" });
  proxy.work(() => sleep(5000));
  proxy.work((_, { signal }) => sleep(5000).then(() => ["record", `aborted ${signal.aborted}`]), {}, "mailAll");
  await sleep(100);
  await proxy.stop();
  assertEquals(proxy.post.log(), ["aborted true"]);
  assertEquals(proxy.post.listed(), []);
});

workerTest("a wrapper of the handler can copy or replace its signal", async (proxy) => {
  const other = new AbortController().signal;
  proxy.post.order();
  proxy.work((_, attempt) => {
    const { signal } = { ...attempt };
    return [
      "record",
      String([signal instanceof AbortSignal, Object.assign(attempt, { signal: other }).signal === other]),
    ];
  });
  await sleep(200);
  assertEquals(proxy.post.log(), ["true,true"]);
});

workerTest("a claim that arrives after the stop is released", async (proxy) => {
  proxy.post.order();
  proxy.work(() => {});
  await sleep(1);
  await proxy.stop();
  assertEquals(proxy.sent, [".actions.claim", ".actions.finish"]);
  assertEquals(proxy.attempts, []);
  assertEquals(proxy.post.claim()[0]!.attempt, 1);
});

workerTest("a worker whose signal has already aborted sends nothing", async (proxy) => {
  proxy.post.order();
  await proxy.work(() => {}, { signal: AbortSignal.abort() });
  assertEquals(proxy.sent, []);
});

workerTest("in an outage, a stopped worker gives up its results once their claims have lapsed", async (proxy) => {
  proxy.intercept = (call, run) => call.includes(".actions.claim") ? run() : UNKNOWN;
  proxy.post.order();
  proxy.work(() => {});
  await sleep(100);
  assertEquals(Math.round(await proxy.stop() / 1000), 10);
});

workerTest("closing the client aborts the handlers without a grace period, and ends the worker", async (proxy) => {
  proxy.post.order();
  const working = proxy.work(untilAborted);
  await sleep(100);
  proxy.isClosed = true;
  proxy.intercept = () => UNKNOWN;
  assertEquals(await Promise.race([working.then(() => "ended"), sleep(200)]), "ended");
  assert(proxy.attempts[0]!.signal.aborted);
});
