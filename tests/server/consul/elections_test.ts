// Consul's locks on the key of an election.
import { flagsFor } from "../../../src/client/leases/claim.ts";
import { execute } from "../../../src/server/consul/operations.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Hosts } from "../../cli/elect/hosts.ts";
import { systemTest } from "../../permissions.ts";
import { fullAccess } from "../http/access.ts";
import { HttpCluster, pollsOf } from "../http/service.ts";
import { ask } from "./programs.ts";

async function start() {
  const hosts = await Hosts.create();
  await hosts.advance(3000);
  const run = <T>(promise: Promise<T>): Promise<T> => hosts.runtime.run(promise);
  const client = await run(hosts.servers.client());
  await run(client.kv.txn([{ op: "grant", lease: "session" }]));
  /** `interfere` runs before each write. */
  async function lock(interfere?: () => Promise<unknown>, verbs = ["lock"]): Promise<boolean> {
    const txn: typeof client.kv.txn = async (steps) => {
      await interfere?.();
      return await client.kv.txn(steps);
    };
    const access = fullAccess(pollsOf(hosts.servers.running.get("A")!.node, { kv: { ...client.kv, txn } }));
    const operation = { key: "it", value: new Uint8Array(), flags: "0", index: 0, session: "session" };
    return (await run(execute(access, verbs.map((verb) => ({ ...operation, verb }))))).outcome === "chosen";
  }
  return Object.assign(hosts, { run, client, lock });
}

for (const [kind, ttlMs] of [["service", 10_000], ["service", 3000], ["job", 3000]] as const) {
  systemTest(`a session waits for a live ${kind}, and for a dead one's TTL of ${ttlMs} ms`, async () => {
    await using hosts = await start();
    const holder = await hosts[kind]("a", {}, { ttlMs });
    await hosts.advance(1000);
    assert(!await hosts.lock());
    await hosts.advance(ttlMs + 500);
    holder.die();
    assert(!await hosts.lock());
    await hosts.advance(ttlMs - 100);
    assert(!await hosts.lock());
    await hosts.advance(200);
    const read = async () => Object(await hosts.run(hosts.client.kv.get("it"))).entry;
    const { revision } = await read();
    assert(!await hosts.lock(undefined, ["lock", "check-not-exists"]));
    assertEquals((await read()).revision, revision);
    assert(await hosts.lock());
    assertEquals((await read()).lease, "session");
  });
}

systemTest("a session does not erase the record of a finished job", async () => {
  await using hosts = await start();
  await hosts.run((await hosts.job("a", { tookMs: 100 })).left);
  assert(!await hosts.lock());
  await hosts.advance(120_000);
  assert(!await hosts.lock());
});

systemTest("a lock fails if an election takes its key first, but not because of continuous plain writes", async () => {
  await using hosts = await start();
  const { client: { kv }, lock, run } = hosts;
  const elect = () => kv.txn([{ op: "set", key: "it", value: "holder", flags: flagsFor(undefined) }]);
  for (const before of [null, {}, { lease: "session" }]) {
    if (before !== null) await run(kv.put("it", "old", before));
    assert(!await lock(elect));
  }
  await run(kv.delete("it"));
  assert(await lock(() => kv.put("it", "data")));
});

systemTest("writes and locks fail until client.acquire has released the key", async () => {
  await using http = await HttpCluster.start();
  const [a, b] = http.urls;
  const Session = (await ask(a, "PUT", "session/create")).json.ID;
  const txn = (...verbs: string[]) => ask(b, "PUT", "txn", verbs.map((Verb) => ({ KV: { Verb, Key: "k", Session } })));
  const held = await (await http.servers.client()).acquire("k");
  assertEquals((await ask(a, "PUT", `kv/k?acquire=${Session}`)).text, "false");
  assertEquals((await txn("lock")).status, 409);
  assertEquals((await txn("get", "lock")).json.Errors, [{ OpIndex: 1, What: 'an election holds the key "k"' }]);
  assertEquals([(await ask(a, "PUT", "kv/k")).status, (await txn("set", "lock")).status], [403, 403]);
  assertEquals((await ask(a, "PUT", `kv/k?acquire=${crypto.randomUUID()}`)).status, 500);
  const Flags = (await ask(a, "GET", "kv/k")).json[0].Flags;
  for (const flags of [Flags, flagsFor({ ttlMs: 1000, fingerprint: 1 })]) {
    assertEquals((await ask(a, "PUT", `kv/k?flags=${flags}`)).status, 403);
  }
  assertEquals((await ask(a, "PUT", `kv/k?flags=0${Flags}`)).status, 400);
  assertEquals((await ask(b, "PUT", "txn", [{ KV: { Verb: "set", Key: "k", Flags } }])).status, 403);
  await held.release();
  assertEquals((await txn("set", "lock", "unlock", "lock")).status, 200);
  assertEquals((await ask(a, "PUT", `kv/k?acquire=${Session}`)).text, "true");
});
