// `--max-bytes`, `--max-leases`, and each token's part of the reserve for locks.
import { collection, machine } from "../../../src/machine/machine.ts";
import { LEASED_RESERVE_BYTES } from "../../../src/store/limits.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { until } from "../../support/until.ts";
import { startWithTokens, TOKEN_A, TOKEN_B, type TokenCluster } from "./token_cluster.ts";

const LARGE = "x".repeat(3000);
const QUOTA = 50_000;

function statusesOf({ ask }: TokenCluster, token: string) {
  return async (requests: Record<string, string>): Promise<number[]> => {
    const statuses = [];
    for (const [request, body] of Object.entries(requests)) statuses.push((await ask(token, request, body)).status);
    return statuses;
  };
}

/** Writes keys with a TTL through one node until each size is refused. */
async function leakKeys({ ask }: TokenCluster, node: string): Promise<void> {
  for (const size of [3000, 300, 1]) {
    const put = () => ask("a", `PUT /values/a/${crypto.randomUUID()}?ttl=1h`, LARGE.slice(0, size), node);
    await until("the write is refused", put, { holds: ({ status }) => status === 507, intervalMs: 0 });
  }
}

systemTest("--max-bytes refuses only growth, in every API, also with a node down", async () => {
  await using it = await startWithTokens({ a: { ...TOKEN_A, maxBytes: 5000 }, b: TOKEN_B });
  const statuses = statusesOf(it, "a");
  const { kv } = await it.library("a");
  const set = { op: "set", key: "a/2", value: LARGE } as const;
  assertEquals(await statuses({ "PUT /values/a/1": LARGE }), [200]);
  for (const isDown of [false, true]) {
    if (isDown) await it.servers.stop("C");
    const growth = {
      "PUT /values/a/2": LARGE,
      "PUT /values/a/2?ttl=1h": LARGE,
      "PUT /values/a/1": LARGE + LARGE,
      "POST /txn": JSON.stringify([set]),
      "PUT /v1/kv/a/2": LARGE,
      "PUT /v1/txn": JSON.stringify([{ KV: { Verb: "set", Key: "a/2", Value: btoa(LARGE) } }]),
    };
    assertEquals(await statuses(growth), Object.keys(growth).map(() => 507));
    for (const refused of [await kv.put("a/2", LARGE), await kv.txn([set])]) {
      assert(refused.outcome === "not_chosen");
      assertEquals([refused.cause, refused.failure], ["no_room", undefined]);
      assertMatch(refused.reason, /^token a has 3.01 kB stored, and may not exceed 5 kB.*token set a --max-bytes/);
    }
    assertEquals((await it.ask("a", "GET /values/a/2")).status, 404);
    assertEquals((await it.ask("b", "PUT /values/b/1", LARGE + LARGE)).status, 200);
  }

  it.tokens.replace({ a: { ...TOKEN_A, maxBytes: 1000 }, b: TOKEN_B });
  const noGrowth = {
    "PUT /values/a/1": LARGE,
    "PUT /v1/kv/a/1": LARGE.slice(1),
    "POST /txn": JSON.stringify([{ op: "delete", key: "a/1" }, { ...set, value: LARGE.slice(1) }]),
    "POST /leases?ttl=1h": "",
  };
  assertEquals(await statuses({ ...noGrowth, "PUT /values/a/3": "v" }), [200, 200, 200, 200, 507]);
  assertEquals(await statuses({ "DELETE /values?prefix=a/": "", "PUT /values/a/3": "v" }), [200, 200]);
  it.tokens.replace({ a: TOKEN_A, b: TOKEN_B });
  assertEquals((await kv.put("a/2", LARGE + LARGE)).outcome, "chosen");
});

systemTest("--max-bytes counts concurrent writes, and those that other nodes and clients have taken", async () => {
  await using it = await startWithTokens({ a: { ...TOKEN_A, maxBytes: 10_000 } });
  await (await it.servers.client()).kv.put("a/operator", LARGE);
  await it.ask("a", "PUT /values/a/b", LARGE, "B");
  await until("all have both keys", () => it.states().every(({ store }) => store!.rows.size === 2));
  const answers = await Promise.all([1, 2, 3, 4].map((key) => it.ask("a", `PUT /values/a/${key}`, LARGE)));
  assertEquals(answers.map(({ status }) => status).sort(), [200, 507, 507, 507]);
});

systemTest("--max-leases refuses new leases in every API, but not renewals or rewriting a key with a TTL", async () => {
  await using it = await startWithTokens({ a: { ...TOKEN_A, maxLeases: 2 }, b: TOKEN_B });
  const statuses = statusesOf(it, "a");
  const { kv } = await it.library("a");
  const session = JSON.parse((await it.ask("a", "PUT /v1/session/create", "{}")).text).ID;
  assertEquals(await statuses({ "PUT /values/a/1?ttl=1h": "v" }), [200]);
  for (const isDown of [false, true]) {
    if (isDown) await it.servers.stop("C");
    const grants = { "POST /leases?ttl=1h": "", "PUT /values/a/2?ttl=1h": "v", "PUT /v1/session/create": "{}" };
    assertEquals(await statuses(grants), [507, 507, 507]);
    const refused = await kv.put("a/2", "v", { ttlMs: 60_000 });
    assert(refused.outcome === "not_chosen" && refused.cause === "no_room");
    assertMatch(refused.reason, /limit of 2 leases.*--granted-by a/);
    const others = { [`PUT /v1/session/renew/${session}`]: "", [`PUT /v1/kv/a/lock?acquire=${session}`]: "v" };
    assertEquals(await statuses({ ...others, "PUT /values/a/1?ttl=2h": "w" }), [200, 200, 200]);
    assertEquals((await kv.put("a/1", "x", { ttlMs: 3_600_000 })).outcome, "chosen");
    assertEquals((await it.ask("b", "PUT /v1/session/create", "{}")).status, 200);
  }
  // The lock delay keeps the ended session in the table.
  const end = `PUT /v1/session/destroy/${session}`;
  const create = "PUT /v1/session/create";
  assertEquals(await statuses({ [end]: "", [create]: "{}", "POST /leases?ttl=1h": "" }), [200, 200, 507]);
});

systemTest(
  "a repeated update over /rpc gets the outcome of its first copy, whatever the limit is by then",
  async () => {
    await using it = await startWithTokens({ a: { ...TOKEN_A, maxBytes: 5000 } });
    const rpc = async (request: object) =>
      JSON.parse((await it.ask("a", "POST /rpc", JSON.stringify({ ...request, requestId: "1" }))).text).response;
    const { session } = await rpc({ operation: "open" });
    const propose = (sequence: number, key: string) => {
      const update = { value: null, steps: [{ op: "set", key, value: LARGE }], session: [...session, sequence] };
      return rpc({ operation: "propose", update, timeoutMs: 60_000 });
    };
    const first = await propose(1, "a/1");
    await it.ask("a", "DELETE /values/a/1");
    await it.ask("a", "PUT /values/a/other", LARGE);
    const again = await propose(1, "a/1");
    assertEquals([first.outcome, again.outcome, again.text], ["chosen", "chosen", first.text]);

    assertEquals((await propose(2, "a/2")).cause, "no_room");
    await it.ask("a", "DELETE /values/a/other");
    assertEquals([(await propose(2, "a/2")).outcome, it.states()[0]!.store!.rows.size], ["not_chosen", 0]);
  },
);

systemTest("the only token that writes may use the whole reserve for locks", async () => {
  await using it = await startWithTokens({ a: TOKEN_A, reader: { read: [""] } });
  await it.setQuota(1000);
  await leakKeys(it, "A");
  const { bytes } = it.states()[0]!.store!;
  assert(bytes > LEASED_RESERVE_BYTES, `${bytes} bytes`);
});

systemTest("a token that leaks through all nodes at once leaves space for another token's lock", async () => {
  await using it = await startWithTokens();
  await it.setQuota(QUOTA);
  await Promise.all([..."ABC".repeat(8)].map((node) => leakKeys(it, node)));
  const { bytes } = it.states()[0]!.store!;
  assert(bytes > QUOTA && bytes < QUOTA + LEASED_RESERVE_BYTES, `${bytes} bytes`);
  for (const node of "ABC") {
    const session = JSON.parse((await it.ask("b", "PUT /v1/session/create", "{}", node)).text).ID;
    assertEquals((await it.ask("b", `PUT /v1/kv/b/${node}?acquire=${session}`, "holder", node)).text, "true");
  }
  assertMatch((await it.ask("a", "PUT /values/a/more?ttl=1h", LARGE)).text, /token a has no part left of the reserve/);
  assertEquals((await it.run("lease revoke --granted-by a")).code, 0);
  await until("A has learned of that", () => it.states()[0]!.store!.rows.size === 3);
  assertEquals((await it.ask("a", "PUT /values/a/more?ttl=1h", LARGE)).status, 200);
});

systemTest("a token at its limit can replace a folder, and its warning ends when the limit is lifted", async () => {
  await using it = await startWithTokens({ a: { ...TOKEN_A, maxBytes: 5000 }, b: TOKEN_B });
  const replace = JSON.stringify([{ op: "delete", key: "a/", prefix: true }, { op: "set", key: "a/2", value: LARGE }]);
  const requests = { "PUT /values/a/1": LARGE, "POST /txn": replace, "PUT /values/a/3": LARGE };
  assertEquals(await statusesOf(it, "a")(requests), [200, 200, 507]);
  const isReported = async () => (await it.ask("a", "GET /status")).text.includes("token_bytes");
  assert(await isReported());
  it.tokens.replace({ a: TOKEN_A, b: TOKEN_B });
  assert(!await isReported());
});

systemTest("a leaking token gets no more of the reserve when a node recounts its store", async () => {
  await using it = await startWithTokens();
  await it.setQuota(QUOTA);
  for (let round = 0; round < 6; round++) {
    await leakKeys(it, "A");
    it.tokens.replace({ a: TOKEN_A, b: { write: ["b/", `c${round}/`] } });
    await it.ask("a", "GET /status");
  }
  assert(it.states()[0]!.store.bytes < QUOTA + LEASED_RESERVE_BYTES / 2);
  assertEquals((await it.ask("b", "PUT /values/b/lock?ttl=1m", "held")).status, 200);
});

systemTest("a token far over its limit can still acquire locks, but only within the reserve for locks", async () => {
  await using it = await startWithTokens();
  const statuses = statusesOf(it, "a");
  await it.ask("a", "PUT /values/a/leak", LARGE.repeat(20));
  it.tokens.replace({ a: { ...TOKEN_A, maxBytes: 5000, maxLeases: 2 }, b: TOKEN_B });
  const before = it.states()[0]!.store.bytes;
  assertEquals(await statuses({ "PUT /values/a/1": "v", "PUT /values/a/1?ttl=1h": "v" }), [507, 507]);
  const session = JSON.parse((await it.ask("a", "PUT /v1/session/create", "{}")).text).ID;
  const client = await it.library("a");
  for (const value of ["first", "its successor"]) {
    await using withLease = await client.acquire("a/leader", { value });
    await using beyondMaxLeases = await client.acquire("a/other", { value });
    assert(withLease && beyondMaxLeases);
  }
  assertEquals((await client.kv.put("a/lock", "me", { ttlMs: 60_000, ifExists: false })).outcome, "chosen");
  // A released lock leaves its key behind.
  const lock = async (verb: string, key: number) =>
    (await it.ask("a", `PUT /v1/kv/a/${key}?${verb}=${session}`, LARGE)).text === "true";
  let taken = 0;
  while (taken < 10 && await lock("acquire", taken)) assert(await lock("release", taken++));
  assertEquals(taken, 6);
  assertMatch((await it.ask("a", `PUT /v1/kv/a/6?acquire=${session}`, LARGE)).text, /its reserve for locks/);
  assert(it.states()[0]!.store.bytes <= before + LEASED_RESERVE_BYTES);
});

systemTest("neither commands nor writes under a lifted limit use up a token's reserve for locks", async () => {
  const value = LARGE.repeat(10);
  const Machine = machine({
    name: "m",
    collections: { jobs: collection<number, string>() },
    commands: { add: ({ jobs }) => void jobs.set(1, value) },
  });
  const limited = { a: { write: [""], maxBytes: 1 } };
  await using it = await startWithTokens(limited, { createMachine: () => new Machine() });
  const client = await it.library("a");
  const lock = async (key: string) => (await client.kv.put(key, "me", { ttlMs: 60_000, ifExists: false })).outcome;
  assertEquals(await lock("first"), "chosen");
  await client.connect(Machine).do("add");
  assertEquals(await lock("second"), "chosen");
  it.tokens.replace({ a: { write: [""] } });
  assertEquals((await it.ask("a", "PUT /values/leak", value)).status, 200);
  it.tokens.replace(limited);
  assertEquals(await lock("third"), "chosen");
});
