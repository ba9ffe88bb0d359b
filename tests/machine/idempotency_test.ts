import { runNode } from "../../src/embed/run_node.ts";
import type { ProposedResult } from "../../src/protocol/requests.ts";
import { COUNTDOWN_KEY } from "../../src/machine/run/commands/answer_rows.ts";
import { IDEMPOTENCY_PREFIX } from "../../src/store/limits.ts";
import { KeptAnswers } from "../../src/machine/run/commands/kept_answers.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { repeatedTest, scaledTest, systemTest } from "../permissions.ts";
import { till, TTL_MS } from "./till.ts";
import { CallError } from "../../src/client/client.ts";

const add = (name: string, idempotencyKey = name) => ({ value: JSON.stringify(["add", name]), idempotencyKey });
const answerOf = ({ outcome, text, code, data }: ProposedResult) => JSON.stringify({ outcome, text, code, data });
const keptRows = ({ nodes }: MachineCluster) =>
  [...nodes[0]!.state.store.rows.withPrefix(IDEMPOTENCY_PREFIX)].filter(([key]) => key !== COUNTDOWN_KEY);

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const test = mode === "with a master" ? repeatedTest : Deno.test;

  test(`a repeat gets the first answer until it expires, also after a restart and a migration, ${mode}`, () => {
    const cluster = new MachineCluster(till(), { nodeClass });
    const names = ["a", "no", "long"];
    const calls = names.map((name) => [0, 0, 0, 1, 2].map((node) => cluster.submit(add(name), node)));
    assert(cluster.runUntil(() => calls.flat().every(({ outcome }) => outcome)));
    const first = calls.flatMap((copies) => [...new Set(copies.map(({ outcome }) => answerOf(outcome!)))]);
    assert(calls[1]![0]!.outcome!.data!.includes('"id"'));
    cluster.Machine = till({ idempotencyTtlMs: TTL_MS, versions: { 2: { calls: {} } } });
    cluster.restart(NAMES);
    cluster.run(TTL_MS - 15_000);
    assertEquals(names.map((name) => answerOf(cluster.write(add(name)))), first);
    assertEquals(cluster.write(add("b", "a")).code, "key_reused");
    assertEquals(cluster.everywhere("counts"), { a: 1, long: 1 });
    cluster.run(15_000 + TTL_MS / 4);
    assertEquals(keptRows(cluster), []);
    cluster.write(add("a"));
    assertEquals(cluster.everywhere("counts").a, 2);
  });
}

Deno.test("an idempotency key stores results and Refusals but not bugs, and refusals are batched", () => {
  const cluster = new MachineCluster(till());
  assertEquals(cluster.write(add("faulty")).code, "machine_failed");
  assertEquals(cluster.write({ value: '["missing"]', idempotencyKey: "k" }).outcome, "not_chosen");
  assertEquals(keptRows(cluster), []);
  const calls = [1, 2, 3, 4, 5].map((n) => cluster.submit(add(`no ${n}`)));
  cluster.run(1000);
  assert(new Set(calls.map(({ outcome }) => outcome!.instanceNumber)).size <= 2);
});

Deno.test("a repeat with an idempotency key may format its JSON differently, but not change values", () => {
  const cluster = new MachineCluster(till());
  const send = (argument: string) => cluster.write({ value: `["tick",${argument}]`, idempotencyKey: "k" });
  const first = send('{"a":[1,2],"b":{"c":"é","d":null}}');
  assertEquals(first.outcome, "chosen");
  assertEquals(answerOf(send('{ "b": {"d": null, "c": "\\u00e9"}, "a": [1.0, 2] }')), answerOf(first));
  for (const other of ['{"a":[2,1],"b":{"c":"é","d":null}}', "[".repeat(9000) + "]".repeat(9000), "{"]) {
    assertEquals(send(other).code, "key_reused");
  }
});

Deno.test("one token's answers take a row each and may fill the store, which refuses new keys until they expire", () => {
  const cluster = new MachineCluster(till());
  cluster.write({ value: null, steps: [], quota: 8000 });
  const { state, execution } = cluster.node("A");
  const tick = (n: number): ProposedResult => {
    const id = `${n}-${cluster.nowMs}`.replace(".", "").slice(0, 16);
    const update = {
      value: '["tick"]',
      idempotencyKey: `k${n}`,
      session: [cluster.node("A").instanceNumber, id, 1] as const,
    };
    const answers = cluster.request("A", { operation: "propose", requestId: id, update, token: "t", timeoutMs: 5000 });
    cluster.run(50);
    return answers.at(-1) as ProposedResult;
  };
  const outcomes = Array.from({ length: 130 }, (_, n) => tick(n));
  assertEquals(outcomes.at(-1)!.code, "values_full");
  assert(state.store.bytes > state.quota);
  assertEquals(keptRows(cluster).length, outcomes.filter(({ outcome }) => outcome === "chosen").length);
  assert(JSON.stringify(execution.health.status(null)).includes("lower idempotencyTtlMs"));
  assertEquals(answerOf(tick(0)), answerOf(outcomes[0]!));
  cluster.run(1.25 * TTL_MS + 2000);
  assertEquals(keptRows(cluster), []);
  assertEquals(tick(129).outcome, "chosen");
});

Deno.test("a full store refuses idempotent calls whose answer does not fit, but not those that free space", () => {
  const cluster = new MachineCluster(till());
  cluster.write(add("a"));
  for (let id = 0; id < 5; id++) cluster.command("note", id);
  cluster.write({ value: null, steps: [], quota: cluster.node("A").state.store.bytes });
  const calls = ["no", "no", "no", "b", "b"].map((name) => cluster.submit(add(name)));
  cluster.run(1000);
  for (const { outcome } of calls) assertEquals(outcome!.code, "values_full");
  assertEquals(cluster.write(add("a", "adds no item")).outcome, "chosen");
  assertEquals(cluster.write({ value: '["forget",0]', idempotencyKey: "k" }).outcome, "chosen");
  assertEquals(cluster.write(add("b")).outcome, "chosen");
});

Deno.test("an idempotencyTtlMs below a second is refused", () => {
  assertThrows(() => new (till({ idempotencyTtlMs: 60 }))(), Error, "from 1000");
});

/** Repeats calls in different sessions while messages are lost, and nodes are cut off or restart. */
function storm(seed: number): void {
  const nodeClass = Object.values(MODES)[seed % 2]!;
  const cluster = new MachineCluster(till({ idempotencyTtlMs: 3_600_000 }), { nodeClass, seed });
  const below = (limit: number) => Math.floor(cluster.random() * limit);
  const calls = new Map<string, { outcome?: ProposedResult }[]>();
  cluster.isLost = () => cluster.random() < 0.1;
  for (let round = 1; round <= 6; round++) {
    const node = below(3);
    for (let count = 0; count < 10; count++) {
      const name = `${below(3) === 0 ? "no" : "yes"} ${round + below(3)}`;
      calls.set(name, [...calls.get(name) ?? [], cluster.submit(add(name), node + below(2))]);
    }
    cluster.run(below(12));
    if (below(2) === 0) cluster.restart([NAMES[below(3)]!]);
    else cluster.isolate(NAMES[below(3)]!);
    cluster.run(below(500));
    cluster.heal();
  }
  cluster.isLost = () => false;
  assert(cluster.runUntil(() => [...calls.values()].flat().every(({ outcome }) => outcome)));
  const counts = cluster.everywhere("counts");
  for (const [name, copies] of calls) {
    const answers = new Set(copies.map(({ outcome }) => answerOf(outcome!)));
    assertEquals(answers.size, 1, `seed ${seed}: ${name} has several answers: ${[...answers]}`);
    assertEquals(counts[name], name.startsWith("no") ? undefined : 1, `seed ${seed}: ${name}`);
  }
}

scaledTest("under faults, each idempotency key gets one answer and takes effect once (C15)", (scale) => {
  for (let seed = 0; seed < scale(2, 50); seed++) storm(seed);
});

Deno.test("the idempotency storm detects a proposer that misses a repeated key within one entry", () => {
  const { screen } = KeptAnswers.prototype;
  const admittedBy = new Map<string | undefined, KeptAnswers>();
  KeptAnswers.prototype.screen = function (update) {
    const output = admittedBy.get(update.idempotencyKey) === this ? null : screen.call(this, update);
    if (output === null) admittedBy.set(update.idempotencyKey, this);
    return output;
  };
  try {
    assertThrows(() => [0, 1].forEach(storm), Error, "several answers");
  } finally {
    KeptAnswers.prototype.screen = screen;
  }
});

systemTest("do and ask take the options of a call, and refuse unknown ones", async () => {
  const Till = till();
  await using node = await runNode({ machine: Till, temporary: true });
  const connection = node.client.connect(Till);
  for (const idempotencyKey of ["k", "k", null, null]) {
    await connection.do("add", "a", { idempotencyKey, timeoutMs: 15_000 });
  }
  for (const [options, text] of [[{ idempotency_key: "k" }, 'no option "idempotency_key"'], [2, "one argument"]]) {
    for (
      const call of [
        () => connection.do("add", "a", options as never),
        () => connection.ask("counts", undefined, options as never),
      ]
    ) {
      const { kind, reason } = (await assertRejects(call, CallError)).cause!;
      assertEquals([kind, reason.includes(text as string)], ["argument", true]);
    }
  }
  assertEquals(await connection.ask("counts", undefined, { timeoutMs: 15_000 }), { a: 3 });
});

Deno.test("an idempotencyKey passed as the argument of a command that takes none is refused", () => {
  const commands = { bump() {}, find: (_: unknown, argument: unknown) => argument };
  const call = (name: string) => ({ value: JSON.stringify([name, { idempotencyKey: "k", timeoutMs: 1 }]) });
  const cluster = new MachineCluster(till({ commands, idempotencyTtlMs: TTL_MS }));
  assertEquals(cluster.write(call("bump")).code, "argument");
  assertEquals(cluster.write({ ...call("bump"), idempotencyKey: "k" }).outcome, "chosen");
  assertEquals(cluster.write(call("find")).outcome, "chosen");
});

Deno.test("an idempotency key distinguishes large integers that parse to the same number, in any notation", () => {
  const cluster = new MachineCluster(till());
  const send = (argument: string) => cluster.write({ value: `["tick",${argument}]`, idempotencyKey: "k" });
  const first = send('{"a":9007199254740992,"b":-1e21}');
  assertEquals(first.outcome, "chosen");
  assertEquals(answerOf(send('{"b": -1000000000000000000000.0, "a": 0.09007199254740992E+17}')), answerOf(first));
  assertEquals(send('{"a":9007199254740993,"b":-1e21}').code, "key_reused");
  assertEquals(send('{"a":9007199254740992,"b":-1000000000000000000001}').code, "key_reused");
});
