// `kv history`, `kv get --revision` and `kv rollback`.
import { type KvPutOptions, PaxosClient } from "../../src/client/client.ts";
import { ELECTION_FLAGS } from "../../src/store/rows/row.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { fileOf, start } from "./backup_cluster.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("kv history lists versions, which kv get prints and kv rollback puts back", async (t) => {
  await using servers = await startStore();
  const config = `${servers.directory}/paxos.json`;
  using client = await PaxosClient.fromConfig(config);
  const run = (line: string) => paxos(["kv", ...line.split(" "), "--config", config]);
  const put = async (key: string, value: string | Uint8Array, options?: KvPutOptions & { flags?: string }) => {
    const written = await client.kv.put(key, value, options);
    assert(written.outcome === "chosen");
    return written.revision;
  };
  const get = async (key: string) => {
    const found = await client.kv.get(key);
    assert(found.outcome === "value");
    return found.entry!;
  };
  const assertRefused = async (line: string, reason: RegExp) => {
    const { code, printed, noted } = await run(line);
    assertEquals(code, 1, line);
    assertMatch([...printed, ...noted].join("\n"), reason);
  };
  const bytes = Uint8Array.of(0xff, 0);
  const text = "\x1b[2J\n\ud800";
  const first = await put("k", bytes, { flags: "7" });
  const second = await put("k", text);
  const { revision: third } = JSON.parse((await run("del k --json")).printed[0]!);

  await t.step("each version takes one line", async () => {
    const { printed, noted } = await run("history k");
    assertEquals(printed, [`${third} del`, `${second} put \\u001b[2J\\n\\ud800`, `${first} put (2 bytes)`]);
    assertMatch(noted.at(-1)!, /every change after revision \d+;/);
    const { more, versions } = JSON.parse((await run("history k --limit 1 --json")).printed[0]!);
    assertEquals([more, versions], [true, [{
      key: "k",
      revision: third,
      deleted: true,
      value: null,
      lease: null,
      flags: null,
    }]]);
    await assertRefused("history none", /no key none/);
  });

  await t.step("kv get --revision and kv rollback refuse a revision that did not set the key", async () => {
    assertEquals((await run(`get k --revision ${second}`)).printed, [text]);
    await assertRefused(`get k --revision ${third}`, /deleted the key/);
    for (const other of [1, first + 1, 2 ** 50]) await assertRefused(`rollback k ${other}`, /did not write this key/);
  });

  await t.step("a rollback restores bytes and flags exactly", async () => {
    await run(`rollback k ${first}`);
    assertEquals(await get("k").then(({ bytes, flags }) => [bytes, flags]), [bytes, "7"]);
    await assertRefused(`rollback k ${second} --expect-revision ${first}`, /^not chosen/);
    await run(`rollback k ${second}`);
    assertEquals(await get("k").then(({ text, flags }) => [text, flags]), [text, undefined]);
  });

  await t.step("a rollback does not overwrite a concurrent write", async () => {
    const { changes } = PaxosClient.prototype;
    PaxosClient.prototype.changes = async function (options) {
      PaxosClient.prototype.changes = changes;
      await put("k", "newer");
      return await this.changes(options);
    };
    await assertRefused(`rollback k ${first}`, /^not chosen/);
    assertEquals((await get("k")).text, "newer");
  });

  await t.step("kv rollback keeps the key's current lease, and refuses to recreate a key that had a TTL", async () => {
    const old = await put("web", "1", { ttlMs: 60_000 });
    await put("web", "2", { ttlMs: 60_000 });
    const { lease } = await get("web");
    await run(`rollback web ${old}`);
    assertEquals(await get("web").then(({ text, lease }) => [text, lease]), ["1", lease]);
    await client.kv.revoke(lease!);
    await assertRefused(`rollback web ${old}`, /would now never expire/);
  });

  await t.step("kv rollback neither overwrites a held lock nor restores a former lock holder", async () => {
    const data = await put("lock", "data");
    const holder = await put("lock", "me", { flags: ELECTION_FLAGS });
    await assertRefused(`rollback lock ${data}`, /belongs to a lock/);
    await client.kv.delete("lock");
    await assertRefused(`rollback lock ${holder}`, /belongs to a lock/);
  });
});

systemTest("kv get and kv watch say where the history begins if a revision is from before a recovery", async () => {
  await using cluster = await start(undefined, fileOf({ k: "v" }), 2);
  assertMatch(await cluster.run(1, ["kv", "get", "k", "--revision", "1"]), /can be read after revision \d+/);
  assertMatch(
    await cluster.run(4, ["kv", "watch", "k", "--from", "1"]),
    /^The changes after revision 1 are not available.* read after revision \d+\./,
  );
});
