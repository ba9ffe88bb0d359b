import { assert, assertEquals, assertNotEquals, assertThrows } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { FINAL, postWith, recording, standalone, START_MS } from "./post.ts";

const HOUR_MS = 3_600_000;

Deno.test("a claim lasts 10 s from its last renewal, and the next attempt has the same ID", () => {
  const post = standalone();
  const first = post.begin();
  post.wait(9999);
  assertEquals(post.do(".actions.claim", { name: "mail" }), { actions: [], lease_ms: 10_000 });
  assert(post.renew(first));
  assert(post.renew(first));
  post.wait(9999);
  assertEquals(post.claim(), []);
  post.wait(1);
  const { claim: _, ...second } = post.claim()[0]!;
  assertEquals(second, { id: first.id, argument: "hi", attempt: 2, attempts: 20 });
});

Deno.test("once another worker has taken over, only its result counts, and only once (C18)", () => {
  const post = standalone();
  const first = post.begin();
  post.wait(10_000);
  const second = post.claim()[0]!;
  assert(!post.renew(first));
  for (const end of [recording("first"), {}, FINAL, { release: true }]) assert(!post.finish(first, end));
  assert(!post.finish(second, recording("another action"), "mailAll"));
  assert(post.finish(second, recording("second")));
  assert(!post.finish(second, recording("repeated")));
  assertEquals(post.log(), ["second"]);
  assertEquals(post.listed(), []);
});

Deno.test("an expired claim stays valid if no other worker has taken over, even after the last attempt", () => {
  const post = standalone({ attempts: 1 });
  const mail = post.begin();
  post.wait(HOUR_MS);
  assert(post.renew(mail));
  post.wait(HOUR_MS);
  assertEquals(post.claim(), []);
  assertEquals(post.states(), ["failed"]);
  assert(post.finish(mail, recording("late")));
  assertEquals(post.log(), ["late"]);
});

Deno.test("a release costs no attempt, and repeating it has no effect", () => {
  const post = standalone({ attempts: 1 });
  const first = post.begin();
  assert(post.finish(first, { release: true }));
  assertEquals(post.claim()[0]!.attempt, 1);
  assert(!post.finish(first, { release: true }));
});

Deno.test("by default, pauses double from a second up to an hour, and 20 attempts last about six hours", () => {
  const post = standalone();
  post.order();
  for (let attempt = 1; attempt < 20; attempt++) {
    post.finish(post.claim()[0]!, { error: "timeout" });
    const pauseMs = post.listed()[0]!.at - post.now;
    const fullMs = Math.min(1000 * 2 ** (attempt - 1), HOUR_MS);
    assert(pauseMs >= fullMs / 2 && pauseMs <= fullMs, `${pauseMs} ms after attempt ${attempt}`);
    post.wait(pauseMs - 1);
    assertEquals(post.claim(), []);
    post.wait(1);
  }
  post.finish(post.claim()[0]!, { error: "timeout" });
  const hours = (post.now - START_MS) / HOUR_MS;
  assert(hours > 5 && hours < 7, `${hours} hours`);
  post.wait(1000 * HOUR_MS);
  assertEquals(post.claim(), []);
  assertEquals(post.states(), ["failed"]);
});

Deno.test("actions that fail together return at different times", () => {
  const post = standalone();
  post.order({ count: 30 });
  for (const mail of post.claim({ limit: 30 })) post.finish(mail, { error: "timeout" });
  assert(new Set(post.listed().map(({ at }) => at)).size > 20);
});

Deno.test("an action keeps the options with which it was scheduled", () => {
  const post = standalone({ attempts: 2, retryMs: 10 });
  post.order();
  post.deploy(postWith({ attempts: 9, retryMs: HOUR_MS }));
  post.finish(post.claim()[0]!, { error: "timeout" });
  post.wait(10);
  assertEquals(post.claim()[0]!.attempts, 2);
  assertEquals(post.begin().attempts, 9);
});

for (
  const [when, attempts, deaths] of [["two deaths in a row", 20, 2], ["a death before the last attempt", 2, 1]] as const
) {
  Deno.test(`after ${when}, actions are suspected of crashing workers, and claimed one at a time`, () => {
    const post = standalone({ attempts });
    post.order({ count: 3 });
    for (let death = 0; death < deaths; death++) {
      assertEquals(post.claim({ limit: 9 }).filter(({ suspect }) => !suspect).length, 3);
      post.wait(10_000);
    }
    assertEquals(post.claim({ limit: 9 }).map(({ suspect }) => suspect), [true]);
    const fresh = post.order();
    assertEquals(post.claim({ limit: 9, suspects: false }).map(({ id }) => id), fresh);
  });
}

Deno.test("an action whose claim has expired is claimed before the other waiting actions", () => {
  const post = standalone();
  const { id } = post.begin({ count: 5 });
  post.wait(10_000);
  assertEquals(post.claim()[0]!.id, id);
});

Deno.test("a command cancels an action that is pending, running or failed, and its result is ignored", () => {
  const post = standalone();
  const empty = post.machine.save();
  const failed = post.begin();
  post.finish(failed, FINAL);
  const running = post.begin();
  for (const id of [failed.id, running.id, ...post.order({ inMs: 5 })]) {
    assertEquals(post.do("cancel", id), true);
    assertEquals(post.do("cancel", id), false);
  }
  assert(!post.renew(running));
  assert(!post.finish(running, recording("cancelled")));
  assertEquals(post.machine.save(), empty);
});

Deno.test("a result that throws is a failed timer, whose retry does not repeat the action", () => {
  const post = standalone();
  post.do("setBroken", true);
  post.finish(post.begin(), recording("sent"));
  assertThrows(() => post.wait(0), Error, "the log is broken");
  assertEquals(post.states(), ["failed"]);
  post.do("setBroken", false);
  assertEquals(post.do(".timers.retry", { state: "failed" }), { retried: 1 });
  assertEquals(post.claim(), []);
  assertEquals(post.log(), ["sent"]);
  assertEquals(post.listed(), []);
});

Deno.test(".actions.due is null until an action is due, and changes with each claim", () => {
  const post = standalone();
  const due = (): unknown => post.ask(".actions.due", { name: "mail" });
  post.order({ name: "mailAll" });
  post.order({ count: 2, inMs: 1 });
  assertEquals(due(), null);
  post.wait(1);
  const first = due();
  post.claim();
  assertEquals(typeof due(), "number");
  assertNotEquals(due(), first);
  post.claim();
  assertEquals(due(), null);
  post.wait(10_000);
  assertEquals(typeof due(), "number");
});

Deno.test("a claim takes one action by default, and a batch has at most 64", () => {
  const post = standalone();
  post.order({ count: 70 });
  assertEquals(post.claim().length, 1);
  assertEquals(post.claim({ limit: 1000 }).length, 64);
  assertThrows(() => post.do(".actions.renew", { name: "mail", claims: Array(65).fill("a") }), Error, "at most 64");
});

Deno.test("an argument and a result can each take 10,000 bytes, with their names", () => {
  const post = standalone();
  const filling = (name: string): string => "x".repeat(10_000 - JSON.stringify([name, ""]).length);
  assertThrows(() => post.order({ text: `${filling("mail")}x` }), Error, "10000");
  const mail = post.begin({ text: filling("mail") });
  assertThrows(() => post.finish(mail, recording(`${filling("record")}x`)), Error, "10000");
  assert(post.finish(mail, recording(filling("record"))));
  assertEquals(post.log(), [filling("record")]);
});

longTest("a whole batch of the largest actions can be renewed and finished, even if they need escapes", () => {
  const post = standalone();
  const text = '"'.repeat(4990);
  const claims = Array.from({ length: 64 }, () => post.begin({ text }).claim);
  assertEquals(post.do(".actions.renew", { name: "mail", claims }), { lost: [] });
  const results = claims.map((claim) => ({ claim, error: "timeout" }));
  assertEquals(post.do(".actions.finish", { name: "mail", results }), { lost: [] });
});

Deno.test("a renewal can ask for a longer term within the limit, and a later one does not shorten it", () => {
  const post = standalone();
  const mail = post.begin();
  const renewFor = (lease_ms: unknown) => post.do(".actions.renew", { name: "mail", claims: [mail.claim], lease_ms });
  for (const wrong of [9999, 300_001, 20_000.5, "20000"]) assertThrows(() => renewFor(wrong), Error, "lease_ms");
  renewFor(60_000);
  post.renew(mail);
  post.wait(59_999);
  assertEquals(post.claim(), []);
  post.wait(1);
  assertEquals(post.claim()[0]!.attempt, 2);
});
