import { work } from "../../../src/client/actions/work.ts";
import { Refusal } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { Post } from "../../machine/actions/post.ts";
import { sleep } from "../../support/until.ts";
import { STORE_FULL, UNKNOWN, untilAborted, workerTest } from "./fake_connection.ts";

const record = (text: unknown): unknown => ["record", text];

Deno.test("work refuses an unknown action, an unbound connection and invalid options", () => {
  const bound = { calls: {} as never, definition: Post.definition, version: 1 };
  for (const name of ["fax", "record", "constructor"]) {
    assertThrows(() => work(bound, name, record), TypeError, "no action");
  }
  assertThrows(() => work(bound, "mail", {} as never), TypeError, "needs a function");
  const invalid = {
    concurrency: [0, 1.5, 1001],
    graceMs: [-1, NaN, "1"],
    signal: [null, {}],
    onError: [1],
    limit: [1],
  };
  for (const [option, values] of Object.entries(invalid)) {
    for (const value of values) assertThrows(() => work(bound, "mail", record, { [option]: value }), TypeError, option);
  }
});

workerTest("three workers run each action once, and send nothing while they are idle", async (connection) => {
  const ids = connection.post.order({ count: 50 });
  for (const ms of [1, 20, 300]) connection.work((_, { id }) => sleep(ms).then(() => record(id)));
  await sleep(2000);
  assertEquals(connection.post.log().sort(), ids);
  assertEquals(connection.attempts.length, 50);
  connection.sent.length = 0;
  await sleep(20_000);
  assertEquals(connection.sent, []);
});

for (const [concurrency, count] of [[undefined, 10], [1, 1], [70, 70]] as const) {
  workerTest(
    `a worker with concurrency ${concurrency} runs ${count} at once, and renews their claims`,
    async (connection) => {
      connection.post.order({ count: count + 1 });
      connection.work(untilAborted, { concurrency });
      await sleep(25_000);
      assertEquals(connection.attempts.length, count);
      assertEquals(connection.post.listed({ state: "running" }).length, count);
      assertEquals(connection.errors, []);
    },
  );
}

workerTest("a handler that throws gets all attempts with one ID, and onError gets each error", async (connection) => {
  const id = connection.post.order()[0]!;
  const error = new Error("timeout");
  connection.work(() => Promise.reject(error));
  await sleep(20_000);
  assertEquals(connection.errors, [1, 2, 3, 4, 5].map((attempt) => ({ error, attempt: { id, attempt, attempts: 5 } })));
  assertEquals(connection.post.listed({ state: "failed" })[0]!.error, "timeout");
});

workerTest("a Refusal fails the action at once, with a warning by default", async (connection, runtime) => {
  const warnings: string[] = [];
  runtime.replace(console, { warn: (text: string) => warnings.push(text) });
  const [id] = connection.post.order();
  connection.work(() => Promise.reject(new Refusal("spam")), { onError: undefined });
  await sleep(3000);
  assertEquals(connection.post.states(), ["failed"]);
  assertEquals(warnings.length, 1);
  assertStringIncludes(warnings[0]!, `attempt 1 of 5 of mail ${id}`);
});

workerTest("a handler may throw any value", async (connection) => {
  const values = [undefined, null, 7n, Symbol(), Object.create(null), { message: 1 }, "\ud800"];
  connection.post.order({ count: values.length });
  connection.work(() => values.length > 0 ? Promise.reject(values.pop()) : undefined);
  await sleep(2000);
  assertEquals(connection.errors.length, 7);
  assertEquals(connection.post.listed(), []);
});

workerTest("a result that is no command fails its action, but not the rest of its batch", async (connection) => {
  const wrong = ["done", false, { ok: true }, [], 7n, () => {}, [".repair", {}], record("x".repeat(10_000))];
  const results = [...wrong, record("sent"), null, undefined];
  connection.post.order({ count: results.length });
  connection.work(() => results[connection.attempts.length - 1]);
  await sleep(15_000);
  assertEquals(connection.attempts.length, results.length);
  assertEquals(connection.post.log(), ["sent"]);
  assertEquals(connection.post.states(), wrong.map(() => "failed"));
});

workerTest("the signal of a cancelled action aborts, and its result is ignored", async (connection) => {
  const [id] = connection.post.order({ count: 2 });
  connection.work((text) => sleep(4000).then(() => record(text)));
  await sleep(100);
  connection.post.do("cancel", id);
  await sleep(3000);
  assert(connection.attempts[0]!.signal.aborted);
  assert(!connection.attempts[1]!.signal.aborted);
  await sleep(2000);
  assertEquals(connection.post.log(), ["hi"]);
});

workerTest(
  "in an outage, the signal aborts before the claim lapses, and the worker goes on afterwards",
  async (connection) => {
    const { intercept } = connection;
    connection.post.order();
    connection.work((text, attempt) => attempt.attempt === 1 ? untilAborted(text, attempt) : record(text));
    await sleep(100);
    connection.intercept = () => UNKNOWN;
    await sleep(8000);
    assert(!connection.attempts[0]!.signal.aborted);
    await sleep(1500);
    assert(connection.attempts[0]!.signal.aborted);
    assertEquals(connection.post.states(), ["running"]);
    await sleep(20_000);
    // Claiming, renewing and finishing are reported once each.
    assertEquals(connection.errors.filter(({ attempt }) => attempt === undefined).length, 3);
    connection.intercept = intercept;
    await sleep(5000);
    assertEquals(connection.post.log(), ["hi"]);
  },
);

workerTest("a finish with an unknown outcome is repeated, and takes effect once", async (connection) => {
  let finishes = 0;
  connection.intercept = (call, run) => {
    if (!call.includes("finish") || ++finishes > 2) return run();
    if (finishes === 1) throw new Error("the socket is closed");
    return run(), UNKNOWN;
  };
  connection.post.order();
  connection.work(record);
  await sleep(15_000);
  assertEquals(finishes, 3);
  assertEquals(connection.attempts.length, 1);
  assertEquals(connection.post.log(), ["hi"]);
});

workerTest("a claim that arrives too late is released without running its handler", async (connection) => {
  connection.intercept = async (_, run) => {
    const reply = run();
    if (connection.sent.length === 1) await sleep(9500);
    return reply;
  };
  connection.post.order();
  connection.work((_, { attempt, signal }) => record(`attempt ${attempt}, aborted ${signal.aborted}`));
  await sleep(12_000);
  assertEquals(connection.post.log(), ["attempt 1, aborted false"]);
});

workerTest("a worker retries its live query until a node accepts it", async (connection) => {
  const error = connection.watchError = new Error("no right");
  connection.post.order();
  connection.work(record);
  await sleep(10_000);
  assertEquals(connection.errors, [{ error, attempt: undefined }]);
  connection.watchError = null;
  await sleep(3000);
  assertEquals(connection.post.log(), ["hi"]);
});

workerTest(
  "a worker keeps a claim whose result does not fit in a full store, and handles other actions",
  async (connection) => {
    const { intercept, post } = connection;
    connection.intercept = (call, run) => /large|refused/.test(call) ? STORE_FULL : run();
    for (const text of ["large", "small", "refused"]) post.order({ text });
    connection.work((text) => text === "refused" ? Promise.reject(new Refusal(text)) : record(text));
    await sleep(25_000);
    assertEquals(post.states(), ["running", "failed"]);
    connection.intercept = intercept;
    await sleep(1000);
    assertEquals(post.log(), ["small", "large"]);
    assertEquals(connection.attempts.length, 3);
  },
);

workerTest("a worker runs one action suspected of crashing it at a time, beside other actions", async (connection) => {
  const suspects = connection.post.order({ count: 2 });
  for (let death = 0; death < 2; death++) {
    connection.post.claim({ limit: 2 });
    connection.post.wait(10_000);
    await sleep(10_000);
  }
  const [fresh] = connection.post.order();
  connection.work(() => sleep(3000));
  await sleep(2900);
  assertEquals(connection.attempts.map(({ id }) => id), [suspects[0], fresh]);
  await sleep(300);
  assertEquals(connection.attempts[2]!.id, suspects[1]);
});

workerTest("a forbidden result is reported, and keeps its claim until the token has the right", async (connection) => {
  const { intercept, post } = connection;
  connection.intercept = (call, run) => call.includes("record") ? { outcome: "not_chosen", reason: "denied" } : run();
  post.order();
  connection.work(record);
  await sleep(25_000);
  assertEquals(post.states(), ["running"]);
  assertStringIncludes(String(connection.errors[0]!.error), "denied");
  connection.intercept = intercept;
  await sleep(3000);
  assertEquals(post.log(), ["hi"]);
  assertEquals(connection.attempts.length, 1);
});

workerTest("after timeoutMs, the attempt fails even if its handler ignores the signal", async (connection) => {
  connection.post.order();
  connection.work((_, { attempt }) => attempt === 1 ? sleep(9000).then(() => record("slow")) : record("quick"), {
    timeoutMs: 5000,
  });
  await sleep(4900);
  assert(!connection.attempts[0]!.signal.aborted);
  await sleep(200);
  assert(connection.attempts[0]!.signal.aborted);
  await sleep(6000);
  assertEquals(connection.post.log(), ["quick"]);
});

workerTest("cancelling an action whose result is forbidden frees its slot", async (connection) => {
  connection.intercept = (call, run) =>
    call.includes("forbidden") ? { outcome: "not_chosen", reason: "denied" } : run();
  const [id] = connection.post.order({ text: "forbidden" });
  connection.post.order();
  connection.work(record, { concurrency: 1 });
  await sleep(5000);
  assertEquals(connection.post.log(), []);
  connection.post.do(".timers.cancel", { id });
  await sleep(5000);
  assertEquals(connection.post.log(), ["hi"]);
});

workerTest("a worker that claims its own finished action again reports the first result", async (connection) => {
  const { intercept, post } = connection;
  connection.intercept = (call, run) => call.includes(".actions.claim") ? run() : UNKNOWN;
  post.order();
  connection.work(record);
  await sleep(12_000);
  assertEquals(post.listed({})[0]!.attempt, 2);
  connection.intercept = intercept;
  await sleep(2000);
  assertEquals(post.log(), ["hi"]);
  assertEquals(connection.attempts.length, 1);
});

workerTest("a worker keeps running if onError throws", async (connection) => {
  const warnings: unknown[] = [];
  using cleanUp = new DisposableStack();
  cleanUp.adopt(console.warn, (warn) => console.warn = warn);
  console.warn = (...parts) => warnings.push(...parts);
  connection.post.order();
  connection.work((text, { attempt }) => attempt === 1 ? Promise.reject(new Error("down")) : record(text), {
    onError() {
      throw new Error("the logger is closed");
    },
  });
  await sleep(3000);
  assertEquals(connection.post.log(), ["hi"]);
  assertStringIncludes(warnings.join(), "the logger is closed");
});
