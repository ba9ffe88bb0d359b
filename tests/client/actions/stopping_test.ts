import { assert, assertEquals } from "../../assert.ts";
import { sleep } from "../../support/until.ts";
import { UNKNOWN, untilAborted, workerTest } from "./fake_connection.ts";

workerTest(
  "a stopped worker takes no further actions, and keeps its claims until its handlers end",
  async (connection) => {
    connection.post.order();
    connection.work(() => sleep(20_000).then(() => ["record", "sent"]));
    await sleep(100);
    const stopped = connection.stop();
    connection.post.order();
    await sleep(19_000);
    assertEquals(connection.post.states(), ["running", "waiting"]);
    await stopped;
    assertEquals(connection.post.log(), ["sent"]);
    assertEquals(connection.attempts.length, 1);
  },
);

for (const [graceMs, expectedMs] of [[undefined, 3000], [0, 0], [15_000, 15_000]] as const) {
  workerTest(
    `with graceMs ${graceMs}, a handler is aborted after ${expectedMs} ms, and loses no attempt`,
    async (connection) => {
      connection.post.order();
      connection.work(untilAborted, { graceMs });
      await sleep(100);
      const tookMs = await connection.stop();
      assert(tookMs >= expectedMs && tookMs < expectedMs + 100, `${tookMs} ms`);
      assertEquals(connection.errors, []);
      assertEquals(connection.post.claim()[0]!.attempt, 1);
    },
  );
}

workerTest(
  "a handler that has read its signal and returns nothing after the abort releases its action",
  async (connection) => {
    connection.post.order();
    connection.work(async (_, { signal }) => {
      while (!signal.aborted) await sleep(100);
    });
    await sleep(100);
    await connection.stop();
    assertEquals(connection.errors, []);
    assertEquals(connection.post.claim()[0]!.attempt, 1);
  },
);

workerTest(
  "after the abort, a handler succeeds if it has not read its signal, or returns a command",
  async (connection) => {
    connection.post.order();
    connection.post.order({ name: "mailAll" });
    connection.work(() => sleep(5000));
    connection.work((_, { signal }) => sleep(5000).then(() => ["record", `aborted ${signal.aborted}`]), {}, "mailAll");
    await sleep(100);
    await connection.stop();
    assertEquals(connection.post.log(), ["aborted true"]);
    assertEquals(connection.post.listed(), []);
  },
);

workerTest("a wrapper of the handler can copy or replace its signal", async (connection) => {
  const other = new AbortController().signal;
  connection.post.order();
  connection.work((_, attempt) => {
    const { signal } = { ...attempt };
    return [
      "record",
      String([signal instanceof AbortSignal, Object.assign(attempt, { signal: other }).signal === other]),
    ];
  });
  await sleep(200);
  assertEquals(connection.post.log(), ["true,true"]);
});

workerTest("a claim that arrives after the stop is released", async (connection) => {
  connection.post.order();
  connection.work(() => {});
  await sleep(1);
  await connection.stop();
  assertEquals(connection.sent, [".actions.claim", ".actions.finish"]);
  assertEquals(connection.attempts, []);
  assertEquals(connection.post.claim()[0]!.attempt, 1);
});

workerTest("a worker whose signal has already aborted sends nothing", async (connection) => {
  connection.post.order();
  await connection.work(() => {}, { signal: AbortSignal.abort() });
  assertEquals(connection.sent, []);
});

workerTest("in an outage, a stopped worker gives up its results once their claims have lapsed", async (connection) => {
  connection.intercept = (call, run) => call.includes(".actions.claim") ? run() : UNKNOWN;
  connection.post.order();
  connection.work(() => {});
  await sleep(100);
  assertEquals(Math.round(await connection.stop() / 1000), 10);
});

workerTest("closing the client aborts the handlers without a grace period, and ends the worker", async (connection) => {
  connection.post.order();
  const working = connection.work(untilAborted);
  await sleep(100);
  connection.isClosed = true;
  connection.intercept = () => UNKNOWN;
  assertEquals(await Promise.race([working.then(() => "ended"), sleep(200)]), "ended");
  assert(connection.attempts[0]!.signal.aborted);
});
