import { nextPageCall } from "../../../src/machine/run/call.ts";
import { timerActivity } from "../../../src/machine/timers/timer_report.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { start } from "../../cli/backup_cluster.ts";
import { systemTest } from "../../permissions.ts";
import { ALL_WELL } from "../deploys/deploy_cluster.ts";
import { assertSeen, observe } from "../operator_view.ts";
import { ClusterPost } from "./cluster_post.ts";
import { FINAL, Post, type PostCalls, recording, standalone, StandalonePost } from "./post.ts";
import { action, eachTimer, machine, type Timers } from "../../../src/machine/machine.ts";
import { machineOptions } from "../machines.ts";

/** Returns the ID of a new action in each state. */
function oneOfEach(post: PostCalls): Record<"failed" | "running" | "waiting" | "pending", string> {
  const failed = post.begin({ text: "private" });
  post.finish(failed, FINAL);
  return {
    failed: failed.id,
    running: post.begin().id,
    waiting: post.order()[0]!,
    pending: post.order({ inMs: 1e6 })[0]!,
  };
}

Deno.test(".timers lists and cancels actions by their state", () => {
  const post = standalone();
  const ids = oneOfEach(post);
  const { action, attempt, attempts, error } = post.listed({ id: ids.failed })[0]!;
  assertEquals({ action, attempt, attempts, error }, { action: true, attempt: 1, attempts: 20, error: FINAL.error });
  assertEquals(post.listed({ name: "mailAll" }), []);
  for (const [state, id] of Object.entries(ids)) {
    assertEquals(post.listed({ state }).map(({ id }) => id), [id]);
    assertEquals(post.do(".timers.cancel", { name: "mail", state }), { cancelled: 1 });
  }
  assertEquals(post.listed(), []);
});

Deno.test(".timers.retry gives a failed action all its attempts, ends a pause, and leaves the others alone", () => {
  const post = standalone();
  const paused = post.begin();
  post.finish(paused, { error: "timeout" });
  const { failed, waiting } = oneOfEach(post);
  assertEquals(post.do(".timers.retry", { name: "mail", as: "record" }), { retried: 0 });
  assertEquals(post.do(".timers.retry", { name: "mail" }), { retried: 2 });
  const attempts = Object.fromEntries(post.claim({ limit: 9 }).map(({ id, attempt }) => [id, attempt]));
  assertEquals(attempts, { [paused.id]: 2, [failed]: 1, [waiting]: 1 });
});

Deno.test(".timers.retry gives actions another name, with their IDs and times, but leaves a running one alone", () => {
  const post = standalone();
  const { failed, running, waiting, pending } = oneOfEach(post);
  const { at } = post.listed({ id: pending })[0]!;
  assertEquals(post.do(".timers.retry", { name: "mail", as: "mailAll" }), {
    retried: 3,
    skipped: [{ id: running, reason: "it is running: try again when it has ended" }],
  });
  const claimed = post.claim({ name: "mailAll", limit: 9 }).map(({ id, argument, attempt }) => [id, argument, attempt]);
  assertEquals(claimed, [[failed, "private", 1], [waiting, "hi", 1]]);
  assertEquals(post.listed({ name: "mailAll", state: "pending" }).map(({ id, at }) => [id, at]), [[pending, at]]);
  assertEquals(post.listed({ name: "mail" }).map(({ id }) => id), [running]);
});

Deno.test(".timers.retry refuses to turn a timer into an action", () => {
  const post = standalone();
  post.order({ name: "record", inMs: 1000 });
  assertThrows(() => post.do(".timers.retry", { name: "record", as: "mail" }), Error, "mail is an action");
  assertEquals(post.listed()[0]!.call[0], "record");
});

Deno.test("paged retry and cancel calls process each action, failed timer and failed result once", () => {
  const post = standalone();
  const text = "x".repeat(9000);
  const total = (...call: unknown[]): number => {
    const counts: number[] = [];
    for (let value: string | null = JSON.stringify(call); value !== null;) {
      const answer: { retried?: number; cancelled?: number } = post.do(...JSON.parse(value));
      counts.push(answer.retried ?? answer.cancelled!);
      value = nextPageCall("command", value, JSON.stringify(answer));
    }
    assert(counts.length > 2, `${counts.length} pages`);
    return counts.reduce((a, b) => a + b);
  };
  post.do("setBroken", true);
  for (let count = 0; count < 25; count++) {
    post.finish(post.begin({ text }), FINAL);
    post.finish(post.begin(), recording(text));
    post.order({ name: "record", text });
  }
  assertThrows(() => post.wait(1), Error, "broken");
  assertEquals(total(".timers.retry", { state: "failed" }), 75);
  assertThrows(() => post.wait(1), Error, "broken");
  assertEquals(total(".timers.cancel", { state: "all" }), 75);
  assertEquals(post.listed(), []);
});

Deno.test("the metrics of timers and failed_timers include actions, without arguments or errors", async () => {
  const post = new ClusterPost();
  const { waiting } = oneOfEach(post);
  await assertSeen(post.cluster, "ABC ready, doctor fails: failed_timers", "1 action has failed (mail)");
  const { shown } = await observe(post.cluster);
  for (const secret of ["private", FINAL.error!]) assert(!shown.includes(secret), shown);
  const now = post.listed({ id: waiting })[0]!.at + 700;
  const { timers, backlogs } = timerActivity(post.cluster.node("B").state.store, now, null, true);
  assertEquals(timers, { pending: 2, overdue: 1, overdue_ms: 700, failed: 1 });
  const counts = { pending: 1, waiting: 1, running: 1, failed: 1, waiting_ms: 700, retrying: 0, failed_attempts: 0 };
  assertEquals(backlogs!.actions, [{ name: "mail", ...counts }]);
});

Deno.test("waiting_actions names an action that has had no worker for a minute", async () => {
  const post = new ClusterPost();
  post.order();
  post.wait(58_000);
  await assertSeen(post.cluster, ALL_WELL);
  post.wait(3000);
  const { verdict, text, ready } = await observe(post.cluster);
  assertStringIncludes(verdict, "waiting_actions");
  assertStringIncludes(text, "the action mail");
  assertEquals(ready, "ABC");
  post.claim();
  post.wait(2000);
  await assertSeen(post.cluster, ALL_WELL);
});

systemTest("the actions of a restored backup are held and keep their IDs, and later claims are lost", async () => {
  await using cluster = await start(Post, undefined, 2);
  const post = cluster.client.connect(Post);
  const send = async (name: string, fields: object) =>
    Object(await post.do(name as "order", { name: "mail", ...fields }));
  const [id] = await send("order", {});
  const backup = await cluster.backup();
  const [{ claim }] = (await send(".actions.claim", {})).actions;
  assertEquals(await send(".actions.finish", { results: [{ claim }] }), { lost: [] });
  await cluster.restore(0, backup, "--overwrite", "--delete");
  assertEquals(await send(".actions.finish", { results: [{ claim }] }), { lost: [claim] });
  assertEquals((await send(".actions.claim", {})).actions, []);
  await cluster.run(0, ["machine", "retry", "--all", "--state", "held"]);
  assertEquals(await send(".actions.finish", { results: [{ claim }] }), { lost: [claim] });
  assertEquals((await send(".actions.claim", {})).actions[0].id, id);
});

/** Schedules `pay` with these amounts in euros, and deploys a version in which `converted` takes cents. */
function afterDeploy(amounts: unknown[], converted: string, names: string[], isStep = false): StandalonePost {
  const toCents = (euros: number) => Number(euros.toFixed(2)) * 100;
  const order = (_: unknown, euros: number, { now, timers }: { now: number; timers: Timers }) =>
    timers.schedule(now, "pay", euros);
  const euros = machineOptions({
    name: "post",
    collections: {},
    actions: { pay: action() },
    commands: { order },
  });
  const post = new StandalonePost(new (machine(euros))());
  for (const amount of amounts) post.do("order", amount);
  post.deploy(machine({
    ...euros,
    versions: {
      2: isStep
        ? { data: eachTimer(converted, toCents), calls: {} }
        : { calls: { [converted]: { argument: toCents } } },
    },
    actions: Object.fromEntries(names.map((name) => [name, action()])),
  }));
  return post;
}

Deno.test("a renamed action is converted once, whether the build lists that under its old name or its new one", () => {
  const declared = { pay: ["pay", "payOut"], payOut: ["payOut"] };
  const builds = Object.entries(declared).flatMap(([converted, names]) =>
    [false, true].map((isStep) => afterDeploy([25], converted, names, isStep))
  );
  for (const post of builds) {
    assertThrows(() => post.do(".timers.retry", { name: "pay", as: "payOtu" }), Error, "payOtu is no action");
    assertEquals(post.do(".timers.retry", { name: "pay", as: "payOut" }), { retried: 1 });
    assertEquals(post.claim({ name: "payOut" })[0]!.argument, 2500);
  }
});

Deno.test("an action that cannot be converted keeps its name and is listed, while the others are renamed", () => {
  for (const names of [["pay", "payOut"], ["payOut"]]) {
    const post = afterDeploy([25, null, 26], names[0]!, names);
    const { retried, skipped } = post.do<{ retried: number; skipped: { id: string }[] }>(".timers.retry", {
      name: "pay",
      as: "payOut",
    });
    assertEquals([retried, skipped.map(({ id }) => id)], [2, post.listed({ name: "pay" }).map(({ id }) => id)]);
    assertEquals(post.claim({ name: "payOut", limit: 9 }).map(({ argument }) => argument).sort(), [2500, 2600]);
  }
});
