// A client's commands, and its writes to one key, take effect in the order of their calls (C22 in safety.md).
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { CallOrder } from "../../../src/client/routing/call_order.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { runNode } from "../../../src/embed/run_node.ts";
import type { ClientResult } from "../../../src/protocol/requests.ts";
import { Violation } from "../../operator/site.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "../../server/http/access.ts";
import { HttpCluster } from "../../server/http/service.ts";
import { Bank } from "../batching/bank.ts";
import { settled } from "../outcomes.ts";
import { CHOSEN, VirtualNetwork, withSessions } from "../virtual.ts";
import { Journal, runOrderStorm } from "./order_storm.ts";
import { until } from "../../support/until.ts";

const range = (length: number) => Array.from({ length }, (_, at) => at);
/** Seed 46 echoes a datagram that is too large to send. */
const SEEDS = [...range(6), 46];

systemTest("calls take effect in order despite lost datagrams, crashes and timeouts (C22)", async () => {
  const totals = { chosen: 0, not_chosen: 0, unknown: 0 };
  for (const seed of SEEDS) {
    const counts = await runOrderStorm({ seed });
    for (const outcome of ["chosen", "not_chosen", "unknown"] as const) totals[outcome] += counts[outcome] ?? 0;
  }
  assert(totals.chosen > totals.not_chosen + totals.unknown && totals.unknown > 0, JSON.stringify(totals));
});

const PLANTED: Record<string, (client: PaxosClient) => void> = {
  "names no predecessors"(client) {
    const router = routerOf(client);
    const ask = router.ask.bind(router);
    router.ask = (nodes, question, ...rest) => {
      if (question.operation !== "propose") return ask(nodes, question, ...rest);
      const { after: _, ...alone } = question;
      return ask(nodes, alone, ...rest);
    };
  },
  "leaves the session of an unknown outcome open"(client) {
    const { abandoned } = routerOf(client).sessions;
    abandoned.add = () => abandoned;
  },
};
for (const [bug, plant] of Object.entries(PLANTED)) {
  systemTest(`the storm catches a client that ${bug}`, async () => {
    const storms = async () => {
      for (const seed of range(40)) await runOrderStorm({ seed, plant });
    };
    await assertRejects(storms, Violation, "order: ");
  });
}

for (const place of ["embedded", "remote"]) {
  systemTest(`a small write does not overtake a large one (${place})`, async () => {
    await using node = await runNode({ machine: Journal, temporary: true });
    using remote = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
    const client = place === "remote" ? remote : node.client;
    const journal = client.connect(Journal);
    const paddingOf = (n: number) => " ".repeat(n % 2 === 0 ? 120_000 : 0);
    await Promise.all(
      range(6).flatMap((n) => [
        journal.do("add", { line: "a", n, padding: paddingOf(n) }),
        client.kv.put("key", `${n}${paddingOf(n)}`),
      ]),
    );
    assertEquals([await journal.ask("line", "a"), Object(await client.get({ key: "key" })).value], [range(6), "5"]);
  });
}

systemTest("the deletion of a prefix keeps its place among the writes under it", async () => {
  await using node = await runNode({ temporary: true });
  using client = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
  const large = "x".repeat(120_000);
  const [, , deletion] = await Promise.all([
    client.kv.put("p/a", large),
    client.kv.put("p/b", large),
    client.kv.delete("p/", { prefix: true }),
    client.kv.put("p/c", ""),
  ]);
  const { entries } = Object(await client.kv.list("p/"));
  assertEquals([Object(deletion).deletedCount, entries.map(({ key }: { key: string }) => key)], [2, ["p/c"]]);
});

Deno.test("a burst of deletions of prefixes takes linear work, and keeps each behind the write under it", () => {
  const order = new CallOrder();
  let comparisons = 0;
  const { startsWith } = String.prototype;
  String.prototype.startsWith = function (text) {
    comparisons++;
    return startsWith.call(this, text);
  };
  const takeBoth = (n: number) => [order.take([`${n}/key`])!, order.take([], [`${n}/`])!] as const;
  let pairs;
  try {
    pairs = range(3000).map(takeBoth);
  } finally {
    String.prototype.startsWith = startsWith;
  }
  assert(comparisons < 3000 * 1000, `${comparisons} comparisons`);
  const again = order.take(["7/key"])!;
  for (const [n, [write, deletion]] of pairs.entries()) {
    assertEquals([write.ahead, deletion.ahead], ["first", "idle"]);
    if (n <= 7) assertEquals(again.ahead, "idle");
    write.end();
    deletion.end();
  }
  assertEquals(again.ahead, "first");
});

systemTest("writes to one key share instances, and a long queue of them does not hold up other keys", async () => {
  await using node = await runNode({ temporary: true });
  const { kv } = node.client;
  const hot = Promise.all(range(2000).map((n) => kv.put("hot", `${n}`, { timeoutMs: 60_000 })));
  const other = Object(await kv.put("other", "")).revision;
  const written = (await hot).map((outcome) => Object(outcome));
  const revisions = written.map(({ revision }) => revision);
  assertEquals(revisions, revisions.toSorted((a, b) => a - b));
  assert(other < revisions[200], "the other key has waited");
  assert(new Set(written.map(({ instanceNumber }) => instanceNumber)).size < 400, "the writes went one by one");
});

systemTest("writes to one key that a full store refuses share instances too", async () => {
  await using node = await runNode({ temporary: true });
  const { client, client: { kv } } = node;
  await client.setQuota(20_000);
  for (const length of [4000, 500]) {
    for (let n = 0; (await kv.put(`${length}/${n}`, "x".repeat(length))).outcome === "chosen";) n++;
  }
  const outcomes = await Promise.all(range(100).map(() => kv.put("hot", "x".repeat(600), { timeoutMs: 60_000 })));
  const refusals = outcomes.map((outcome) => Object(outcome));
  assertEquals(new Set(refusals.map(({ cause }) => cause)), new Set(["no_room"]));
  assert(new Set(refusals.map(({ instanceNumber }) => instanceNumber)).size < 50, "the writes went one by one");
});

systemTest("a write does not pass an earlier one by following one that the proposer has rejected", async () => {
  await using node = await runNode({ machine: Journal, temporary: true });
  const { exchange } = routerOf(node.client);
  const { instanceNumber } = Object(await node.client.kv.put("key", ""));
  const tagOf = (id: string) => [instanceNumber, id, 1] as const;
  const propose = async (key: string, id: string, earlierId: string) => {
    const update = { value: null, steps: [{ op: "set", key, value: id }], session: tagOf(id) } as const;
    const request = { operation: "propose", update, after: { session: tagOf(earlierId) }, timeoutMs: 30_000 } as const;
    return Object(await exchange.ask("A", request, 30_000)).outcome;
  };
  await propose("_machine/lines/a", "rejected", "lost");
  assertEquals(await propose("key", "last", "rejected"), "not_chosen");
});

systemTest("a client names predecessors only to nodes that accept them, and notices their upgrade", async () => {
  let isUpgraded = false;
  let sessions = 0;
  const written: number[] = [];
  using network = new VirtualNetwork({
    A(request) {
      const session = [3, `s${sessions++}`] as const;
      if (request.operation === "open") return { result: "opened", session, ...(isUpgraded && { takesAfter: true }) };
      // As in release 0.9, an unknown field makes the whole datagram invalid.
      if (request.operation !== "propose" || ("after" in request && !isUpgraded)) return null;
      written.push(Number(request.update.value));
      return CHOSEN;
    },
  });
  network.answerMs = 10;
  await network.run((async () => {
    using client = await network.client();
    const burstMs = async (): Promise<number> => {
      const startMs = network.nowMs;
      await Promise.all(range(50).map((n) => client.propose(`${n}`, { key: "key" })));
      assertEquals(written.splice(0), range(50));
      return network.nowMs - startMs;
    };
    assert(await burstMs() >= 500, "a write has not waited for the answer to the one before");
    isUpgraded = true;
    await network.sleep(1000);
    assert(await burstMs() < 100, "the writes still go one by one");
  })());
});

systemTest("over HTTP, commands keep their order around a forbidden one and one that has timed out", async () => {
  const tokens = new TestTokens({ teller: { write: ["_machine/commands/next/"] } });
  await using http = await HttpCluster.start({ size: 2, createMachine: () => new Bank(), tokens });
  using client = await PaxosClient.open({ urls: [http.url("")], token: "teller" });
  const bank = client.connect(Bank, { timeoutMs: 30_000 });
  const next = () => bank.do("next", { ms: 0, length: 0 }).then(Number);
  const [before, denied, after] = await Promise.all([
    Promise.all(range(20).map(next)),
    settled(bank.do("close", "a")),
    Promise.all(range(40).map(next)),
  ]);
  assertEquals([[...before, ...after], "denied" in denied], [range(60).map((n) => n + 1), true]);
  // The command blocks this process too, so its answer can arrive before the overdue timer fires.
  await until("a command times out", () => settled(bank.do("next", { ms: 100, length: 0 }, { timeoutMs: 50 })), {
    holds: ({ outcome }) => outcome === "unknown",
  });
  assert(await next() > 60);
  assertEquals([routerOf(client).sessions.abandoned.size, routerOf(client).order.takesAfter], [0, true]);
});

/**
 * Calls commands about 300 ms or `gapMs` apart, at a node that refuses some as `unavailable` for a second. Returns
 * their positions, in the order in which they have run.
 */
async function runAcrossDeploy(
  names: readonly string[],
  isRefused: (text: string) => boolean,
  stopsAll: boolean,
  gapMs?: number,
) {
  const ran: number[] = [];
  const refusal = {
    ...CHOSEN,
    outcome: "not_chosen",
    text: "wait",
    cause: "busy",
    code: "unavailable",
  } as ClientResult;
  using network: VirtualNetwork = new VirtualNetwork({
    A: withSessions((request) => {
      if (request.operation !== "propose") return null;
      const text = request.update.value!;
      if (network.nowMs < 1000 && isRefused(text)) return { ...refusal, ...(stopsAll && { stopsAll }) };
      ran.push(Number(/"call (\d+)"/.exec(text)![1]));
      return CHOSEN;
    }),
  });
  await network.run((async () => {
    using client = await network.client();
    const connection = Object(client.connect({ version: 1 }));
    const calls = [];
    for (const [at, name] of names.entries()) {
      calls.push(connection.do(name, `call ${at}`, { node: "A" }));
      await network.sleep(gapMs ?? (at === 2 ? 401 : 300));
    }
    await Promise.all(calls);
  })());
  return ran;
}

systemTest("no command passes one that waits for a closed machine, also just after it has reopened", async () => {
  assertEquals(await runAcrossDeploy(["a", "b", "c", "d"], () => true, true), [0, 1, 2, 3]);
});

systemTest("a command that waits for a deploy is passed only by other names, which can run", async () => {
  const ran = await runAcrossDeploy(["save", "other", "save", "save"], (text) => text.includes("call 0"), false);
  assertEquals(ran, [1, 0, 2, 3]);
});

systemTest("a steady stream of a command that has waited does not step aside for ever", async () => {
  const names = range(1000).map((at) => at % 2 === 0 ? "save" : "other");
  const ran = await runAcrossDeploy(names, (text) => text.includes("save"), false, 3);
  assertEquals(ran.slice(800), range(1000).slice(800));
});

systemTest("commands of different names that wait for a deploy keep their order", async () => {
  assertEquals(await runAcrossDeploy(["a", "b", "c"], () => true, false), [0, 1, 2]);
});
