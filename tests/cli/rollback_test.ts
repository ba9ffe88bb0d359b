import { Loader } from "../../src/backup/load.ts";
import { writeFile } from "../../src/cli/backup/output.ts";
import { planWrites } from "../../src/backup/plan.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { HolderWrites } from "../../src/client/leases/holder_writes.ts";
import { ELECTION_FLAGS } from "../../src/store/rows/row.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

async function start() {
  const servers = await startStore();
  const client = await servers.client();
  const run = (args: string[], input = "") =>
    paxos([...args, "--config", `${servers.directory}/paxos.json`], new FakeTerminal(new TextEncoder().encode(input)));
  const file = `${servers.directory}/values.json`;
  return { client, run, file, [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose]() };
}

async function entries({ kv }: PaxosClient) {
  const found = await kv.list("");
  assert(found.outcome === "value");
  return Object.fromEntries(found.entries.map((entry) => [entry.key, entry]));
}

async function values(client: PaxosClient) {
  return Object.fromEntries(Object.entries(await entries(client)).map(([key, { text }]) => [key, text]));
}

systemTest("restore rolls a prefix back exactly, after a dry run that writes nothing", async () => {
  await using store = await start();
  const { client, client: { kv }, run, file } = store;
  await run(["kv", "import", "-"], '{"app": {"same": 1, "changed": 2, "gone": 3, "timed": 4}, "other": 5}');
  await run(["backup", file]);
  const saved = await entries(client);
  await run(["kv", "import", "-", "--overwrite"], '{"app": {"changed": 0, "new": 0}, "other": 0, "extra": 0}');
  await kv.delete("app/gone");
  await kv.put("app/timed", "4", { ttlMs: 60_000 });
  await kv.put("app/alive", "up", { ttlMs: 60_000 });

  const bad = await entries(client);
  const rollBack = ["restore", file, "--prefix", "app/", "--overwrite", "--delete"];
  assertEquals((await run([...rollBack, "--dry-run"])).printed, [
    ...["would delete app/new", "would replace app/changed", "would create app/gone", "would replace app/timed"],
    "dry run: would write 3 keys (1 new, 2 replaced), delete 1, leave 1 unchanged, skip 1",
  ]);
  assertEquals(await entries(client), bad);
  const done = await run(rollBack);
  assertEquals([done.code, done.printed[0], done.printed[4]], [
    ...[0, "deleted app/new"],
    "wrote 3 keys (1 new, 2 replaced), deleted 1, left 1 unchanged, skipped 1",
  ]);
  assertEquals(await values(client), {
    ...{ "app/same": "1", "app/changed": "2", "app/gone": "3", "app/timed": "4" },
    ...{ "app/alive": "up", other: "0", extra: "0" },
  });
  const after = await entries(client);
  assertEquals([after["app/same"], after["app/timed"]!.lease], [saved["app/same"], undefined]);

  const partly = await run(["restore", "-"], '{"other": "5", "added": "6"}');
  assertEquals([partly.code, partly.printed], [1, [
    "created added",
    "wrote 1 key (1 new, 0 replaced), deleted 0, left 0 unchanged, skipped 1",
  ]]);
});

systemTest("restore neither replaces nor deletes the key of an election or a lock", async () => {
  await using store = await start();
  const { client, client: { kv }, run, file } = store;
  const first = await client.acquire("moved", { value: "one" });
  await kv.put("lock", "old");
  await kv.put("clobbered", "data");
  const stopped = await client.acquire("stopped");
  await run(["backup", file]);
  await Promise.all([first.release(), stopped.release()]);
  await kv.txn([
    { op: "set", key: "semaphore", value: "{}", flags: "16210313421097356768" },
    { op: "set", key: "clobbered", value: "over 1 h 2026-01-31T03:00:00Z 5f3a91c2", flags: ELECTION_FLAGS },
  ]);
  await using moved = await client.acquire("moved", { value: "two" });
  await using later = await client.acquire("later");
  const granted = await kv.grant({ behavior: "release" });
  assert(granted.outcome === "chosen");
  await kv.txn([{ op: "set", key: "lock", value: "new", lease: granted.lease!, acquire: true }]);
  await client.propose("running 1 old-release 2026-01-31T03:00:00Z 5f3a91c2", { key: "job" });

  const before = await values(client);
  const { code, noted } = await run(["restore", file, "--overwrite", "--delete"]);
  assertEquals([code, noted.map((line) => line.split(" was kept")[0])], [0, [
    "job",
    "later",
    "moved",
    "semaphore",
    "clobbered",
    "lock",
  ]]);
  assertEquals(await values(client), before);
  await run(["restore", "-"], `{"values": {"stopped": "old"}, "flags": {"stopped": "${ELECTION_FLAGS}"}}`);
  assertEquals((await values(client)).stopped, undefined);
  assertEquals([moved.signal.aborted, later.signal.aborted], [false, false]);
});

systemTest("a holder's writes set the election flags, and fail if their condition does not hold", async () => {
  await using store = await start();
  const { client } = store;
  const holder = new HolderWrites(client);
  const key = "web";
  const old = await client.propose("old", { key });
  assert(old.outcome === "chosen");
  assertEquals((await holder.propose("new", { key, expect: null })).outcome, "not_chosen");
  assertEquals((await holder.propose("new", { key, expectInstance: old.instanceNumber - 1 })).outcome, "not_chosen");
  const taken = await holder.propose("new", { key, expectInstance: old.instanceNumber });
  assert(taken.outcome === "chosen");
  assertEquals((await entries(client)).web!.flags, ELECTION_FLAGS);
  await client.propose(null, { key, expectInstance: taken.instanceNumber });
  await client.propose("other", { key });
  const lost = await holder.propose("new", { key, expectInstance: taken.instanceNumber });
  assertEquals([lost.outcome === "not_chosen" && lost.cause, await values(client)], ["condition", { web: "other" }]);
});

systemTest("--delete removes only keys under the prefix that the file covers", async () => {
  await using store = await start();
  const { client, run, file } = store;
  await run(["kv", "import", "-"], '{"app": {"a": 1}, "other": 2}');
  assertEquals((await run(["kv", "export", "app/", "--output", file])).code, 0);
  await client.kv.put("app/b", "3");
  const refused: [string[], string, string][] = [
    [["restore", "-"], '{"a": "1"}', "needs --prefix"],
    [["restore", file, "--prefix", ""], "", "--prefix is empty"],
    [["restore", file, "--prefix", "other"], "", "cannot apply to other"],
    [["restore", "-", "--prefix", "app/"], "[]", "No key in standard input"],
    [["kv", "import", file, "--prefix", "app/"], "", "would get it twice"],
    [["kv", "import", "-", "--prefix", "app"], "A=1", "could reach other keys"],
    [["kv", "import", "-"], "A=1", "needs --prefix"],
    [["kv", "import", "-", "--prefix", "app/"], "[]", "has no keys"],
    [["kv", "import", "-", "--prefix", "app/"], "A=1\nB", "standard input:2"],
  ];
  for (const [args, input, error] of refused) {
    const { code, noted } = await run([...args, "--delete"], input);
    assertStringIncludes(noted[0]!, error);
    assertEquals([code, await values(client)], [2, { "app/a": "1", "app/b": "3", other: "2" }]);
  }
  assertEquals((await run(["restore", file, "--delete"])).code, 0);
  assertEquals((await run(["kv", "import", file, "--prefix", "copy/", "--delete"])).code, 0);
  assertEquals(await values(client), { "app/a": "1", "copy/app/a": "1", other: "2" });
});

systemTest(
  "a key that another client creates or acquires after the plan is reported, and the others are written",
  async () => {
    await using store = await start();
    const { client } = store;
    const items = [{ key: "a", value: "1" }, { key: "b", value: "2" }, { key: "c", value: "x" }];
    for (const overwrite of [false, true]) {
      await client.kv.txn([{ op: "delete", key: "", prefix: true }]);
      const granted = await client.kv.grant({ behavior: "release" });
      assert(granted.outcome === "chosen");
      await client.kv.txn([{ op: "set", key: "y", value: "free" }, {
        op: "set",
        key: "z",
        value: "extra",
      }]);
      const options = { overwrite, deletePrefix: "" };
      using plan = await planWrites(client, { count: 3, items: () => items }, options);
      await client.kv.put("a", "theirs");
      await client.kv.txn([{ op: "set", key: "y", value: "mine", lease: granted.lease!, acquire: true }]);
      await using _ = await client.acquire("c", { value: "holder" });
      const actions: Record<string, string> = {};
      await new Loader(client, options, { settled: ([action, { key }]) => actions[key] = action }).run(
        plan,
      );
      assertEquals(actions, { a: overwrite ? "shrink" : "conflict", b: "create", c: "held", y: "held", z: "delete" });
      assertEquals(await values(client), { a: overwrite ? "1" : "theirs", b: "2", c: "holder", y: "mine" });
    }
  },
);

systemTest("--overwrite replaces a key that another client writes before every attempt", async () => {
  await using store = await start();
  const { client } = store;
  await client.kv.put("busy", "theirs");
  using plan = await planWrites(client, { count: 1, items: () => [{ key: "busy", value: "mine" }] }, {
    overwrite: true,
  });
  const { txn } = client.kv;
  client.kv.txn = async (...given) => (await client.propose("again", { key: "busy" }), await txn(...given));
  assertEquals(await new Loader(client, { overwrite: true }, { settled() {} }).run(plan), null);
  assertEquals(await values(client), { busy: "mine" });
});

systemTest("a backup removes the temporary file of a killed one, but not that of a running one", async () => {
  const directory = Deno.makeTempDirSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }) };
  const killed = "b.json.0123abcd.new";
  const running = "b.json.4567abcd.new";
  const foreign = "b.json.edited.new";
  for (const name of [killed, running, foreign]) Deno.writeTextFileSync(`${directory}/${name}`, "");
  for (const name of [killed, foreign]) Deno.utimeSync(`${directory}/${name}`, 0, 0);
  await writeFile(`${directory}/b.json`, (write) => write("{}"));
  assertEquals(Array.from(Deno.readDirSync(directory), ({ name }) => name).sort(), ["b.json", running, foreign]);
});

systemTest("a backup keeps the group's access to the file that it replaces, but never everybody's", async () => {
  const path = Deno.makeTempFileSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(path) };
  for (const [before, after] of [[0o640, 0o640], [0o644, 0o600]] as const) {
    Deno.chmodSync(path, before);
    await writeFile(path, (write) => write("{}"));
    assertEquals(Deno.statSync(path).mode! & 0o777, after);
  }
});
