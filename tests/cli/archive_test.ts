// Archives of real clusters. `deno task fault archive` adds kills, a gap and a migration.
import { cpSync, rmSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { load } from "../../src/embed/run_node.ts";
import { collection, collectionsOf, machine } from "../../src/machine/machine.ts";
import { SPANS } from "../../src/backup/archive/points.ts";
import { ReadError } from "../../src/backup/store_contents.ts";
import { revisionAt } from "../../src/store/steps.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";
import { longTest, succeeds, systemTest } from "../permissions.ts";
import { startWithTokens } from "../server/http/token_cluster.ts";
import { launcherCommand, PaxosProcess } from "../support/paxos_process.ts";
import { Servers } from "../support/servers.ts";
import { HANG_MS, until } from "../support/until.ts";
import { follow } from "./archive_follower.ts";
import { start } from "./backup_cluster.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const HOUR_MS = 3_600_000;

const Notes = machine({
  name: "notes",
  collections: { notes: collection<string, string>() },
  commands: { set: ({ notes }, text: string) => notes.set("only", text) },
});

systemTest("restore, load, verify and kv history read what a follower has stored", async (t) => {
  await using cluster = await start(Notes, undefined, 2);
  const { client: { kv }, servers, run } = cluster;
  const path = `${servers.directory}/archive.db`;
  await using follower = follow(await servers.client(), path);
  await follower.caughtUp();
  await cluster.call("set", "good");
  await kv.txn([
    { op: "grant", lease: "deletes", ttlMs: HOUR_MS },
    { op: "grant", lease: "releases", ttlMs: HOUR_MS, behavior: "release" },
    { op: "set", key: "expiring", value: "1", lease: "deletes" },
    { op: "set", key: "lasting", value: Uint8Array.of(0xff), flags: "7", lease: "releases" },
  ]);
  const good = JSON.parse(await cluster.backup());
  const at = revisionAt(good.instance) - 1;
  await cluster.call("set", "bad");
  await kv.put("stray", "1");
  await follower.caughtUp();

  await t.step("kv history lists the versions with their times, which select them", async () => {
    const lines = (await run(0, ["kv", "history", "_machine/notes/only", "--from", path])).split("\n");
    assertMatch(lines.join("\n"), /^\d+ \S+ put "bad"\n\d+ \S+ put "good"\n.* has every change from /);
    const time = new Date(lines[0]!.split(" ")[1]!);
    assertEquals(collectionsOf(load(new Notes(), path, { at: time })).notes.get("only"), "bad");
    const { more, versions } = JSON.parse(await run(0, `kv history lasting --json --from ${path}`.split(" ")));
    assertEquals([more, versions[0].base64, versions[0].flags], [false, "/w==", "7"]);
    await run(1, ["kv", "history", "expiring", "--from", path]);
  });

  await t.step("load takes a revision, and refuses an unset variable", () => {
    assertEquals(collectionsOf(load(new Notes(), path, { at })).notes.get("only"), "good");
    assertThrows(() => load(new Notes(), path, { at: undefined as never }), TypeError, "at is undefined");
  });

  await t.step("restore --at reproduces the backup that was taken at that revision", async () => {
    await kv.delete("lasting");
    const printed = await run(0, ["restore", path, "--at", `${at}`, "--overwrite", "--delete"]);
    assertStringIncludes(printed, `using revision ${at} of `);
    const { values, binary, flags } = JSON.parse(await cluster.backup());
    assertEquals({ values, binary, flags }, { values: good.values, binary: good.binary, flags: { lasting: "7" } });
  });

  await t.step("verify reports an intact archive with one period of revisions", async () => {
    assertMatch(
      await run(0, ["verify", path]),
      /is an intact archive.*\nholds: .*\nperiod 1: .*\n {2}revisions .*\nage: .*; it is complete up to \d/,
    );
  });
});

longTest("an archive keeps its data if the cluster restarts empty, and recover can restore that data", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { servers, run } = cluster;
  const path = `${servers.directory}/archive.db`;
  await using follower = follow(await servers.client(), path, { keepMs: 1 });
  await cluster.client.kv.put("k", "precious");
  await follower.caughtUp();
  for (const name of ["A", "B"]) await servers.stop(name);
  Deno.removeSync(`${servers.directory}/test`, { recursive: true });
  await Promise.all(["A", "B"].map((name) => servers.start(name)));
  await until("the follower warns", () => follower.notes.some((note) => note.includes("recovered or re-created")));
  await (await servers.client()).kv.put("other", "1");
  await follower.caughtUp();
  assertMatch(await run(0, ["verify", path]), /gap: .*, and then another cluster\nperiod 2/);
  const [, at] = /--at (\S+) for the one/.exec(await run(2, ["restore", path, "--overwrite", "--delete"]))!;
  await cluster.recover("--from", path, "--at", at!);
  assertEquals(await cluster.values(), { k: "precious" });
});

longTest("a follower with a wrong clock neither backdates a change nor prunes it", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { servers, client } = cluster;
  await Promise.all([-2, 2].map(async (hours) => {
    const options = { clock: () => Date.now() + hours * HOUR_MS, keepMs: HOUR_MS };
    await using follower = follow(await servers.client(), `${servers.directory}/${hours}.db`, options);
    await follower.caughtUp();
    // The nodes round their time.
    const before = new Date(Date.now() - 1).toISOString();
    for (const value of "123") {
      await client.kv.put(`k${hours}`, value);
      await follower.caughtUp();
    }
    const sql = `SELECT value FROM _versions WHERE key = 'k${hours}' AND time >= '${before}' ORDER BY position`;
    assertEquals(follower.query(sql).join(""), "123");
  }));
});

longTest(
  "a follower notices a cluster whose disks were rolled back, and that has used its revisions again",
  async () => {
    await using cluster = await start(undefined, undefined, 2);
    const { servers, servers: { directory } } = cluster;
    const replaceFiles = async (from: string, to: string) => {
      for (const name of ["A", "B"]) await servers.stop(name);
      rmSync(`${directory}/${to}`, { recursive: true, force: true });
      cpSync(`${directory}/${from}`, `${directory}/${to}`, { recursive: true });
      await Promise.all(["A", "B"].map((name) => servers.start(name)));
    };
    const write = async (keys: string) => {
      const { kv } = await servers.client();
      for (const key of keys) assertEquals((await kv.put(key, "", { timeoutMs: HANG_MS })).outcome, "chosen");
    };
    await replaceFiles("test", "snapshot");
    {
      await using follower = follow(await servers.client(), `${directory}/archive.db`);
      await follower.caughtUp();
      await write("xy");
      await follower.caughtUp();
    }
    await replaceFiles("snapshot", "test");
    await write("abcdefgh");
    await using follower = follow(await servers.client(), `${directory}/archive.db`);
    await follower.caughtUp();
    assertEquals(follower.query("SELECT key FROM _items WHERE deleted_at IS NULL ORDER BY key").join(""), "abcdefgh");
    assertStringIncludes(follower.notes.join(), "continuing after");
    assertStringIncludes(await cluster.run(0, ["verify", `${directory}/archive.db`]), "and then another cluster");
  },
);

longTest("a follower needs only a token that may read its prefix", async () => {
  await using cluster = await startWithTokens({ all: { read: [""] }, some: { read: ["a/"] } });
  const { servers: { directory }, library } = cluster;
  await using all = follow(await library("all"), `${directory}/all.db`);
  await using some = follow(await library("some"), `${directory}/some.db`, { prefix: "a/" });
  await using denied = follow(await library("some"), `${directory}/denied.db`);
  assert("denied" in (await assertRejects(() => denied.ended, ReadError)).failure);
  await Promise.all([all.caughtUp(), some.caughtUp()]);
  for (const line of ["a/1 x", "b/1 y", "a/2 z --ttl 1h"]) await cluster.run(`kv put ${line}`);
  await Promise.all([all.caughtUp(), some.caughtUp()]);
  assertEquals([all, some].map(({ query }) => query("SELECT key FROM _items ORDER BY key").join()), ["a/1,b/1", "a/1"]);
  assertEquals([all, some].map(({ query }) => query(`SELECT 1 FROM (${SPANS}) WHERE NOT is_exact`)), [[], []]);
});

systemTest("backup --follow refuses options that would lose data or have no effect", async () => {
  const errors = {
    "backup a.db --follow --keep 30": "whole hours or days",
    "backup a.db --follow --keep 6m": "whole hours or days",
    "backup a.db --follow --keep 0d": "--keep is",
    "backup a.db --keep 30d": "--keep needs --follow",
    "backup a.db --follow --local": "--local",
    "backup - --follow": "needs a file",
    "recover A --at latest": "--at needs --from",
  };
  await using servers = new Servers();
  const PAXOS_CONFIG = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(PAXOS_CONFIG, JSON.stringify({ cluster: "test", nodes: servers.nodes }));
  for (const [line, error] of Object.entries(errors)) {
    const { code, noted } = await paxos(line.split(" "), new FakeTerminal(null, { PAXOS_CONFIG }));
    assertStringIncludes(noted.join(), error);
    assertEquals(code, 2, line);
  }
});

longTest("a follower that starts during a query waits for it, and stores the writes of that time", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { servers, servers: { directory } } = cluster;
  const path = `${directory}/archive.db`;
  {
    await using first = follow(await servers.client(), path);
    await first.caughtUp();
  }
  const query = new DatabaseSync(path, { readOnly: true });
  query.exec("BEGIN; SELECT * FROM _status");
  const follower = new PaxosProcess(["backup", "--follow", path, "--config", `${directory}/paxos.json`], () => {});
  await using _ = { [Symbol.asyncDispose]: async () => void await follower.kill() };
  await follower.line(/still waiting: another program is reading/);
  await cluster.client.kv.put("meanwhile", "1", { timeoutMs: HANG_MS });
  query.close();
  await follower.line(/continuing after/);
  assertEquals(await follower.kill("SIGTERM"), 0);
  await cluster.run(0, ["kv", "history", "meanwhile", "--from", path]);
});

longTest("on a full disk the follower exits with an error, and later continues without a gap", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { servers: { directory }, client: { kv } } = cluster;
  const paxos = launcherCommand();
  const command = `${paxos} backup --follow ${directory}/small/archive.db --config ${directory}/paxos.json`;
  const script = `cd ${directory}; mkdir small; mount -t tmpfs -o size=1m none small
    ${command}; echo "exit code $?"; ${paxos} verify small/archive.db; cp small/* .; echo copied`;
  const shell = new PaxosProcess([], () => {}, {}, { command: "unshare", args: ["-rm", "sh", "-c", script] });
  await shell.line(/following from/);
  for (const value of "abc") await kv.put("large", value.repeat(500_000));
  await shell.exited;
  assertMatch(shell.tail, /disk is full\. It keeps what it has.*\nexit code 1\n.* is an intact archive/);
  await using follower = follow(await cluster.servers.client(), `${directory}/archive.db`);
  await follower.caughtUp();
  assertEquals(follower.query("SELECT substr(value, 1, 1) FROM _versions ORDER BY position").join(""), "abc");
}, { needs: [succeeds("mount namespaces", "unshare", "-rm", "true")] });
