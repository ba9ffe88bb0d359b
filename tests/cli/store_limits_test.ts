// Commands at the edges of a store: the largest value, unprintable keys, and a store that is written all the time.
import { copyStore, InconsistentCopy } from "../../src/backup/store_copy.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { entryOf } from "../../src/client/kv/encoding.ts";
import { MAX_UPDATE_BYTES } from "../../src/store/limits.ts";
import { revisionAt } from "../../src/store/steps.ts";
import { assert, assertEquals, assertRejects } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

longTest("the commands can page, resume and restore, whatever keys and values the store holds", async (t) => {
  await using servers = await startStore();
  const { cluster, nodes, directory } = servers;
  const PAXOS_CONFIG = `${directory}/paxos.json`;
  Deno.writeTextFileSync(PAXOS_CONFIG, JSON.stringify({ cluster, nodes }));
  const run = (...args: string[]) => paxos(args, new FakeTerminal(new Uint8Array(), { PAXOS_CONFIG }));
  const client = await servers.client();
  const { kv } = client;
  await kv.txn(["\0", "\t", "1", "\ud800", "\ud801"].map((key) => ({ op: "set", key: `o/${key}`, value: "" })));

  await t.step("the printed continuation of a list skips no key", async () => {
    const keys = [];
    for (let after: string | undefined = "--after="; after !== undefined;) {
      const { printed, noted } = await run("kv", "list", "o/", "--keys", "--limit=1", after);
      keys.push(printed.join("").trim());
      after = noted.join().match(/--after.*/)?.[0].replaceAll("'", "");
    }
    assertEquals(keys, ["o/\\u0000", "o/\\t", "o/1", "o/\\ud800", "o/\\ud801"]);
    assertEquals((await run("kv", "list", "--after-json=7")).code, 2);
  });

  await t.step("a list's resume revision is past earlier writes to other keys, and starts a watch", async () => {
    const other = await kv.put("other", "");
    const listed = await kv.list("o/");
    assert(other.outcome === "chosen" && listed.outcome === "value");
    assert(listed.revision < other.revision && other.revision <= listed.resumeRevision);
    const { resume_revision: from } = JSON.parse((await run("kv", "list", "o/", "--json")).printed.join(""));
    assert(from >= other.revision);
    await kv.put("o/new", "");
    assertEquals((await kv.watch("o/", { prefix: true, from }).next()).value!.written[0]!.key, "o/new");
  });

  await t.step("the largest value is restored", async () => {
    const value = "x".repeat(MAX_UPDATE_BYTES - '"k"""'.length);
    const options = { timeoutMs: 20_000 };
    assertEquals((await kv.put("k", `${value}x`, options)).outcome, "not_chosen");
    const written = await kv.put("k", value, options);
    assert(written.outcome === "chosen");
    assertEquals((await run("backup", `${directory}/backup.json`)).code, 0);
    await kv.delete("k");
    assertEquals((await run("restore", `${directory}/backup.json`, "--timeout=20")).code, 0);
    const found = await client.changes({ key: "k", prefix: false, after: written.revision - 1 });
    assert(found.outcome === "value" && found.more, "a full answer says that changes remain");
  });
});

/** A store with a small quota, in which 1 MB is written to one key between every two of its 30 pages. */
function busyStore(keyAt: (instance: number) => string): PaxosClient {
  const value = "x".repeat(1_000_000);
  let instance = 0;
  return {
    status: () => Promise.resolve({ usage: { quota: 2_000_000, bytes: 0, keys: 30 } }),
    changes: () =>
      Promise.resolve({
        outcome: "value",
        changes: [[keyAt(instance), value, instance - 1]],
        through: revisionAt(instance) - 1,
      }),
    kv: {
      async *pages(_: string, { after }: { after?: string }) {
        instance = after === undefined ? 1 : instance + 1;
        const entries = [entryOf([`m${100 + instance}`, "", 0])];
        yield { outcome: "value", entries, more: instance < 30, nodeInstanceNumber: instance, node: "A" };
      },
    },
  } as unknown as PaxosClient;
}

longTest("copyStore keeps one change per key, and fails before its temporary file far exceeds the quota", async () => {
  const listener = { onProgress() {}, retrying() {} };
  using copy = await copyStore(busyStore(() => "a"), {}, listener);
  assertEquals(copy.size, 31);
  await assertRejects(() => copyStore(busyStore((instance) => `a${instance}`), {}, listener), InconsistentCopy);
});
