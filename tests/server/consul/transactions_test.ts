// Transactions that read and write, and writes that change nothing.
import { transactionRoute } from "../../../src/server/consul/transactions.ts";
import { responseTo } from "../../../src/server/http/requests.ts";
import type { ReplicatedValue } from "../../../src/node/replicated_value.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { HttpCluster, pollsOf } from "../http/service.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { ask } from "./programs.ts";
import { fullAccess } from "../http/access.ts";
import { received, requestTo } from "../http/messages.ts";

async function transact(url: string, ...operations: object[]) {
  const { status, text, json } = await ask(url, "PUT", "txn", operations.map((KV) => ({ KV })));
  assertEquals(status, 200, text);
  // deno-lint-ignore no-explicit-any
  return (json.Results as { KV: any }[]).map(({ KV }) => KV);
}

systemTest("a transaction reads its own earlier writes, and returns every field", async () => {
  await using http = await HttpCluster.start();
  const [a, b] = http.urls;
  const { json: { ID: Session } } = await ask(a, "PUT", "session/create");
  const [{ CreateIndex }] = await transact(a, ...["t/old", "t/z"].map((Key) => ({ Verb: "set", Key, Value: "eA==" })));
  const results = await transact(
    b,
    { Verb: "get", Key: "t/old" },
    { Verb: "delete", Key: "t/old" },
    { Verb: "get-or-empty", Key: "t/old" },
    { Verb: "lock", Key: "t/z", Session, Flags: 7, Value: "eQ==" },
    { Verb: "check-session", Key: "t/z", Session },
    { Verb: "set", Key: "t/a" },
    { Verb: "get-tree", Key: "t/" },
  );
  const { json: [added, locked] } = await ask(a, "GET", "kv/t/?recurse");
  assertEquals([locked.LockIndex, locked.CreateIndex, locked.Session], [1, CreateIndex, Session]);
  assertEquals(results, [
    { LockIndex: 0, Key: "t/old", Flags: 0, Value: "eA==", CreateIndex, ModifyIndex: CreateIndex },
    { LockIndex: 0, Key: "t/old", Flags: 0, Value: null, CreateIndex: 0, ModifyIndex: 0 },
    { ...locked, Value: null },
    { ...locked, Value: null },
    added,
    added,
    locked,
  ]);
  const operations = [{ Verb: "get-tree" }, { Verb: "delete", Key: "t/a" }, { Verb: "get", Key: "t/a" }];
  const failed = await ask(a, "PUT", "txn", operations.map((KV) => ({ KV })));
  assertEquals([failed.status, failed.json.Errors[0].OpIndex], [409, 2]);
  assertEquals((await ask(a, "GET", "kv/t/a")).json, [added]);
});

for (const master of [false, true]) {
  longTest(`concurrent transactions each read what the one before has written (master: ${master})`, async () => {
    await using http = await HttpCluster.start({ master });
    const rounds = await Promise.all(Array.from({ length: 24 }, async (_, client) => {
      const results = [];
      for (let round = 0; round < 5; round++) {
        const Key = `log/${client}-${round}`;
        const [old, set, , ...tree] = await transact(
          http.urls[client % 3]!,
          { Verb: "get-or-empty", Key: "last" },
          { Verb: "set", Key: "last", Value: btoa(Key) },
          { Verb: "set", Key },
          { Verb: "get-tree", Key: "log/" },
        );
        results.push({ Key, previous: atob(old.Value ?? ""), index: set.ModifyIndex, count: tree.length });
      }
      return results;
    }));
    const order = rounds.flat().sort((a, b) => a.index - b.index);
    assertEquals(
      order.map(({ previous, count }) => [previous, count]),
      order.map((_, at) => [order[at - 1]?.Key ?? "", at + 1]),
    );
  });
}

/** Sends a transaction to the route of a node that is not the one that the client reaches. */
async function transactAt(node: ReplicatedValue, client: object, ...operations: object[]): Promise<Response> {
  const url = new URL("http://localhost/v1/txn");
  const request = requestTo(url, { method: "PUT", body: JSON.stringify(operations.map((KV) => ({ KV }))) });
  return await Promise.try(transactionRoute, fullAccess(pollsOf(node, client)), request, url).catch(responseTo).then(
    received,
  );
}

function emptyNode(): ReplicatedValue {
  const cluster = new VirtualCluster({ founded: false });
  cluster.start("A");
  return cluster.node("A");
}

for (const condition of ["empty", "lagging"]) {
  longTest(`a node that is ${condition} gets the results of its transaction's reads from the other nodes`, async () => {
    await using http = await HttpCluster.start();
    const [a] = http.urls;
    const { json: { ID } } = await ask(a, "PUT", "session/create");
    await ask(a, "PUT", `kv/t/lock?acquire=${ID}&flags=7`, new Uint8Array([0xff]));
    for (const key of ["t/changed", "t/deleted"]) await ask(a, "PUT", `kv/${key}`, "old");
    const { json: [, , lock] } = await ask(a, "GET", "kv/t/?recurse");
    const { name, peers, state, instanceNumber, replication } = http.servers.running.get("A")!.node;
    const lagging = { name, peers, state, replication, instanceNumber, execution: { health: { isInTouch: true } } };
    const client = await http.servers.client();
    // Other writes come just before and after the transaction. The large ones need several answers.
    const txn: typeof client.kv.txn = async (...call) => {
      for (let count = 0; count < 3; count++) await client.kv.put("t/deleted", `${count}`.repeat(600_000));
      await client.kv.txn([{ op: "set", key: "t/changed", value: "new" }, { op: "delete", key: "t/deleted" }]);
      const outcome = await client.kv.txn(...call);
      await client.kv.put("t/later", "");
      return outcome;
    };
    const response = await transactAt(
      condition === "empty" ? emptyNode() : lagging as unknown as ReplicatedValue,
      { kv: { ...client.kv, txn }, changes: client.changes.bind(client) },
      { Verb: "set", Key: "t/own" },
      { Verb: "get-tree", Key: "t/" },
    );
    assertEquals(response.status, 200);
    const { json: [changed, , , own] } = await ask(a, "GET", "kv/t/?recurse");
    assertEquals((await response.json()).Results, [own, changed, lock, own].map((KV) => ({ KV })));
  });
}

Deno.test("an empty node proposes no transaction with a get if the others cannot tell it the results", async () => {
  const unknown = () => Promise.resolve({ outcome: "unknown", reason: "no answer" });
  const client = { kv: { list: unknown } };
  const response = await transactAt(emptyNode(), client, { Verb: "set", Key: "k" }, { Verb: "get", Key: "k" });
  assertEquals(response.status, 500);
  assertStringIncludes(await response.text(), "was not applied");
});

systemTest("flags that the results could not echo are refused before the transaction writes", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  const operations = [{ Verb: "set", Key: "k" }, { Verb: "get-or-empty", Key: "absent", Flags: "abc" }];
  assertEquals((await ask(a, "PUT", "txn", operations.map((KV) => ({ KV })))).status, 400);
  assertEquals((await ask(a, "GET", "kv/k")).status, 404);
});

systemTest("a transaction reports the new index when it stores the same bytes in another form", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  const client = await http.servers.client();
  const binary = { op: "set", key: "k", value: btoa("same"), binary: true } as const;
  assertEquals((await client.kv.txn([binary])).outcome, "chosen");
  const [{ ModifyIndex }] = await transact(a, { Verb: "set", Key: "k", Value: btoa("same") });
  assertEquals(ModifyIndex, (await ask(a, "GET", "kv/k")).index);
});

longTest("a transaction that is too large says so in Consul's words, and writes nothing", async () => {
  await using http = await HttpCluster.start();
  const [a] = http.urls;
  const Value = btoa("x".repeat(800_000));
  for (const Key of ["big/1", "big/2", "big/3"]) await transact(a, { Verb: "set", Key, Value });
  const repeated = Array(9).fill({ Verb: "get", Key: "new" });
  for (const others of [[{ Verb: "get-tree", Key: "big/" }], [{ Verb: "set", Key: "other", Value }], repeated]) {
    const operations = [{ Verb: "set", Key: "new", Value }, ...others];
    const { status, text } = await ask(a, "PUT", "txn", operations.map((KV) => ({ KV })));
    assertEquals(status, 413);
    assertStringIncludes(text, "is too large");
  }
  assertEquals((await ask(a, "GET", "kv/new")).status, 404);
});

systemTest("a Consul write that changes nothing keeps the index and wakes no query, unlike a native one", async () => {
  await using http = await HttpCluster.start();
  const [a, b] = http.urls;
  const { json: { ID } } = await ask(a, "PUT", "session/create");
  await ask(a, "PUT", `kv/k?acquire=${ID}`, "same");
  const { index } = await ask(a, "GET", "kv/k");
  const blocked = ask(b, "GET", `kv/k?index=${index}&wait=1m`);
  for (const query of ["", `cas=${index}`, `acquire=${ID}`]) {
    assertEquals((await ask(a, "PUT", `kv/k?${query}`, "same")).text, "true");
  }
  assertEquals((await transact(b, { Verb: "set", Key: "k", Value: btoa("same") }))[0].ModifyIndex, index);
  await ask(a, "PUT", "kv/k?flags=1", "same");
  assertEquals((await blocked).json[0].Flags, 1);

  await ask(a, "PUT", `kv/k?flags=1&release=${ID}`, "same");
  assertEquals((await ask(a, "GET", "kv/k")).json[0].Session, undefined);
  await ask(a, "PUT", "kv/plain", "same");
  const before = await ask(a, "GET", "kv/plain");
  await http.ask("PUT", "/values/plain", { body: "same" });
  assert((await ask(a, "GET", "kv/plain")).index > before.index);
});
