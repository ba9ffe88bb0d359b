import { paddedTime } from "../../src/machine/timers/timer_rows.ts";
import { COUNTDOWN_KEY } from "../../src/machine/run/commands/answer_rows.ts";
import { batchCommand } from "../../src/machine/run/call.ts";
import { TIMER_PREFIX } from "../../src/machine/machine_keys.ts";
import { DEFAULT_SIZES } from "../../src/node/sizes.ts";
import { IDEMPOTENCY_PREFIX, MAX_GROWN_ENTRY_BYTES } from "../../src/store/limits.ts";
import type { Step } from "../../src/store/steps.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest, repeatedTest } from "../permissions.ts";
import { MachineCluster, NAMES, START_MS } from "./machine_cluster.ts";
import { till, TTL_MS } from "./till.ts";

const add = (name: string, idempotencyKey: string) => ({ value: JSON.stringify(["add", name]), idempotencyKey });
const count = ({ nodes }: MachineCluster, prefix: string) => [...nodes[0]!.state.store.rows.withPrefix(prefix)].length;

Deno.test("followers leave the expiry of idempotent answers to the leader, unless it is down", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 1000 }));
  for (let n = 0; n < 15; n++) {
    cluster.submit(add("a", `k${n}`), 2);
    cluster.run(330);
    assertEquals(cluster.running, "C");
  }
  cluster.crash("C");
  assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, 10_000));
});

Deno.test("idempotent answers expire while a migration waits for the space that they use", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 10_000 }));
  cluster.write(add("long", "k"));
  cluster.write({ value: null, steps: [], quota: cluster.node("A").state.store.bytes });
  const grow = ({ notes }: { notes: Map<number, string> }) => void notes.set(1, "x".repeat(1000));
  cluster.Machine = till({ idempotencyTtlMs: 10_000, versions: { 2: { data: grow, calls: {} } } });
  cluster.restart(NAMES);
  assertEquals(count(cluster, "_machine/notes/"), 0);
  assert(cluster.runUntil(() => count(cluster, "_machine/notes/") === 1, 30_000));
});

Deno.test("expiring a backlog of idempotent answers does not starve timers", () => {
  const cluster = new MachineCluster(till());
  const time = paddedTime(START_MS);
  const keys = Array.from({ length: 1600 }, (_, n) => `${IDEMPOTENCY_PREFIX}${time}//${String(n).padEnd(90, "-")}`);
  const steps: Step[] = keys.map((key) => ({ op: "set", key, value: "1" }));
  steps.push({ op: "set", key: `${TIMER_PREFIX}${time}.1.0.0`, value: '["note",1]' });
  cluster.run(500);
  steps.push({ op: "set", key: COUNTDOWN_KEY, value: JSON.stringify({ [`${IDEMPOTENCY_PREFIX}${time}/`]: 0 }) });
  cluster.submit({ value: null, steps, restores: true });
  assert(cluster.runUntil(() => count(cluster, "_machine/notes/") === 1, 5000));
  assert(count(cluster, IDEMPOTENCY_PREFIX) > 1);
  assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, 10_000));
});

const tick = (idempotencyKey: string, argument = "1") => ({ value: `["tick",${argument}]`, idempotencyKey });
const restore = (cluster: MachineCluster, rows: readonly (readonly [key: string, value: string])[]) => {
  const steps: Step[] = rows.map(([key, value]) => ({ op: "set", key: IDEMPOTENCY_PREFIX + key, value }));
  assertEquals(cluster.write({ value: null, steps, restores: true }).outcome, "chosen");
};

for (const [before, after] of [[40_000, 3000], [20_000, 3_600_000]] as const) {
  Deno.test(`an answer stays for its own time after a deploy changes idempotencyTtlMs from ${before} to ${after}`, () => {
    const cluster = new MachineCluster(till({ idempotencyTtlMs: before }));
    const startMs = cluster.nowMs;
    const { text } = cluster.write(tick("k"));
    cluster.run(1500);
    cluster.Machine = till({ idempotencyTtlMs: after });
    cluster.restart(NAMES);
    cluster.run(startMs + before - 200 - cluster.nowMs);
    assertEquals(cluster.write(tick("k")).text, text);
    assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, before / 4 + 10_000));
  });
}

for (const jumpMs of [30 * 86_400_000, 15_000, -30 * 86_400_000]) {
  Deno.test(`answers stay for their time, and then expire, if all clocks jump by ${jumpMs} ms`, () => {
    const ttlMs = 20_000;
    let wallMs = START_MS;
    const cluster = new MachineCluster(till({ idempotencyTtlMs: ttlMs }), { wallMs: () => wallMs });
    const startMs = cluster.nowMs;
    const { text } = cluster.write(tick("before"));
    wallMs += jumpMs;
    cluster.run(3000);
    const later = cluster.write(tick("after"));
    while (cluster.nowMs < startMs + ttlMs - 1200) {
      cluster.run(1000);
      assertEquals([cluster.write(tick("before")).text, cluster.write(tick("after")).text], [text, later.text]);
    }
    assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, ttlMs));
  });
}

for (const layout of ["today", "0.9"]) {
  Deno.test(`an answer in the layout of ${layout} outlasts a jump after a deploy of a shorter lifetime`, () => {
    let wallMs = START_MS;
    const cluster = new MachineCluster(till({ idempotencyTtlMs: 30_000 }), { wallMs: () => wallMs });
    const untilMs = cluster.nowMs + 30_000;
    const call = tick("k", "9007199254740992");
    if (layout === "0.9") {
      const answer = JSON.stringify({ call: "1i05czn.gf5v8q", result: "1" });
      restore(cluster, [["a//k", answer], [`e/${paddedTime(START_MS + untilMs)}//k`, "256"]]);
    }
    const { text } = cluster.write(call);
    cluster.Machine = till({ idempotencyTtlMs: 1000 });
    cluster.restart(NAMES);
    wallMs += 7_200_000;
    cluster.write(tick("after"));
    cluster.run(untilMs - 500 - cluster.nowMs);
    assertEquals(cluster.write(call).text, text);
    assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, 15_000));
  });
}

Deno.test("an answer in the layout of 0.9 is honoured until its time, and leaves no row behind", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 10_000 }));
  cluster.write(add("a", "new"));
  const answer = JSON.stringify({ call: "1i05czn.gf5v8q", result: "1" });
  const expiry = `e/${paddedTime(START_MS + 30_000)}//k`;
  restore(cluster, [["a//k", answer], [expiry, "256"], ["bytes", "256"], ["bytes/", "256"]]);
  cluster.run(29_000 - cluster.nowMs);
  assertEquals(cluster.write(tick("k", "9007199254740992")).text, "1");
  assertEquals(cluster.write(tick("k", "9007199254740994")).code, "key_reused");
  cluster.run(5000);
  assertEquals(count(cluster, IDEMPOTENCY_PREFIX), 0);
  assertEquals(cluster.write(tick("k")).outcome, "chosen");
});

longTest("more long answers than a call may read expire together", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: TTL_MS / 4 }));
  const key = (n: number) => `${paddedTime(START_MS + TTL_MS / 4)}//${n}`;
  const answer = JSON.stringify({ result: "x".repeat(99_000) });
  for (let n = 0; n < 110; n += 10) restore(cluster, Array.from({ length: 10 }, (_, more) => [key(n + more), answer]));
  assertEquals(count(cluster, IDEMPOTENCY_PREFIX + key(0).slice(0, -1)), 110);
  assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, TTL_MS / 2));
});

longTest("expiry keeps up with clients that fill the largest entries with new idempotency keys", () => {
  const sizes = { ...DEFAULT_SIZES, entry: MAX_GROWN_ENTRY_BYTES };
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 1000, commands: { n() {} } }), { latencyMs: 40 }, {
    sizes,
  });
  let keys = 0;
  const send = () => {
    const batch = Array.from({ length: 40 }, () => ['["n"]', (keys++).toString(36)] as const);
    return cluster.submit({ value: batchCommand("b"), batch });
  };
  let calls = Array.from({ length: 60 }, send);
  const keysBySecond: number[] = [];
  for (let second = 0; second < 10; second++) {
    keysBySecond.push(keys);
    for (let step = 0; step < 200; step++) {
      cluster.run(5);
      calls = calls.map((call) => call.outcome === undefined ? call : send());
    }
  }
  assert(keys > 50_000, `only ${keys} keys were sent`);
  const stored = count(cluster, IDEMPOTENCY_PREFIX);
  const recent = keys - keysBySecond.at(-2)!;
  assert(stored > 0 && stored <= recent, `${stored} answers are stored, and ${recent} keys are recent`);
});

repeatedTest("with default settings, a token sustains 100 commands with a key per second beyond their lifetime", () => {
  const cluster = new MachineCluster(till({ commands: { n() {} } }));
  const openedAt = cluster.node("A").instanceNumber;
  const periodMs = 500;
  const rounds = 80 * 60_000 / periodMs;
  for (let round = 1; round <= rounds; round++) {
    const batch = Array.from({ length: 50 }, (_, n) => ['["n"]', `${n}-${round}`.padEnd(36, "-")] as const);
    const update = { value: batchCommand("b"), batch, session: [openedAt, "s", round] as const };
    const answers = cluster.request("A", {
      operation: "propose",
      requestId: `+${round}`,
      update,
      token: "shop",
      timeoutMs: 5000,
    });
    cluster.run(periodMs);
    assertEquals(Object(answers.at(-1)).text, JSON.stringify(batch.map(() => null)), `round ${round}`);
  }
  const minutes = count(cluster, IDEMPOTENCY_PREFIX) / (100 * 60);
  assert(minutes >= 60 && minutes <= 75, `the answers of ${minutes} minutes are stored`);
});

for (const ttlAfterMs of [40_000, 1000]) {
  Deno.test(`an answer outlasts a jump and a restart of all nodes with an idempotencyTtlMs of ${ttlAfterMs}`, () => {
    let wallMs = START_MS;
    const cluster = new MachineCluster(till({ idempotencyTtlMs: 40_000 }), { wallMs: () => wallMs });
    const untilMs = cluster.nowMs + 40_000;
    const { text } = cluster.write(tick("k"));
    cluster.run(2000);
    wallMs += 7_200_000;
    cluster.run(2000);
    // A node saves a decision with its next vote, so the second write makes it start from a time after the jump.
    for (const key of ["second", "third"]) cluster.write(tick(key));
    cluster.Machine = till({ idempotencyTtlMs: ttlAfterMs });
    cluster.restart(NAMES);
    cluster.run(untilMs - 500 - cluster.nowMs);
    assertEquals(cluster.write(tick("k")).text, text);
    assert(cluster.runUntil(() => count(cluster, IDEMPOTENCY_PREFIX) === 0, 30_000));
  });
}

Deno.test("an answer expires although no node ever runs for as long as its lifetime", () => {
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 20_000 }));
  const { text } = cluster.write(tick("k"));
  for (let restarts = 0; restarts < 12; restarts++) {
    cluster.restart(NAMES);
    cluster.write({ value: '["tick",1]' });
    cluster.run(6000);
  }
  assertEquals(count(cluster, IDEMPOTENCY_PREFIX), 0);
  assert(cluster.write(tick("k")).text !== text);
});

Deno.test("answers do not pile up in a program that runs for a moment each day", () => {
  let wallMs = START_MS;
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 3_600_000 }), { wallMs: () => wallMs });
  const answers = Array.from({ length: 45 }, (_, day) => {
    wallMs += 86_400_000;
    cluster.restart(NAMES);
    return cluster.write(tick(`k${day}`)).text;
  });
  assert(count(cluster, IDEMPOTENCY_PREFIX) < 36, `${count(cluster, IDEMPOTENCY_PREFIX)} rows are stored`);
  assertEquals(cluster.write(tick("k15")).text, answers[15]);
});

Deno.test("an answer that was stored while the cluster time ran slow outlasts the correction of the clocks", () => {
  let wallMs = START_MS;
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 400_000 }), { wallMs: () => wallMs });
  cluster.write(tick("first"));
  wallMs -= 3_600_000;
  const answers = Array.from({ length: 110 }, (_, n) => {
    cluster.run(2000);
    return { key: `k${n}`, untilMs: cluster.nowMs + 400_000, text: cluster.write(tick(`k${n}`)).text };
  });
  wallMs += 7_200_000;
  for (const { key, untilMs, text } of answers) {
    cluster.run(untilMs - 700 - cluster.nowMs);
    assertEquals(cluster.write(tick(key)).text, text, key);
  }
});
