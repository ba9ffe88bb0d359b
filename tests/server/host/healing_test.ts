// Real servers that start from damaged files.
import { readJournals } from "../../../src/node/log/replay.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { quoted } from "../../../src/system/platform/shell.ts";
import type { Machine, OpenMode } from "../../../src/system/storage/atomic_file.ts";
import { emptyJournal } from "../../../src/system/storage/journal_file.ts";
import { LogDirectories, logDirectory } from "../../../src/system/storage/log_directory.ts";
import { readState } from "../../../src/system/storage/saved_state.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

const NAMES = ["A", "B", "C"];

/** Changes a letter of a value in the journal of a stopped node, in this many of the places that have it. */
function damageValue(servers: Servers, name: string, value: string, copies = Infinity): void {
  const files = new LogDirectories(servers.stateFile(name));
  const { checkpoint } = readState(files.statePath)!;
  let count = 0;
  for (const file of readJournals(checkpoint, files).names) {
    const path = files.pathOf(checkpoint.log!.directory, file);
    const text = Deno.readTextFileSync(path);
    Deno.writeTextFileSync(path, text.replaceAll(value, () => count++ < copies ? `?${value.slice(1)}` : value));
  }
  assert(count > 0, `node ${name} has not saved the value`);
}

async function startWithValue(servers: Servers): Promise<void> {
  await Promise.all(NAMES.map((name) => servers.start(name)));
  await servers.admitted(...NAMES);
  assertEquals((await (await servers.client()).kv.put("key", "precious")).outcome, "chosen");
  const hasValue = (name: string) => servers.running.get(name)!.node.state.store.read("key") === "precious";
  await servers.until("all nodes have the value", () => NAMES.every(hasValue));
}

const warningsOf = ({ events }: Servers, node: string) =>
  events.flatMap(([name, event]) => name === node && event.kind === "trouble" ? [event.text] : []).join("\n");

systemTest(
  "a node with a damaged journal or state file keeps only the latest, and heals under a new storage ID",
  async () => {
    await using servers = new Servers();
    await startWithValue(servers);
    const path = servers.stateFile("C");
    const inJournal = () => damageValue(servers, "C", "precious");
    const inStateFile = () => Deno.writeFileSync(path, new Uint8Array(8192));
    for (const damage of [inJournal, inJournal, inStateFile, inStateFile, inJournal]) {
      const { storageId } = servers.running.get("C")!.node.membership.voter;
      await servers.stop("C");
      const directory = logDirectory(
        path,
        damage === inJournal ? readState(path)!.checkpoint.log!.directory : "damaged",
      );
      damage();
      const damaged = Deno.readFileSync(path);
      const { node } = await servers.start("C");
      await servers.until("C has a vote", () => node.hasVote);
      assert(node.membership.voter.storageId !== storageId);
      assertEquals(node.state.store.read("key"), "precious");
      assertEquals(Deno.readFileSync(`${path}.damaged-1`), damaged);
      assertStringIncludes(warningsOf(servers, "C"), `has kept it as ${path}.damaged-1`);
      assertEquals(new LogDirectories(path).otherDirectories(node.membership.voter.storageId), [directory]);
    }
  },
);

systemTest("a node that is damaged again before it has its data back deletes nothing that it has kept", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await Promise.all(NAMES.map((name) => servers.stop(name)));
  const path = servers.stateFile("C");
  const directory = logDirectory(path, readState(path)!.checkpoint.log!.directory);
  damageValue(servers, "C", "precious");
  const namesInLog = () => [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
  const kept = [Deno.readFileSync(path), namesInLog()];
  for (let count = 0; count < 3; count++) {
    await servers.start("C");
    await servers.stop("C");
    assertEquals([Deno.readFileSync(`${path}.damaged-1`), namesInLog()], kept);
    Deno.writeFileSync(path, new Uint8Array(8192));
  }
});

systemTest("a healing that is interrupted and repeated keeps the log of an unreadable state file", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await Promise.all(NAMES.map((name) => servers.stop(name)));
  const path = servers.stateFile("C");
  Deno.writeFileSync(path, new Uint8Array(8192));
  const renameSync = (from: string, to: string) => {
    if (to === path) throw new Error("interrupted");
    Deno.renameSync(from, to);
  };
  await assertRejects(() => servers.start("C", { machine: { files: { ...Deno, renameSync }, os: Deno.build.os } }));
  await servers.start("C");
  assert(new LogDirectories(path).list("damaged").length > 0);
});

/** Returns a host whose disk cannot read the first block of the files that match, as long as they are not replaced. */
function hostWithBadBlocks(statePath: string, pattern: RegExp): Machine {
  const paths = [
    statePath,
    ...new LogDirectories(statePath).otherDirectories().flatMap((directory) =>
      [...Deno.readDirSync(directory)].map(({ name }) => `${directory}/${name}`)
    ),
  ];
  // The links keep the inode numbers from being reused.
  const bad = paths.filter((path) => pattern.test(path)).map((path) => {
    Deno.linkSync(path, `${path}.bad`);
    return Deno.statSync(path).ino;
  });
  assert(bad.length > 0);
  const check = (path: string, offset: number) => {
    if (offset >= 4096 || !bad.includes(Deno.statSync(path).ino)) return;
    throw Object.assign(new Error("Input/output error (os error 5)"), { code: "EIO" });
  };
  const readFileSync = (path: string) => (check(path, 0), Deno.readFileSync(path));
  const openSync = (path: string, mode?: OpenMode) => {
    const file = Deno.openSync(path, mode);
    const read = file.readSync.bind(file);
    file.readSync = (buffer) => (check(path, file.seekSync(0, Deno.SeekMode.Current)), read(buffer));
    return file;
  };
  return { files: { ...Deno, openSync, readFileSync }, os: Deno.build.os };
}

systemTest("a block that cannot be read is damage: a node heals from its peers", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await servers.stop("C");
  const { node } = await servers.start("C", { machine: hostWithBadBlocks(servers.stateFile("C"), /\.log\//) });
  await servers.until("C has a vote", () => node.hasVote);
  assertEquals(node.state.store.read("key"), "precious");
  assertStringIncludes(warningsOf(servers, "C"), "has kept it as");
});

systemTest("a state file that cannot be read for a while is kept whole when its node heals", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await servers.stop("C");
  const path = servers.stateFile("C");
  damageValue(servers, "C", "precious");
  const original = Deno.readFileSync(path);
  await servers.start("C", { machine: hostWithBadBlocks(path, /C\.json$/) });
  assert(Deno.readFileSync(`${path}.damaged-1`).every((byte, at) => byte === original[at]));
});

systemTest("a block that cannot be read is damage: a lone node uses the second copy of each file", async () => {
  await using servers = new Servers();
  const config = { nodes: { A: servers.nodes.A! } };
  await servers.start("A", { config });
  assertEquals((await (await servers.client()).kv.put("key", "precious", { node: "A" })).outcome, "chosen");
  await servers.stop("A");
  const machine = hostWithBadBlocks(servers.stateFile("A"), /\.json$/);
  assertEquals((await servers.start("A", { config, machine })).node.state.store.read("key"), "precious");
});

systemTest("a lone node whose state file is missing refuses to start until its log is deleted too", async () => {
  await using servers = new Servers();
  const config = { nodes: { A: servers.nodes.A! } };
  await servers.start("A", { config });
  assertEquals((await (await servers.client()).kv.put("key", "precious", { node: "A" })).outcome, "chosen");
  await servers.stop("A");
  const path = servers.stateFile("A");
  const [directory] = new LogDirectories(path).otherDirectories();
  Deno.renameSync(path, `${path}.moved`);
  await assertRejects(() => servers.start("A", { config }), StateError, `rm -r ${quoted(directory!)}`);
  Deno.renameSync(`${path}.moved`, path);
  assertEquals((await servers.start("A", { config })).node.state.store.read("key"), "precious");
  await servers.stop("A");
  Deno.removeSync(path);
  Deno.removeSync(directory!, { recursive: true });
  // A kill during the first start leaves this.
  Deno.mkdirSync(directory!);
  Deno.writeFileSync(`${directory}/1-journal.json`, emptyJournal());
  assertEquals((await servers.start("A", { config })).node.state.store.read("key"), null);
});

systemTest("a node whose state file is missing is readmitted even if its log cannot be opened", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await servers.stop("C");
  const path = servers.stateFile("C");
  const [directory] = new LogDirectories(path).otherDirectories();
  Deno.removeSync(path);
  const openSync = (file: string, mode?: OpenMode) => {
    if (file.startsWith(directory!)) throw Object.assign(new Error("Input/output error (os error 5)"), { code: "EIO" });
    return Deno.openSync(file, mode);
  };
  const { node } = await servers.start("C", { machine: { files: { ...Deno, openSync }, os: Deno.build.os } });
  await servers.until("C has a vote", () => node.hasVote);
  assertEquals(node.state.store.read("key"), "precious");
});

async function assertNoEmptyCluster(harm: (servers: Servers, name: string) => void): Promise<void> {
  await using servers = new Servers();
  await startWithValue(servers);
  await Promise.all(NAMES.map((name) => servers.stop(name)));
  for (const name of NAMES) harm(servers, name);
  for (const _ of ["first start", "restart"]) {
    const nodes = (await Promise.all(NAMES.map((name) => servers.start(name)))).map(({ node }) => node);
    const hearsAll = ({ peers, membership }: typeof nodes[0]) => peers.every((peer) => membership.heartbeats.of(peer));
    await servers.until("the nodes hear each other", () => nodes.every(hearsAll));
    for (const { membership: { bootstrap } } of nodes) {
      assertEquals(bootstrap.heartbeatFields(), {});
      bootstrap.create();
      assertStringIncludes(bootstrap.whyWaiting.next!, "paxos recover");
    }
    assertEquals(nodes.map(({ instanceNumber }) => instanceNumber), [0, 0, 0]);
    await Promise.all(NAMES.map((name) => servers.stop(name)));
  }
}

systemTest(
  "nodes that are all damaged create no empty cluster, even after a restart or on request",
  () => assertNoEmptyCluster((servers, name) => damageValue(servers, name, "precious")),
);

systemTest(
  "nodes that have all lost their state files, but not their logs, create no empty cluster",
  () => assertNoEmptyCluster((servers, name) => Deno.removeSync(servers.stateFile(name))),
);

systemTest("a state file that was moved without its directory is refused, and stays as it is", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await servers.stop("C");
  const path = servers.stateFile("C");
  const directory = logDirectory(path, readState(path)!.checkpoint.log!.directory);
  Deno.renameSync(directory, `${directory}.elsewhere`);
  await assertRejects(() => servers.start("C"), StateError, "bring that directory too");
  Deno.renameSync(`${directory}.elsewhere`, directory);
  assertEquals((await servers.start("C")).node.state.store.read("key"), "precious");
});

systemTest("a lone node starts from its second copy, and refuses to start if both are damaged", async () => {
  await using servers = new Servers();
  const config = { nodes: { A: servers.nodes.A! } };
  await servers.start("A", { config });
  const client = await servers.client();
  assertEquals((await client.kv.put("key", "precious", { node: "A" })).outcome, "chosen");
  await servers.stop("A");
  damageValue(servers, "A", "precious", 1);
  const { generation } = readState(servers.stateFile("A"))!.checkpoint.log!;
  assertEquals((await servers.start("A", { config })).node.state.store.read("key"), "precious");
  assertStringIncludes(warningsOf(servers, "A"), "journal.json is damaged");
  await servers.until(
    "A has new files",
    () => readState(servers.stateFile("A"))!.checkpoint.log!.generation > generation,
  );
  await servers.stop("A");
  damageValue(servers, "A", "precious");
  await assertRejects(() => servers.start("A", { config }), StateError, "paxos recover A --from FILE");
});
