// Handlers that block their process, outlast their timeout, or may crash it.
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { sleep } from "../../support/until.ts";
import { UNKNOWN, workerTest } from "./fake_connection.ts";

workerTest("a batch of handlers that each compute for seconds keeps its claims", async (connection, runtime) => {
  const lapsed: number[] = [];
  connection.post.order({ count: 6 });
  connection.work(() => void (runtime.nowMs += 4000));
  connection.intercept = (_, run) => {
    if (connection.attempts.length > 0) lapsed.push(connection.post.listed({ state: "waiting" }).length);
    return run();
  };
  await sleep(30_000);
  assertEquals(new Set(lapsed), new Set([0]));
  assertEquals([connection.attempts.length, connection.post.listed(), connection.errors], [6, [], []]);
});

workerTest(
  "workers renew their claims between CPU-bound handlers that resume at the same time",
  async (connection, runtime) => {
    const renewals: number[] = [];
    let last = sleep(200);
    connection.post.order({ count: 3 });
    connection.post.order({ name: "mailAll" });
    connection.work(() => sleep(20_000), {}, "mailAll");
    connection.work(() => {
      // Each resumes after the previous one has ended, but before any timer can fire.
      return last = last.then(async () => {
        for (let turn = 0; turn < 50; turn++) await null;
        renewals.push(connection.sent.filter((name) => name === ".actions.renew").length);
        runtime.nowMs += 3000;
      });
    });
    await sleep(21_000);
    assertEquals(renewals, [0, 2, 4]);
  },
);

workerTest(
  "a new worker loses no claim if its handlers each block the event loop for seconds",
  async (connection, runtime) => {
    let loading: Promise<void> | undefined;
    connection.post.order({ count: 6 });
    connection.work(async () => {
      await (loading ??= sleep(50));
      loading = undefined;
      runtime.nowMs += 4000;
      await sleep(50);
    });
    await sleep(30_000);
    assertEquals([connection.attempts.length, connection.post.listed(), connection.errors], [6, [], []]);
  },
);

workerTest(
  "a handler that blocks for longer than a claim is reported, and gets longer claims",
  async (connection, runtime) => {
    connection.post.order();
    connection.work(async (_, { signal }) => {
      runtime.nowMs += 12_000;
      await sleep(1);
      if (signal.aborted) return;
    });
    await sleep(120_000);
    assertEquals([connection.attempts.length, connection.post.states()], [2, []]);
    assertStringIncludes(String(connection.errors[0]!.error), "busy or paused for 12 s");
  },
);

workerTest(
  "claims have their default length after ten minutes without blocking",
  async (connection, runtime) => {
    const leftMs = (): number => connection.post.listed()[0]!.at - connection.post.now;
    connection.post.order();
    connection.work(() => sleep(100).then(() => runtime.nowMs += 5000).then(() => sleep(700_000)));
    await sleep(300_000);
    assert(leftMs() > 12_000, `${leftMs()} ms`);
    await sleep(330_000);
    assert(leftMs() <= 10_000, `${leftMs()} ms`);
    assertEquals(connection.errors, []);
  },
);

workerTest(
  "a handler that returns because an outage has aborted its signal releases its action",
  async (connection) => {
    const { intercept, post } = connection;
    post.order();
    connection.work(async (_, { signal }) => {
      if (connection.attempts.length > 1) return ["record", "sent"];
      while (!signal.aborted) await sleep(100);
    });
    await sleep(100);
    connection.intercept = () => UNKNOWN;
    await sleep(15_000);
    connection.intercept = intercept;
    await sleep(5000);
    assertEquals(post.log(), ["sent"]);
  },
);

for (const [tookMs, freedMs] of [[9000, 9000], [1e6, 61_000]] as const) {
  workerTest(
    `a handler that takes ${tookMs} ms is reported, and keeps its slot for ${freedMs} ms`,
    async (connection) => {
      const [id] = connection.post.order();
      connection.work((_, { attempt }) => sleep(attempt === 1 ? tookMs : 0), { concurrency: 1, timeoutMs: 1000 });
      await sleep(freedMs - 100);
      assertEquals(connection.attempts.length, 1);
      assertEquals(connection.errors.map(({ attempt }) => attempt?.attempt), [1, undefined]);
      assertStringIncludes(String(connection.errors[1]!.error), `${id} is still running`);
      await sleep(300);
      assertEquals(connection.attempts.length, 2);
    },
  );
}

workerTest("a stopping worker does not wait for a handler that has timed out", async (connection) => {
  connection.post.order();
  connection.work(() => new Promise(() => {}), { concurrency: 1, timeoutMs: 1000 });
  await sleep(3000);
  assert(await connection.stop() < 100);
});

workerTest(
  "a process runs one action suspected of crashing it at a time, even beside a busy worker",
  async (connection) => {
    const { post } = connection;
    const names = ["mail", "mailAll"];
    const suspects = names.flatMap((name) => post.order({ name }));
    for (let death = 0; death < 2; death++) {
      for (const name of names) post.claim({ name });
      post.wait(10_000);
      await sleep(10_000);
    }
    post.order({ count: 400 });
    const running: string[] = [];
    for (const name of names) {
      connection.work(
        (_, { id }) => suspects.includes(id) ? (running.push(id), sleep(1000)) : sleep(1),
        { concurrency: 2 },
        name,
      );
    }
    await sleep(900);
    assertEquals(running, suspects.slice(0, 1));
    await sleep(1200);
    assertEquals(running, suspects);
    assert(post.listed({ name: "mail" }).length > 0, "the first worker has come to rest");
  },
);

workerTest(
  "a cancellation reaches a handler within seconds, although its claim is long",
  async (connection, runtime) => {
    const [waiting, blocking] = connection.post.order({ count: 50 });
    let signal: AbortSignal | undefined;
    connection.work(async (_, attempt) => {
      if (attempt.id === waiting) signal = attempt.signal;
      await sleep(attempt.id === waiting ? 20_000 : 500);
      if (attempt.id === blocking) runtime.nowMs += 6000;
      await sleep(1000);
    }, { concurrency: 50 });
    await sleep(12_000);
    assertEquals([signal!.aborted, connection.post.do("cancel", waiting)], [false, true]);
    await sleep(3000);
    assert(signal!.aborted);
    await sleep(20_000);
  },
);

workerTest(
  "a worker stops asking for long claims after a hundred short handlers",
  async (connection, runtime) => {
    connection.work(async () => {
      await sleep(10);
      if (connection.attempts.length === 1) runtime.nowMs += 5000;
    });
    const hasLongClaim = async () => {
      let isLong = false;
      connection.intercept = (call, run) => (isLong ||= call.includes("lease_ms"), run());
      connection.post.order();
      await sleep(10_000);
      return isLong;
    };
    const claims = [];
    for (let count = 0; count < 105; count++) claims.push(await hasLongClaim());
    assertEquals([claims[1], claims[90], claims[104]], [true, true, false]);
  },
);

workerTest(
  "an action suspected of crashes does not block other suspects if its result is refused",
  async (connection) => {
    const { post } = connection;
    const names = ["mail", "mailAll"];
    for (const name of names) post.order({ name });
    for (let deaths = 0; deaths < 2; deaths++) {
      for (const name of names) post.claim({ name });
      post.wait(10_000);
      await sleep(10_000);
    }
    const denied = { outcome: "not_chosen", kind: "bug", reason: "the token lacks the right" } as const;
    connection.intercept = (call, run) => call.includes('finish",{"name":"mail",') ? denied : run();
    const ran: string[] = [];
    for (const name of names) connection.work(() => (ran.push(name), ["record", name]), {}, name);
    await sleep(5000);
    assertEquals(ran, names);
    connection.intercept = (_, run) => run();
  },
);
