// Listing and counting actions by their queues.
import { Random } from "../../../src/machine/define/random.ts";
import { BACKLOG_STATES, type Backlogs } from "../../../src/protocol/activity.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { ClusterPost } from "./cluster_post.ts";
import { FINAL, type Listed, type PostCalls, standalone } from "./post.ts";

function pagesOf(post: PostCalls, selection: object): Listed[][] {
  const pages: { timers: Listed[]; after?: string }[] = [];
  do pages.push(post.ask(".timers", { ...selection, after: pages.at(-1)?.after })); while (pages.at(-1)!.after);
  return pages.map(({ timers }) => timers);
}

Deno.test("the lists and counts of each state agree with the list of everything", () => {
  const random = new Random(1);
  const post = new ClusterPost();
  const seen = new Set<string>();
  for (let round = 0; round < 25; round++) {
    const name = random.pick(["mail", "mailAll"]);
    post.order({ name: random.pick([name, "record"]), count: 3, inMs: random.pick([0, 0, 1e6]) });
    for (const claim of post.claim({ name, limit: 1 + random.below(3) })) {
      if (random.chance(0.5)) post.finish(claim, random.pick([FINAL, { error: "again" }, {}]), name);
    }
    post.wait(random.pick([0, 0, 11_000]));
    const all = post.listed();
    const { actions, timers } = post.ask<Backlogs>(".timers.counts");
    for (const state of BACKLOG_STATES) {
      const ids = (list: Listed[]) => list.map(({ id }) => id).sort();
      const inState = all.filter((timer) => timer.state === state);
      const named = inState.filter(({ call }) => call[0] === name);
      assertEquals(ids(pagesOf(post, { state, limit: 2 }).flat()), ids(inState), state);
      assertEquals(ids(pagesOf(post, { state, name, kind: "action" }).flat()), ids(named), state);
      assertEquals(actions.find((counts) => counts.name === name)![state], named.length, state);
      assertEquals(timers[state], inState.filter(({ action }) => !action).length, state);
      if (named.length > 0) seen.add(state);
    }
  }
  assertEquals(seen.size, BACKLOG_STATES.length);
});

Deno.test("the failing actions are those that the list of everything shows with an error or a lost attempt", () => {
  const random = new Random(2);
  const post = new ClusterPost();
  const seen = new Set<string>();
  for (let round = 0; round < 25; round++) {
    const name = random.pick(["mail", "mailAll"]);
    post.order({ name, count: 3, inMs: random.pick([0, 0, 1e6]) });
    for (const claim of post.claim({ name, limit: 1 + random.below(5) })) {
      if (random.chance(0.7)) {
        post.finish(claim, random.pick([FINAL, { error: "again" }, { error: "again" }, {}]), name);
      }
    }
    if (random.chance(0.1)) post.do(".timers.retry", { state: "failing" });
    post.wait(random.pick([0, 0, 11_000]));
    const failing = post.listed().filter(({ error, attempt }) => error !== undefined || attempt! > 1);
    const ids = (list: Listed[]) => list.map(({ id }) => id).sort();
    assertEquals(ids(pagesOf(post, { state: "failing", kind: "action", limit: 2 }).flat()), ids(failing));
    assertEquals(ids(pagesOf(post, { state: "failing" }).flat()), ids(failing));
    for (const { name, retrying, failed } of post.ask<Backlogs>(".timers.counts").actions) {
      assertEquals(retrying + failed, failing.filter(({ call }) => call[0] === name).length);
    }
    for (const { state } of failing) seen.add(state);
  }
  assertEquals(seen.size, BACKLOG_STATES.length);
});

Deno.test("a failed action is on the first page, and is retried in one call, however many others wait", () => {
  const post = standalone();
  post.order({ name: "mailAll", count: 300, text: "x".repeat(2000) });
  const failed = post.begin();
  post.finish(failed, FINAL);
  assert(pagesOf(post, {}).length > 2);
  const pages = pagesOf(post, { kind: "action", state: "failed" });
  assertEquals(pages.map((page) => page.map(({ id }) => id)), [[failed.id]]);
  const waiting = pagesOf(post, { state: "waiting" }).flat().map(({ id }) => id);
  assertEquals(waiting, waiting.toSorted(), "without a kind, the order is by ID");
  assertEquals(post.do(".timers.retry", { state: "failed" }), { retried: 1 });
});

Deno.test("a paged .timers.retry retries each action once, even if it fails again between pages", () => {
  const post = standalone();
  const failAll = () => {
    for (let claims = post.claim({ limit: 50 }); claims.length > 0; claims = post.claim({ limit: 50 })) {
      claims.forEach((one) => post.finish(one, FINAL));
    }
  };
  post.order({ count: 60, text: "x".repeat(9000) });
  failAll();
  const counts: number[] = [];
  let after: string | undefined;
  while (counts.length === 0 || (after !== undefined && counts.length < 10)) {
    const page = post.do<{ retried: number; after?: string }>(".timers.retry", { state: "failed", after });
    counts.push(page.retried);
    after = page.after;
    post.wait(counts.length % 2);
    failAll();
  }
  assertEquals([counts.length, counts.reduce((a, b) => a + b)], [3, 60]);
});

Deno.test("the counts show failed attempts behind a long queue, until the action succeeds", () => {
  const post = standalone();
  const attempts = () => post.ask<Backlogs>(".timers.counts").actions.find(({ name }) => name === "mail")!;
  post.order({ count: 50 });
  assertEquals(attempts().failed_attempts, 0);
  post.finish(post.claim({ limit: 1 })[0]!, { error: "again" });
  assertEquals(attempts().failed_attempts, 1);
  post.wait(3_600_000);
  for (const claim of post.claim({ limit: 50 })) post.finish(claim, {});
  assertEquals(attempts().failed_attempts, 0);
});

Deno.test(".timers and .collections refuse invalid options", () => {
  const post = standalone();
  for (const limit of [0, "1", 1.5, null]) assertThrows(() => post.listed({ limit }), Error, '"limit" must');
  assertThrows(() => post.listed({ kind: "job" }), Error, '"kind" must');
  assertThrows(() => post.do(".timers.cancel", { state: "all", kind: "timer" }), Error, "some of these");
  for (const argument of [{ prefix: "log/" }, { prefix: 1 }, { name: "log" }]) {
    assertThrows(() => post.ask(".collections", argument), Error, 'only a "prefix"');
  }
});
