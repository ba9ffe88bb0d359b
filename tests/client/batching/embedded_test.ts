// Batches and tokens at a real embedded node. A command or remote query that names a node always goes alone.
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { AsyncLocalStorage } from "node:async_hooks";
import { Bank, directBatches, ODD, requestSizes, slowAndLong, tokenOf } from "./bank.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { type EmbeddedNode, runNode } from "../../../src/embed/run_node.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { type Settled, settled } from "../outcomes.ts";
import { systemTest } from "../../permissions.ts";

const ALONE = { node: "A" };
const times = <T>(length: number, call: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

/** Leaves out what depends on the instance. */
async function essenceOf(call: Promise<unknown>) {
  const { instanceNumber, ...rest } = Object(await settled(call));
  return { ...rest, hasInstance: typeof instanceNumber === "number" };
}

async function countsOf(node: EmbeddedNode): Promise<string[]> {
  const lines = (await (await node.metrics()).text()).split("\n");
  return lines.filter((line) => /^paxos_(commands|queries)_total/.test(line) && !line.endsWith(" 0"));
}

for (const seed of [1, 2, 3]) {
  systemTest(`batched commands have the same outcomes and effects as single ones, seed ${seed} (C20)`, async () => {
    const random = new Random(seed);
    const account = () => "abcdefghijkl"[random.below(12)]!;
    const calls = Array.from({ length: 150 }, (): [string, unknown, object] => {
      const options = random.chance(0.4) ? { idempotencyKey: `key ${random.below(30)}` } : {};
      if (random.chance(0.8)) return ["add", [account(), random.below(5) - 2], options];
      const [name, argument] = [["close", account()], ["mistake"], ["report", 10], ["report", 2000], [
        "unknown",
      ]][random.below(5)]!;
      return [name as string, argument, options];
    });
    await using together = await runNode({ machine: Bank, temporary: true });
    await using alone = await runNode({ machine: Bank, temporary: true });
    const sizes = requestSizes(together.client);
    const call = (node: EmbeddedNode, [name, argument, options]: typeof calls[0], more = {}) =>
      essenceOf(Object(node.client.connect(Bank)).do(name, argument, { ...options, ...more }));
    const expected: unknown[] = [];
    for (const one of calls) expected.push(await call(alone, one, ALONE));
    const found: unknown[] = [];
    const bank = Object(together.client.connect(Bank));
    for (let at = 0; at < calls.length; at += 15) {
      found.push(...await Promise.all(calls.slice(at, at + 15).map((one) => essenceOf(bank.do(...one)))));
    }
    assertEquals(found, expected);
    const all = (node: EmbeddedNode) => node.client.connect(Bank).ask("all");
    assertEquals(await all(together), await all(alone));
    assertEquals(await countsOf(together), await countsOf(alone));
    assert((await countsOf(alone)).length > 3 && sizes.some((size) => size > 2), `${sizes}`);
  });
}

systemTest("a query has the same outcome alone, in a batch and with atLeast, whatever it returns", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  using remote = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  const token = await tokenOf(node.client);
  const calls = [
    ...Object.keys(ODD).flatMap((name) => [["odd", [name, false]], ["odd", [name, true]]]),
    ...[["balance", "a"], ["balance", "secret"], ["mistake"], ["unknown"], ["balance", "x".repeat(5000)]],
  ];
  const sizes = requestSizes(remote);
  for (const client of [node.client, remote]) {
    const bank = Object(client.connect(Bank));
    await times(3, (at) => bank.ask("rows", at));
    for (const [name, argument] of calls) {
      const expected = await essenceOf(Object(remote.connect(Bank)).ask(name, argument, ALONE));
      const [, batched] = await Promise.all([
        bank.ask("balance", "b"),
        essenceOf(bank.ask(name, argument)),
        bank.ask("all"),
      ]);
      assertEquals(batched, expected, `${name} ${argument}`);
      assertEquals(await essenceOf(bank.ask(name, argument)), expected, `${name} ${argument}`);
      assertEquals(await essenceOf(bank.ask(name, argument, { atLeast: token })), expected, `${name} ${argument}`);
    }
  }
  assert(sizes.some((size) => size > 1), `${sizes}`);
});

systemTest("mutating the answer of a batched query does not affect another caller's answer", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  using remote = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  for (const client of [node.client, remote]) {
    const bank = client.connect(Bank);
    const expected = structuredClone(await bank.ask("rows", 0));
    // These are more than one batch holds, and batches that wait together share their runs.
    await times(150, async () => {
      const rows = await bank.ask("rows", 0);
      assertEquals(rows, expected);
      Object(rows)[0].tags.push("changed");
    });
    assertEquals(await bank.ask("rows", 0), expected);
  }
});

const UNUSUAL_COMMANDS: Record<string, (at: number) => object> = {
  "they fill the time slice": () => ({ ms: 2 }),
  "one is slow": (at) => ({ ms: at === 5 ? 70 : 0 }),
  "one has a long result": (at) => ({ length: at === 5 ? 1000 : 0 }),
  "a large one follows a long result": (at) => ({
    length: at === 5 ? 1000 : 0,
    padding: "x".repeat(at === 100 ? 999 : 0),
  }),
};
for (const [condition, argumentOf] of Object.entries(UNUSUAL_COMMANDS)) {
  systemTest(`commands issued in one event loop turn run in order, although ${condition}`, async () => {
    await using node = await runNode({ machine: Bank, temporary: true });
    const bank = node.client.connect(Bank);
    // With few sessions, the commands that are sent again must open more.
    for (let round = 0; round < 4; round++) await times(3, () => bank.do("next", { ms: 0, length: 0 }));
    const sizes = requestSizes(node.client);
    const positions = await times(150, (at) => bank.do("next", { ms: 0, length: 0, ...argumentOf(at) }));
    assertEquals(positions.map(Number), positions.map((_, at) => 13 + at));
    assert(sizes.some((size) => size > 5), `${sizes}`);
  });
}

for (const master of [false, true]) {
  systemTest(`an embedded node answers its own client's queries without a request (master: ${master})`, async () => {
    await using node = await runNode({ temporary: true, machine: Bank, master });
    const bank = node.client.connect(Bank);
    const atLeast = await tokenOf(node.client);
    const sizes = requestSizes(node.client);
    const batches = directBatches(node.client);
    assertEquals(await bank.ask("balance", "a"), 1);
    assertEquals(await times(3, () => bank.ask("balance", "a")), [1, 1, 1]);
    assertEquals(await bank.ask("balance", "a", { atLeast }), 1);
    assertEquals([batches, sizes], [["linearizable 1", "linearizable 3", "local 1"], []]);
  });
}

systemTest("an embedded query has the time limit, also with a token", async () => {
  await using node = await runNode({ temporary: true, machine: Bank, log() {} });
  const bank = node.client.connect(Bank);
  const atLeast = await tokenOf(node.client);
  assertEquals((await settled(bank.ask("balance", "endless"))).code, "overlong");
  assertEquals((await settled(bank.ask("wait", 1e9, { atLeast }))).code, "overlong");
});

systemTest("a loop of queries does not block an embedded master", async () => {
  await using node = await runNode({ temporary: true, machine: Bank, master: true });
  const bank = node.client.connect(Bank);
  await bank.do("add", ["a", 1]);
  const writing = bank.do("add", ["a", 1]);
  for (let reads = 0; await bank.ask("balance", "a") === 1; reads++) assert(reads < 1e7);
  assertEquals(await writing, 2);
});

systemTest("each command of a batch has its own ID and random numbers", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  const bank = node.client.connect(Bank);
  const sizes = requestSizes(node.client);
  await times(4, () => bank.do("ids", null));
  const parts = (await times(100, () => bank.do("ids", null))).flatMap((text) => text.split(" "));
  assertEquals(new Set(parts).size, 200);
  assert(sizes.some((size) => size > 10), `${sizes}`);
});

systemTest("an endless query among 63 good ones fails alone, and so does an endless command", async () => {
  await using node = await runNode({ temporary: true, machine: Bank, log() {} });
  const bank = node.client.connect(Bank);
  const sizes = requestSizes(node.client);
  const batches = directBatches(node.client);
  const failedOf = (outcomes: Settled[]) => outcomes.flatMap((one, at) => "reason" in one ? [[at, one.code]] : []);
  assertEquals(failedOf(await times(64, (at) => settled(bank.ask("balance", at === 20 ? "endless" : `${at}`)))), [[
    20,
    "overlong",
  ]]);
  assertEquals(batches, ["linearizable 64"]);
  await times(4, () => bank.do("loop", false));
  assertEquals(failedOf(await times(64, (at) => settled(bank.do("loop", at === 20)))), [[20, "overlong"]]);
  assert(sizes.some((size) => size > 20));
  assertEquals(await bank.ask("balance", "loops"), 67);
  assertEquals((await countsOf(node)).filter((line) => line.includes('"bug"')).map((line) => line.at(-1)), ["1", "1"]);
});

systemTest("stop finishes the calls that wait for the end of their turn, and refuses later ones", async () => {
  const node = await runNode({ machine: Bank, temporary: true });
  const bank = node.client.connect(Bank);
  const token = await tokenOf(node.client);
  await times(4, () => bank.do("report", 1));
  const early = [times(100, (at) => bank.do("report", at % 7 === 6 ? 1000 : 1)), times(100, () => bank.ask("all"))];
  const stopped = node.stop();
  const late = [bank.do("report", 1), bank.ask("all"), bank.ask("all", undefined, { atLeast: token })];
  const [, failures] = await Promise.all([Promise.all(early), Promise.all(late.map(settled))]);
  assertEquals(failures.map(({ outcome }) => outcome), ["not_chosen", "refused", "refused"]);
  await stopped;
});

systemTest(
  "an embedded node answers a query with atLeast directly, sees the command, and counts it (C21)",
  async () => {
    await using node = await runNode({ machine: Bank, temporary: true });
    const bank = node.client.connect(Bank);
    assertEquals(bank.token, undefined);
    await times(10, () => bank.do("add", ["a", 1]));
    const sizes = requestSizes(node.client);
    for (let at = 0; at < 5; at++) assertEquals(await bank.ask("balance", "a", { atLeast: bank.token }), 10);
    assertEquals(sizes, []);
    assert((await countsOf(node)).some((line) => line.includes("balance") && line.endsWith(" 5")));
  },
);

systemTest("a query with atLeast that throws a Refusal runs once, without a request", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  const bank = node.client.connect(Bank);
  const atLeast = await tokenOf(node.client);
  const sizes = requestSizes(node.client);
  const { kind, data } = await settled(bank.ask("balance", "secret", { atLeast }));
  assertEquals([kind, data, sizes], ["refusal", { name: "secret" }, []]);
  assert((await countsOf(node)).some((line) => line.includes('"refusal"') && line.endsWith(" 1")));
});

systemTest("queued queries share runs, time out, and finish after a stop", async () => {
  const node = await runNode({ temporary: true, machine: Bank, master: true });
  const bank = node.client.connect(Bank);
  await bank.do("add", ["a", 1]);
  await times(64, () => bank.ask("wait", 5));
  const runs = (await countsOf(node)).find((line) => line.includes('"wait"'))!.split(" ").at(-1);
  assert(Number(runs) < 5, runs);
  slowAndLong.runs = 0;
  await times(20, () => bank.ask("odd", ["slowAndLong", false]));
  assertEquals(slowAndLong.runs, 1);
  const late = await times(30, (at) => settled(bank.ask("wait", 20 + at / 100, { timeoutMs: 100 })));
  assert(late.some(({ outcome }) => outcome === "unknown"));
  const [early] = await Promise.all([times(600, () => bank.ask("all")), node.stop()]);
  assertEquals(early, Array(600).fill([["a", 1]]));
});

systemTest("a loop of queries with an atLeast token does not block the node", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  const bank = node.client.connect(Bank);
  await bank.do("add", ["a", 1]);
  const atLeast = bank.token;
  const writing = bank.do("add", ["a", 1]);
  for (let reads = 0; await bank.ask("balance", "a", { atLeast }) === 1; reads++) assert(reads < 1e7);
  assertEquals(await writing, 2);
});

systemTest("a query with an atLeast token does not see its caller's AsyncLocalStorage", async () => {
  const storage = new AsyncLocalStorage<string>();
  const Spy = machine({
    name: "spy",
    collections: { items: collection<string, number>() },
    commands: { touch() {} },
    queries: { store: () => storage.getStore() ?? "none" },
  });
  await using node = await runNode({ machine: Spy, temporary: true });
  const spy = node.client.connect(Spy);
  await spy.do("touch");
  const sizes = requestSizes(node.client);
  const answer = await storage.run("user", () => spy.ask("store", undefined, { atLeast: spy.token }));
  assertEquals([answer, sizes], ["none", []]);
});

systemTest("an atLeast token is refused if it is malformed, from another cluster, or from the future", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  await using other = await runNode({ machine: Bank, temporary: true });
  const own = await tokenOf(node.client);
  const wrong = [[await tokenOf(other.client), "not from this cluster"], [`${own}000`, "not from this cluster"]];
  for (
    const [atLeast, text] of [...wrong, ...["", "7", "a.b", `${own} `, 7, {}].map((token) => [token, "is invalid"])]
  ) {
    using fresh = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
    for (const client of [node.client, fresh]) {
      const { outcome, kind, reason } = await settled(
        client.connect(Bank).ask("all", undefined, { atLeast: atLeast as string }),
      );
      assertEquals([outcome, kind], ["refused", "argument"]);
      assertStringIncludes(reason!, text as string);
    }
  }
  const batches = directBatches(node.client);
  await node.client.connect(Bank).ask("all", undefined, { atLeast: null });
  assertEquals(batches, ["linearizable 1"]);
});

systemTest("the commands for a node in the same process share batches that are longer than a datagram", async () => {
  await using node = await runNode({ machine: Bank, temporary: true });
  const bank = node.client.connect(Bank);
  const add = (at: number) => bank.do("add", ["a", 1], { idempotencyKey: `${at}`.padEnd(50, "-") });
  await times(3, (at) => add(100 + at));
  const sizes = requestSizes(node.client);
  await times(40, add);
  assertEquals(sizes, [40]);
});
