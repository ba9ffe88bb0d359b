// Elections on a key that a Consul session, which is a key lease, has locked.
import { LeaseError } from "../../../src/client/client.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Hosts } from "./hosts.ts";

const ttlMs = 2000;
/** A session may keep the value that it has found, and this one says that the key is free. */
const value = "over 1 h 2020-01-31T03:00:00Z 5f3a91c2";

async function startLocked(behavior: "release" | "delete") {
  const hosts = await Hosts.create();
  await hosts.advance(3000);
  const run = <T>(promise: Promise<T>): Promise<T> => hosts.runtime.run(promise);
  const client = await run(hosts.servers.client());
  await run(client.kv.txn([
    { op: "grant", lease: "session", behavior },
    { op: "set", key: "it", value, lease: "session", acquire: true },
  ]));
  return Object.assign(hosts, { run, client });
}

for (const kind of ["acquire", "service", "job"] as const) {
  for (const behavior of ["release", "delete"] as const) {
    systemTest(`${kind} waits until a session has ended (behavior: ${behavior})`, async () => {
      await using hosts = await startLocked(behavior);
      const { client, run } = hosts;
      let isHeld = false;
      if (kind === "acquire") client.acquire("it", { ttlMs }).then(() => isHeld = true, () => {});
      else await hosts[kind]("a", {}, { ttlMs, waitMs: 60_000 });
      const hasStarted = () => isHeld || hosts.runs.length > 0;
      await hosts.advance(3 * ttlMs);
      assert(!hasStarted(), "the session holds the key");
      await run(client.kv.revoke("session"));
      await hosts.advance(5000);
      assert(hasStarted());
    });
  }
}

systemTest("contenders that time out name the session that holds the key, whose release frees it", async () => {
  await using hosts = await startLocked("release");
  const { client, run } = hosts;
  for (const kind of ["service", "job"] as const) {
    const contender = await hosts[kind]("a", {}, { ttlMs, waitMs: 5000 });
    await hosts.advance(6000);
    assertEquals(contender.code, 124);
    assertStringIncludes(contender.warnings.at(-1)!, "lease session holds");
  }
  const acquire = () => run(client.acquire("it", { ttlMs, timeoutMs: 3000 }));
  await assertRejects(acquire, LeaseError, "lease session holds");
  assertEquals((await run(client.kv.put("it", "", { ifLease: "session" }))).outcome, "chosen");
  await acquire();
});

systemTest("acquire refuses a value that has a TTL, but is no lock", async () => {
  await using hosts = await startLocked("release");
  const { client, run } = hosts;
  await run(client.kv.put("native", "x", { ttlMs: 60_000, ifRevision: 0 }));
  await assertRejects(() => run(client.acquire("native", { ttlMs })), LeaseError, "holds an ordinary value");
});

systemTest("acquire takes the key of a released session lock, but not one that holds ordinary data", async () => {
  await using hosts = await startLocked("release");
  const { client, run } = hosts;
  const cases = [
    { key: "empty", value: "", isTaken: true },
    { key: "flagged", value: "host", flags: "3304740253564472344", isTaken: true },
    { key: "seen", value: "host", isSeenLocked: true, isTaken: true },
    { key: "unseen", value: "host" },
    { key: "replaced", value: "data", isSeenLocked: true },
    { key: "binary", value: new Uint8Array([255]), isSeenLocked: true },
  ];
  for (const { key, value, flags, isSeenLocked, isTaken } of cases) {
    const acquire = () => run(client.acquire(key, { ttlMs, timeoutMs: 3000 }));
    await run(client.kv.txn([{ op: "set", key, value: "host", lease: "session", acquire: true }]));
    if (isSeenLocked) await assertRejects(acquire, LeaseError, "lease session holds");
    await run(client.kv.txn([{ op: "set", key, value, ...(flags && { flags }), ifLease: "session" }]));
    if (isTaken) await run((await acquire()).release());
    else await assertRejects(acquire, LeaseError, "holds an ordinary value");
    assertEquals(Object(await run(client.kv.get(key))).entry === null, isTaken ?? false, key);
  }
});
