// What nodes and commands say and keep after an operator's mistake.
import { cpSync, existsSync, rmSync } from "node:fs";
import type { PaxosClient } from "../../src/client/client.ts";
import { volatileFileSystemOf } from "../../src/server/host/host_gauge.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { keepState } from "../../src/system/storage/kept_state.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { REAL_HOST } from "../../src/system/storage/state_store.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers, type StartOptions } from "../support/servers.ts";
import { paxos } from "./fake_terminal.ts";

function configure(servers: Servers): string[] {
  const { cluster, nodes, directory: stateDir } = servers;
  Deno.writeTextFileSync(`${stateDir}/paxos.json`, JSON.stringify({ cluster, nodes, stateDir, join: true }));
  return ["--config", `${stateDir}/paxos.json`];
}

async function bootstrap(servers: Servers): Promise<PaxosClient> {
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  return await servers.client();
}

/** Writes through A, and waits until these nodes have learned it. */
async function write(servers: Servers, client: PaxosClient, key: string, value: string, names: string): Promise<void> {
  const result = await client.propose(value, { key, node: "A", timeoutMs: 20_000 });
  assert(result.outcome === "chosen", JSON.stringify(result));
  const knows = (name: string) => servers.running.get(name)!.node.instanceNumber > result.instanceNumber;
  await servers.until(`${names} know ${key}`, () => [...names].every(knows));
}

const logged = (servers: Servers, name: string, part: string) =>
  servers.events.some(([by, event]) => by === name && "text" in event && event.text.includes(part));

longTest(
  "after a recovery from a backup, an old node exits with code 2, and status reports its newer file",
  async () => {
    await using servers = new Servers();
    const client = await bootstrap(servers);
    const config = configure(servers);
    const file = `${servers.directory}/values.json`;
    await write(servers, client, "k", "saved", "ABC");
    assertEquals((await paxos(["backup", file, ...config])).code, 0);
    await write(servers, client, "k", "lost", "ABC");
    for (const name of "ABC") await servers.stop(name);
    // On a host of its own, B's file would not be set aside.
    Deno.renameSync(servers.stateFile("B"), `${file}.B`);
    assertEquals((await paxos(["recover", "A", "--from", file, ...config])).code, 0);
    Deno.renameSync(`${file}.B`, servers.stateFile("B"));
    await servers.start("A", { join: true });
    // Messages between nodes in different modes are dropped, but not this one.
    const error = await (await servers.start("B", { join: true, master: true })).finished;
    assertEquals(Object(error).exitCode, 2);
    assertStringIncludes(error!.message, "may have lost writes");
    assertStringIncludes(error!.message, `mv -i ${servers.stateFile("B")} `);
    const status = await paxos(["status", ...config]);
    assertEquals(status.code, 1);
    assertStringIncludes(status.printed.join("\n"), "the state file of node B goes on to");
  },
);

/** Recovers A from a backup that lacks the last write, lets B and C meet it, and stops it. */
async function replaceCluster(servers: Servers): Promise<string[]> {
  const client = await bootstrap(servers);
  const config = configure(servers);
  const file = `${servers.directory}/values.json`;
  await write(servers, client, "k", "saved", "ABC");
  assertEquals((await paxos(["backup", file, ...config])).code, 0);
  await write(servers, client, "k", "later", "ABC");
  for (const name of "ABC") await servers.stop(name);
  assertEquals((await paxos(["recover", "A", "--from", file, ...config])).code, 0);
  await servers.start("A", { join: true });
  for (const name of "BC") {
    Deno.renameSync(`${servers.stateFile(name)}.before-recovery-1`, servers.stateFile(name));
    assertEquals(Object(await (await servers.start(name, { join: true })).finished).exitCode, 2);
  }
  await servers.stop("A");
  return config;
}

const refusalOf = (servers: Servers, name: string) =>
  assertRejects(() => servers.start(name, { join: true }), ConfigurationError, "its cluster was replaced");

longTest(
  "old nodes of a recovered cluster refuse to restart until their marker files are deleted",
  async () => {
    await using servers = new Servers();
    const config = await replaceCluster(servers);
    const refusals = await Promise.all([refusalOf(servers, "B"), refusalOf(servers, "C")]);
    const markers = refusals.map(({ message }) => /run rm (\S+),/.exec(message)![1]!);
    // A full disk leaves the marker empty.
    Deno.truncateSync(markers[0]!);
    assertStringIncludes((await paxos(["doctor", "--json", ...config])).printed[0]!, `rm ${markers[0]}`);
    for (const marker of markers) Deno.removeSync(marker);
    for (const name of "BC") await servers.start(name, { join: true });
    const found = await (await servers.client()).get({ key: "k", timeoutMs: 20_000 });
    assertEquals(Object(found).value, "later");
  },
);

longTest("an old node reports its newer state file to the recovered cluster, and joins once it is moved", async () => {
  await using servers = new Servers();
  const config = await replaceCluster(servers);
  await servers.start("A", { join: true });
  const [, path, aside] = /mv -i (\S+) (\S+),/.exec((await refusalOf(servers, "B")).message)!;
  assertStringIncludes((await paxos(["status", ...config])).printed.join("\n"), "the state file of node B goes on to");
  Deno.renameSync(path!, aside!);
  const { node } = await servers.start("B", { join: true });
  await servers.until("B has joined", () => node.membership.voter.hasVote);
  assertEquals(node.state.store.read("k"), "saved");
  await servers.stop("B");
  Deno.renameSync(aside!, path!);
  await refusalOf(servers, "B");
});

/** Leaves A and B running from older copies, and C stopped with a write that they have lost. */
async function rollBackMajority(servers: Servers): Promise<PaxosClient> {
  const client = await bootstrap(servers);
  const state = `${servers.directory}/test`;
  const copy = `${servers.directory}/copy`;
  for (const key of ["a", "b", "c"]) await write(servers, client, key, "x".repeat(200_000), "ABC");
  for (const name of "ABC") await servers.stop(name);
  cpSync(state, copy, { recursive: true });
  for (const name of "ABC") await servers.start(name);
  await write(servers, client, "day", "only on C", "ABC");
  for (const name of "ABC") await servers.stop(name);
  cpSync(copy, state, { recursive: true, filter: (path) => !/\/C\.[^/]*$/.test(path) });
  for (const name of "AB") await servers.start(name);
  for (let count = 0; count < 10; count++) await write(servers, client, "after", `${count}`, "AB");
  return client;
}

longTest("a contradicted node stops with its store intact while it cannot keep a copy of it", async () => {
  await using servers = new Servers();
  const client = await rollBackMajority(servers);
  const kept = `${servers.directory}/test/C.kept`;
  const failure = async (options: StartOptions = {}) => {
    const { node, finished } = await servers.start("C", options);
    let error: Error | null = null;
    finished.then((found) => error = found);
    await servers.until("C has stopped or caught up", () => error !== null || node.state.store.read("after") === "9");
    assertEquals(node.state.store.read("day"), "only on C");
    return error!.message;
  };
  const renameSync = (from: string, to: string) => {
    if (to === kept) throw Object.assign(new Error("No space left on device"), { code: "ENOSPC" });
    Deno.renameSync(from, to);
  };
  assertStringIncludes(await failure({ machine: { ...REAL_HOST, files: { ...Deno, renameSync } } }), "No space left");
  cpSync(`${servers.directory}/copy`, kept, { recursive: true });
  // The node need not hear its peers again, whose history may have moved on.
  for (const name of "AB") await servers.stop(name);
  await assertRejects(() => servers.start("C"), ConfigurationError, `${kept} holds an earlier state`);
  for (const name of "AB") await servers.start(name);

  rmSync(kept, { recursive: true });
  // The node makes the copy as it starts, and finds it when the others contradict it again.
  await servers.start("C");
  await write(servers, client, "after", "all", "ABC");
});

longTest("a node sets its store aside if two rolled-back nodes contradict it, and recover can read it", async () => {
  await using servers = new Servers();
  const client = await rollBackMajority(servers);
  const config = configure(servers);
  const state = `${servers.directory}/test`;
  await servers.start("C");
  await write(servers, client, "after", "all", "ABC");

  const kept = `${state}/C.kept/C.json`;
  assert(readState(kept)!.state.snapshot.digest!.keys >= 4 && logged(servers, "C", kept));
  const status = await paxos(["status", ...config]);
  assertEquals(status.code, 1);
  assertStringIncludes(status.printed.join("\n"), `--from ${kept}`);
  const before = Deno.readFileSync(kept);
  assertThrows(() => keepState({ path: servers.stateFile("C"), machine: REAL_HOST }, "any"), Error, "an earlier state");
  assertEquals(Deno.readFileSync(kept), before);

  await using other = new Servers();
  assertEquals((await paxos(["recover", "A", "--from", kept, ...configure(other)])).code, 0);
  await other.start("A", { join: true });
  const found = await (await other.client()).get({ key: "day", node: "A", timeoutMs: 20_000 });
  assertEquals(Object(found).value, "only on C");

  rmSync(`${state}/C.kept`, { recursive: true });
  assert((await client.status("C"))!.troubles.every(({ code }) => code !== "kept_state"));
  assert(!existsSync(`${state}/C.kept.tmp`));
});

longTest("a removed node says how to make it a member again, each time it starts", async () => {
  await using servers = new Servers();
  await bootstrap(servers);
  assertEquals((await paxos(["remove", "C", "--timeout", "20", ...configure(servers)])).code, 0);
  assertEquals(await servers.running.get("C")!.finished, null);
  servers.events.length = 0;
  assertEquals(await (await servers.start("C")).finished, null);
  assert(logged(servers, "C", "start it with --join"));
});

longTest("recover records a valid cluster ID as the predecessor", async () => {
  const headers = [
    [{ cluster_id: "x".repeat(100) }, undefined],
    [{ cluster_id: "abc" }, [["abc", 7]]],
  ] as const;
  for (const [header, expected] of headers) {
    await using servers = new Servers();
    const file = `${servers.directory}/values.json`;
    Deno.writeTextFileSync(file, JSON.stringify({ cluster: "test", ...header, instance: 7, values: { k: "v" } }));
    assertEquals((await paxos(["recover", "A", "--from", file, ...configure(servers)])).code, 0);
    assertEquals(readState(servers.stateFile("A"))!.state.predecessors, expected);
  }
});

systemTest("recover refuses the export of a prefix", async () => {
  await using servers = new Servers();
  const file = `${servers.directory}/values.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: "test", prefix: "k", instance: 7, values: { k: "v" } }));
  const { code, noted } = await paxos(["recover", "A", "--from", file, ...configure(servers)]);
  assertEquals(code, 2);
  assertStringIncludes(noted.join(), `error: Cannot load ${file}: it has only the keys that begin with k`);
});

longTest("state on a tmpfs is a notice in the log, status and doctor, and changes no exit code", async () => {
  if (Deno.build.os !== "linux") return assertEquals(volatileFileSystemOf("."), undefined);
  assertEquals(volatileFileSystemOf("/proc"), undefined);
  await using servers = new Servers("test", "/dev/shm");
  await write(servers, await bootstrap(servers), "k", "v", "ABC");
  const text = "node A keeps its state on tmpfs, so a reboot erases it";
  await servers.until("A logs it", () => logged(servers, "A", text));
  for (const command of ["status", "doctor"]) {
    const { code, printed } = await paxos([command, ...configure(servers)]);
    assertStringIncludes(printed.join("\n"), `notice: ${text}`);
    assertEquals(code, 0);
  }
});
