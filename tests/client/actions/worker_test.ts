import { work } from "../../../src/client/actions/work.ts";
import { Refusal } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { Post } from "../../machine/actions/post.ts";
import { sleep } from "../../support/until.ts";
import { NO_ROOM, UNKNOWN, untilAborted, workerTest } from "./fake_proxy.ts";

const record = (text: unknown): unknown => ["record", text];

Deno.test("work refuses an unknown action, an unbound proxy and invalid options", () => {
  const bound = { proxy: {}, definition: Post.definition, version: 1 };
  for (const name of ["fax", "record", "constructor"]) {
    assertThrows(() => work(bound, name, record), TypeError, "no action");
  }
  assertThrows(() => work({ ...bound, version: undefined }, "mail", record), TypeError, "needs its version");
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

workerTest("three workers run each action once, and send nothing while they are idle", async (proxy) => {
  const ids = proxy.post.order({ count: 50 });
  for (const ms of [1, 20, 300]) proxy.work((_, { id }) => sleep(ms).then(() => record(id)));
  await sleep(2000);
  assertEquals(proxy.post.log().sort(), ids);
  assertEquals(proxy.attempts.length, 50);
  proxy.sent.length = 0;
  await sleep(20_000);
  assertEquals(proxy.sent, []);
});

for (const [concurrency, count] of [[undefined, 10], [1, 1], [70, 70]] as const) {
  workerTest(
    `a worker with concurrency ${concurrency} runs ${count} at once, and renews their claims`,
    async (proxy) => {
      proxy.post.order({ count: count + 1 });
      proxy.work(untilAborted, { concurrency });
      await sleep(25_000);
      assertEquals(proxy.attempts.length, count);
      assertEquals(proxy.post.listed({ state: "running" }).length, count);
      assertEquals(proxy.errors, []);
    },
  );
}

workerTest("a handler that throws gets all attempts with one ID, and onError gets each error", async (proxy) => {
  const id = proxy.post.order()[0]!;
  const error = new Error("timeout");
  proxy.work(() => Promise.reject(error));
  await sleep(20_000);
  assertEquals(proxy.errors, [1, 2, 3, 4, 5].map((attempt) => ({ error, attempt: { id, attempt, attempts: 5 } })));
  assertEquals(proxy.post.listed({ state: "failed" })[0]!.error, "timeout");
});

workerTest("a Refusal fails the action at once, with a warning by default", async (proxy, runtime) => {
  const warnings: string[] = [];
  runtime.replace(console, { warn: (text: string) => warnings.push(text) });
  const [id] = proxy.post.order();
  proxy.work(() => Promise.reject(new Refusal("spam")), { onError: undefined });
  await sleep(3000);
  assertEquals(proxy.post.states(), ["failed"]);
  assertEquals(warnings.length, 1);
  assertStringIncludes(warnings[0]!, `attempt 1 of 5 of mail ${id}`);
});

workerTest("a handler may throw any value", async (proxy) => {
  const values = [undefined, null, 7n, Symbol(), Object.create(null), { message: 1 }, "\ud800"];
  proxy.post.order({ count: values.length });
  proxy.work(() => values.length > 0 ? Promise.reject(values.pop()) : undefined);
  await sleep(2000);
  assertEquals(proxy.errors.length, 7);
  assertEquals(proxy.post.listed(), []);
});

workerTest("a result that is no command fails its action, but not the rest of its batch", async (proxy) => {
  const wrong = ["done", false, { ok: true }, [], 7n, () => {}, [".repair", {}], record("x".repeat(10_000))];
  const results = [...wrong, record("sent"), null, undefined];
  proxy.post.order({ count: results.length });
  proxy.work(() => results[proxy.attempts.length - 1]);
  await sleep(15_000);
  assertEquals(proxy.attempts.length, results.length);
  assertEquals(proxy.post.log(), ["sent"]);
  assertEquals(proxy.post.states(), wrong.map(() => "failed"));
});

workerTest("the signal of a cancelled action aborts, and its result is ignored", async (proxy) => {
  const [id] = proxy.post.order({ count: 2 });
  proxy.work((text) => sleep(4000).then(() => record(text)));
  await sleep(100);
  proxy.post.do("cancel", id);
  await sleep(3000);
  assert(proxy.attempts[0]!.signal.aborted);
  assert(!proxy.attempts[1]!.signal.aborted);
  await sleep(2000);
  assertEquals(proxy.post.log(), ["hi"]);
});

workerTest(
  "in an outage, the signal aborts before the claim lapses, and the worker goes on afterwards",
  async (proxy) => {
    const { intercept } = proxy;
    proxy.post.order();
    proxy.work((text, attempt) => attempt.attempt === 1 ? untilAborted(text, attempt) : record(text));
    await sleep(100);
    proxy.intercept = () => UNKNOWN;
    await sleep(8000);
    assert(!proxy.attempts[0]!.signal.aborted);
    await sleep(1500);
    assert(proxy.attempts[0]!.signal.aborted);
    assertEquals(proxy.post.states(), ["running"]);
    await sleep(20_000);
    // Claiming, renewing and finishing are reported once each.
    assertEquals(proxy.errors.filter(({ attempt }) => attempt === undefined).length, 3);
    proxy.intercept = intercept;
    await sleep(5000);
    assertEquals(proxy.post.log(), ["hi"]);
  },
);

workerTest("a finish with an unknown outcome is repeated, and takes effect once", async (proxy) => {
  let finishes = 0;
  proxy.intercept = (call, run) => {
    if (!call.includes("finish") || ++finishes > 2) return run();
    if (finishes === 1) throw new Error("the socket is closed");
    return run(), UNKNOWN;
  };
  proxy.post.order();
  proxy.work(record);
  await sleep(15_000);
  assertEquals(finishes, 3);
  assertEquals(proxy.attempts.length, 1);
  assertEquals(proxy.post.log(), ["hi"]);
});

workerTest("a claim that arrives too late is released without running its handler", async (proxy) => {
  proxy.intercept = async (_, run) => {
    const reply = run();
    if (proxy.sent.length === 1) await sleep(9500);
    return reply;
  };
  proxy.post.order();
  proxy.work((_, { attempt, signal }) => record(`attempt ${attempt}, aborted ${signal.aborted}`));
  await sleep(12_000);
  assertEquals(proxy.post.log(), ["attempt 1, aborted false"]);
});

workerTest("a worker waits until its live query is accepted", async (proxy) => {
  const error = proxy.watchError = new Error("no right");
  proxy.post.order();
  proxy.work(record);
  await sleep(10_000);
  assertEquals(proxy.errors, [{ error, attempt: undefined }]);
  proxy.watchError = null;
  await sleep(3000);
  assertEquals(proxy.post.log(), ["hi"]);
});

workerTest("a result without room keeps its claim, while other actions finish and fail", async (proxy) => {
  const { intercept, post } = proxy;
  proxy.intercept = (call, run) => /large|refused/.test(call) ? NO_ROOM : run();
  for (const text of ["large", "small", "refused"]) post.order({ text });
  proxy.work((text) => text === "refused" ? Promise.reject(new Refusal(text)) : record(text));
  await sleep(25_000);
  assertEquals(post.states(), ["running", "failed"]);
  proxy.intercept = intercept;
  await sleep(1000);
  assertEquals(post.log(), ["small", "large"]);
  assertEquals(proxy.attempts.length, 3);
});

workerTest("a worker runs one suspect at a time, beside other actions", async (proxy) => {
  const suspects = proxy.post.order({ count: 2 });
  for (let death = 0; death < 2; death++) {
    proxy.post.claim({ limit: 2 });
    proxy.post.wait(10_000);
    await sleep(10_000);
  }
  const [fresh] = proxy.post.order();
  proxy.work(() => sleep(3000));
  await sleep(2900);
  assertEquals(proxy.attempts.map(({ id }) => id), [suspects[0], fresh]);
  await sleep(300);
  assertEquals(proxy.attempts[2]!.id, suspects[1]);
});

workerTest("a forbidden result is reported, and keeps its claim until the token has the right", async (proxy) => {
  const { intercept, post } = proxy;
  proxy.intercept = (call, run) => call.includes("record") ? { outcome: "not_chosen", reason: "denied" } : run();
  post.order();
  proxy.work(record);
  await sleep(25_000);
  assertEquals(post.states(), ["running"]);
  assertStringIncludes(String(proxy.errors[0]!.error), "denied");
  proxy.intercept = intercept;
  await sleep(3000);
  assertEquals(post.log(), ["hi"]);
  assertEquals(proxy.attempts.length, 1);
});

workerTest("after timeoutMs, the attempt fails even if its handler ignores the signal", async (proxy) => {
  proxy.post.order();
  proxy.work((_, { attempt }) => attempt === 1 ? sleep(9000).then(() => record("slow")) : record("quick"), {
    timeoutMs: 5000,
  });
  await sleep(4900);
  assert(!proxy.attempts[0]!.signal.aborted);
  await sleep(200);
  assert(proxy.attempts[0]!.signal.aborted);
  await sleep(6000);
  assertEquals(proxy.post.log(), ["quick"]);
});

workerTest("cancelling an action whose result is forbidden frees its slot", async (proxy) => {
  proxy.intercept = (call, run) => call.includes("forbidden") ? { outcome: "not_chosen", reason: "denied" } : run();
  const [id] = proxy.post.order({ text: "forbidden" });
  proxy.post.order();
  proxy.work(record, { concurrency: 1 });
  await sleep(5000);
  assertEquals(proxy.post.log(), []);
  proxy.post.do(".timers.cancel", { id });
  await sleep(5000);
  assertEquals(proxy.post.log(), ["hi"]);
});

workerTest("a worker that claims its own finished action again reports the first result", async (proxy) => {
  const { intercept, post } = proxy;
  proxy.intercept = (call, run) => call.includes(".actions.claim") ? run() : UNKNOWN;
  post.order();
  proxy.work(record);
  await sleep(12_000);
  assertEquals(post.listed({})[0]!.attempt, 2);
  proxy.intercept = intercept;
  await sleep(2000);
  assertEquals(post.log(), ["hi"]);
  assertEquals(proxy.attempts.length, 1);
});

workerTest("a worker goes on if onError throws", async (proxy) => {
  const warnings: unknown[] = [];
  using cleanUp = new DisposableStack();
  cleanUp.adopt(console.warn, (warn) => console.warn = warn);
  console.warn = (...parts) => warnings.push(...parts);
  proxy.post.order();
  proxy.work((text, { attempt }) => attempt === 1 ? Promise.reject(new Error("down")) : record(text), {
    onError() {
      throw new Error("the logger is closed");
    },
  });
  await sleep(3000);
  assertEquals(proxy.post.log(), ["hi"]);
  assertStringIncludes(warnings.join(), "the logger is closed");
});
