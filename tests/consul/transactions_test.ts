// Transactions that read and write, and writes that change nothing.
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { HttpCluster } from "../http/service.ts";
import { systemTest } from "../permissions.ts";
import { ask } from "./programs.ts";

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
  systemTest(`concurrent transactions each read what the one before has written (master: ${master})`, async () => {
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

systemTest("a transaction that is too large says so in Consul's words, and writes nothing", async () => {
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
