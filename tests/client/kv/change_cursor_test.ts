import { ChangeCursor } from "../../../src/client/kv/change_cursor.ts";
import type { ChangesOptions, ChangesOutcome } from "../../../src/client/kv/changes.ts";
import type { KeyChange } from "../../../src/store/rows/changes.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assertEquals } from "../../assert.ts";
import { Scheduler } from "../../support/scheduler.ts";

const BUSY = { outcome: "refused", cause: "busy", reason: "busy" } as const;
const REFUSED = { outcome: "refused", cause: "refused", reason: "no" } as const;
const SILENCE = { outcome: "unknown", reason: "silence" } as const;
const GAP = { outcome: "gap", oldest: 0 } as const;
const TOO_BUSY = { kind: "stalled", failure: { outcome: "unknown", reason: "the nodes are too busy" } } as const;

/** An answer with a write in each of these instances. Without any, it makes no progress. */
function writes(...instances: number[]): Extract<ChangesOutcome, { outcome: "value" }> {
  const changes = instances.map((instance): KeyChange => [`k${instance}`, "", instance]);
  return { outcome: "value", changes, through: revisionAt(instances.at(-1) ?? 0) };
}

/** A cursor at instance 0. Its source repeats the last answer. */
function setUp(...answers: ChangesOutcome[]) {
  const time = new Scheduler(1);
  const startMs = performance.now();
  const requests: ChangesOptions[] = [];
  const applied: string[] = [];
  const source = {
    clusterId: undefined as string | undefined,
    changes: (request: ChangesOptions) => Promise.resolve(answers[requests.push(request) - 1] ?? answers.at(-1)!),
  };
  const cursor = new ChangeCursor(source, { key: "k", prefix: true }, revisionAt(0));
  return {
    ...{ cursor, source, requests, applied },
    next: (waitMs?: number) => time.run(cursor.next({}, waitMs)),
    advanceTo: (instance: number, options: Parameters<ChangeCursor["advanceTo"]>[1] = {}) =>
      time.run(cursor.advanceTo(revisionAt(instance), options, ([key]) => applied.push(key))),
    elapsedMs: () => Math.round(performance.now() - startMs),
    [Symbol.dispose]: () => time[Symbol.dispose](),
  };
}

Deno.test("a change cursor stops at the requested revision, and later refetches the changes beyond it", async () => {
  using c = setUp(writes(1), writes(2, 3), writes(3));
  assertEquals([await c.advanceTo(2), c.applied], [null, ["k1", "k2"]]);
  assertEquals([await c.advanceTo(2), await c.advanceTo(3), c.applied], [null, null, ["k1", "k2", "k3"]]);
  assertEquals(c.requests, [0, 1, 2].map((at) => ({ key: "k", prefix: true, after: revisionAt(at) })));
});

Deno.test("a change cursor reports a gap, refusal or timeout at once, and can continue on another node", async () => {
  const stops = [{ kind: "gap", oldest: 0 }, { kind: "refused", reason: "no" }, {
    kind: "stalled",
    failure: SILENCE,
  }] as const;
  for (const [index, answer] of [GAP, REFUSED, SILENCE].entries()) {
    using c = setUp(writes(1), answer, writes(2));
    assertEquals(await c.advanceTo(2, { node: "A", retryMs: 1000 }), stops[index]);
    assertEquals([await c.advanceTo(2, { node: "B" }), c.applied, c.elapsedMs()], [null, ["k1", "k2"], 0]);
    assertEquals(c.requests[2], { key: "k", prefix: true, node: "B", after: revisionAt(1) });
  }
});

Deno.test("a cursor asks busy nodes again for as long as its caller allows", async () => {
  for (const retryMs of [0, 100]) {
    for (const [answer, stop] of [[BUSY, { kind: "stalled", failure: BUSY }], [writes(), TOO_BUSY]] as const) {
      using c = setUp(answer);
      assertEquals([await c.advanceTo(1, { retryMs }), c.elapsedMs()], [stop, retryMs]);
    }
  }
});

Deno.test("progress resets a change cursor's retry timeout, but not its overall deadline", async () => {
  for (const [leftMs, stop] of [[Infinity, null], [60, TOO_BUSY]] as const) {
    using c = setUp(BUSY, BUSY, writes(1), BUSY, BUSY, writes(2));
    assertEquals(await c.advanceTo(2, { retryMs: 40, untilMs: performance.now() + leftMs }), stop);
  }
});

Deno.test("a change cursor reports a replaced cluster, and delivers none of its changes", async () => {
  using c = setUp(writes(1), writes(2));
  c.source.clusterId = "first";
  assertEquals(await c.advanceTo(1), null);
  const asking = c.advanceTo(2);
  c.source.clusterId = "second";
  assertEquals([await asking, await c.advanceTo(1), await c.next()], Array(3).fill({ kind: "replaced" }));
  assertEquals([c.applied, c.cursor.position, c.requests.length], [["k1"], revisionAt(1), 2]);
});

Deno.test("a waiting cursor reports a gap or refusal only after asking again without waiting", async () => {
  for (const answer of [GAP, REFUSED]) {
    using c = setUp(answer, { ...writes(1), more: true }, answer);
    assertEquals([await c.next(5000), c.cursor.hasMore], [{ kind: "changes", changes: writes(1).changes }, true]);
    assertEquals((await c.next(5000)).kind, answer.outcome);
    assertEquals(c.requests.map(({ waits }) => waits), [true, undefined, true, undefined]);
  }
});

Deno.test("a change cursor pauses after an immediate empty or busy answer, but not after a timeout", async () => {
  const cases = [[BUSY, 5000, 1000], [BUSY, 0, 100], [writes(), 5000, 100], [SILENCE, 5000, 0]] as const;
  for (const [answer, waitMs, pauseMs] of cases) {
    using c = setUp(answer);
    assertEquals([await c.next(waitMs), c.elapsedMs()], [{ kind: "changes", changes: [] }, pauseMs]);
  }
});
