import { load } from "../../src/embed/run_node.ts";
import { action, collection, machine, setTime } from "../../src/machine/machine.ts";
import type { Row } from "../../src/store/steps.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { FINAL, Post, recording, StandalonePost, START_MS } from "../machine/actions/post.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { fileOf, start } from "./backup_cluster.ts";
import { paxos } from "./fake_terminal.ts";

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const HOLD = "--hold-actions";
const REPLACE = ["--overwrite", "--delete"];
const HEADER = { key: "_machine/", value: '{"name":"post","version":1}' };

const Sweeper = machine({
  name: "post",
  collections: { log: collection<number, string>() },
  actions: { mail: action<string>() },
  commands: {
    order: (_, { inMs = 0 }: { inMs?: number }, { now, timers }) => [timers.schedule(now + inMs, "mail", "hi")],
    sweep: ({ log }) => log.set(log.count(), "swept"),
  },
  queries: { log: ({ log }) => log.scan().map(([, text]) => text) },
  recurring: { sweep: { everyMs: HOUR_MS } },
});

function postAt(now: number, machine: StandalonePost["machine"] = new Post()): StandalonePost {
  const post = new StandalonePost(machine);
  post.wait(now - post.now);
  return post;
}

function valuesOf({ machine }: StandalonePost): Record<string, string> {
  const rows = (machine.save() as Row[]).map(([key, value]) => [key, value]);
  return { [HEADER.key]: HEADER.value, ...Object.fromEntries(rows) };
}

const backupOf = (post: StandalonePost): string => fileOf(valuesOf(post), { backup_machine: "post" });

/** Loads a backup of the machine at `START_MS`. */
function reloaded(old: StandalonePost, holdActions = false): { post: StandalonePost; warnings: string } {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/backup.json`;
  Deno.writeTextFileSync(path, backupOf(old));
  const { warn } = console;
  using _ = { [Symbol.dispose]: () => void (console.warn = warn) };
  let warnings = "";
  console.warn = (text) => warnings += text;
  const machine = load(new (Object(old.machine).constructor)(), path, { now: START_MS, holdActions });
  return { post: new StandalonePost(machine), warnings };
}

/** Returns a machine with a failed, a running and two waiting actions, and one of another name. */
function busyAt(now: number): StandalonePost {
  const post = new StandalonePost();
  // The clock of a machine cannot go back, and the test may run before `START_MS`.
  setTime(post.machine = new Post(), post.now = now);
  post.finish(post.begin(), FINAL);
  post.begin();
  post.order({ count: 2 });
  post.order({ name: "ping" });
  return post;
}

async function startPost(from?: string) {
  const cluster = await start(Post, from, 2);
  const send = (name: string, argument: object) => cluster.client.propose(JSON.stringify([name, argument]));
  const claim = async (): Promise<number | undefined> => {
    const claimed = await send(".actions.claim", { name: "mail", limit: 9 });
    return claimed.outcome === "chosen" ? JSON.parse(claimed.result!).actions.length : undefined;
  };
  return { ...cluster, send, claim };
}

systemTest("a restore holds the actions of another cluster until they are released", async (t) => {
  await using cluster = await startPost();
  const { restore, run, claim, send } = cluster;
  const old = busyAt(Date.now() - HOUR_MS);
  const backup = backupOf(old);

  await t.step("restore --dry-run and kv import count the backup's actions by name", async () => {
    const text = await restore(0, backup, "--dry-run");
    assertStringIncludes(text, "would be held, so no worker would get them: 4 mail, 1 ping");
    assertStringIncludes(text, "machine retry --all --state held");
    const [json] = (await run(0, ["kv", "import", "-", "--dry-run", "--json"], backup)).split("\n");
    const counts = (name: string, held: number) => ({ name, runnable_count: 0, held_count: held });
    assertEquals(JSON.parse(json!).actions, [counts("mail", 4), counts("ping", 1)]);
  });

  await t.step("an interrupted restore gives workers no actions, and can be repeated to hold them", async () => {
    const killed = cluster.restorer();
    killed.check((await cluster.client.status("A"))!.machine!, HEADER);
    await killed.close();
    const written = Object.entries(valuesOf(old)).filter(([key]) => key.includes("actions/"));
    await killed.txn(written.map(([key, value]) => ({ op: "set", key, value })));
    assertEquals(await claim(), undefined);
    const text = await restore(0, backup);
    assertStringIncludes(text, "no worker will get them: 4 mail, 1 ping");
    assertStringIncludes(text, "machine retry --all --state held");
    assert(!text.includes("index rows"), text);
    assertEquals(await claim(), 0);
    assertStringIncludes(await run(1, ["doctor"]), "5 actions are held");
    assertStringIncludes(await run(0, ["status"]), "5 actions are held");
  });

  await t.step("held actions stay held after a repeated restore, and in a later backup", async () => {
    // Only the layout differs, in which the nodes have recorded their build.
    assertStringIncludes(await restore(0, backup), "replaced _machine/.layout\nwrote 1 key");
    assertStringIncludes(await restore(0, await cluster.backup(), ...REPLACE), "no worker will get them");
    assertEquals(await claim(), 0);
  });

  await t.step("held actions can be released or cancelled, and another restore holds them again", async () => {
    await send(".timers.retry", { state: "held", name: "mail" });
    assertEquals(await claim(), 3);
    assertStringIncludes(await run(0, ["machine", "actions", "--state", "failed"]), "no such address");
    await send(".timers.cancel", { state: "held" });
    assert(!(await run(0, ["status"])).includes("held"));
    await restore(0, backup, ...REPLACE);
    assertEquals(await claim(), 0);
  });
});

const AHEAD = { inMs: HOUR_MS };

systemTest("a rollback holds what was due, and all work only with --hold-actions", async () => {
  await using cluster = await startPost();
  const { restore, run, send } = cluster;
  for (const order of [{}, AHEAD, { name: "record", ...AHEAD }]) await send("order", order);
  const backup = await cluster.backup();
  const counts = async (...flags: string[]) => {
    const { actions, timers } = JSON.parse((await restore(0, backup, "--json", ...flags)).split("\n")[0]!);
    return { actions, timers };
  };
  const due = { actions: [{ name: "mail", runnable_count: 1, held_count: 1 }], timers: undefined };
  // The stored items differ from those that it writes only in their holds, so it needs no --overwrite.
  assertEquals(await counts(), due);
  assertEquals(await cluster.claim(), 0);
  assertEquals(await counts(HOLD), {
    actions: [{ name: "mail", runnable_count: 0, held_count: 2 }],
    timers: [{ name: "record", held_count: 1 }],
  });
  assertStringIncludes(await restore(0, backup, HOLD), "the actions that they lead to will be held: 1 record");
  assertStringIncludes(await run(0, ["machine", "timers", "--state", "held"]), "record");
  assertStringIncludes(await run(0, ["machine", "timers"]), "pending, held");
  assertEquals(await counts(), due);
  await run(1, ["machine", "timers", "--state", "held"]);
});

systemTest(
  "a rollback goes by the cluster's time once the machine is closed, and not by this host's clock",
  async () => {
    await using cluster = await startPost();
    const { client } = cluster;
    await cluster.send("order", AHEAD);
    const items = Object.entries(await cluster.values()).map(([key, value]) => ({ key, value }));
    await using restore = cluster.restorer();
    restore.check((await client.status("A"))!.machine!, HEADER);
    const status = client.status.bind(client);
    client.status = async (...given) => {
      const found = await status(...given);
      return found && restore.isClosed ? { ...found, clockMs: Date.now() + 2 * HOUR_MS } : found;
    };
    await restore.prepare({ count: items.length, items: () => items }, false, { savedBy: client.clusterId });
    assertEquals(restore.work!.actions, [{ name: "mail", runnable: 0, held: 1 }]);
  },
);

systemTest("recover holds what was due in a backup, and all of it if the cluster is unknown", async () => {
  await using cluster = await startPost();
  const path = `${cluster.servers.directory}/backup.json`;
  const old = busyAt(Date.now() - 60_000);
  old.order(AHEAD);
  const dryRun = (...flags: string[]) => cluster.run(0, ["recover", "A", "--from", path, "--dry-run", ...flags]);
  Deno.writeTextFileSync(path, backupOf(old));
  assertStringIncludes(await dryRun(), "5 mail, 1 ping");
  Deno.writeTextFileSync(
    path,
    fileOf(valuesOf(old), { backup_machine: "post", cluster: "test", cluster_id: "original" }),
  );
  assertStringIncludes(await dryRun(HOLD), "5 mail, 1 ping");
  assertStringIncludes(await dryRun(), "4 mail, 1 ping");
  await cluster.recover("--from", path);
  assertEquals(await cluster.claim(), 0);
  assertEquals((await cluster.values())["_machine/.salt"], "original");
  await cluster.send(".timers.retry", { state: "held" });
  assertEquals(await cluster.claim(), 3);
});

systemTest("recover holds what was due in a state file, unless it has the files of a majority", async () => {
  await using cluster = await startPost();
  const { servers } = cluster;
  for (const order of [{ count: 2 }, AHEAD]) await cluster.send("order", order);
  assertEquals(await cluster.claim(), 2);
  await cluster.send("order", {});
  const { clusterId } = cluster.client;
  await Promise.all([...servers.running.keys()].map((name) => servers.stop(name)));
  const held = async (...args: string[]) =>
    /get them: (.*)/.exec(await cluster.run(0, ["recover", "A", "--dry-run", ...args]))?.[1];
  const oneFile = ["--from", `${servers.directory}/test/A.json`];
  assertEquals([await held(), await held(HOLD), await held(...oneFile)], [undefined, "4 mail", "3 mail"]);
  await cluster.recover(...oneFile);
  assertEquals((await cluster.values())["_machine/.salt"], clusterId);
  const worker = await servers.client();
  const claim = async (): Promise<number> =>
    JSON.parse(Object(await worker.propose('[".actions.claim",{"name":"mail","limit":9}]')).result).actions.length;
  assertEquals(await claim(), 0);
  await cluster.run(0, ["machine", "retry", "--all", "--state", "held"]);
  assertEquals(await claim(), 3);
});

for (const source of ["a backup", "the state files of a majority"]) {
  longTest(`recover under another cluster name holds all of ${source}, and shares no IDs with it`, async () => {
    await using cluster = await startPost();
    const { servers: production } = cluster;
    for (const order of [{}, AHEAD]) await cluster.send("order", order);
    await cluster.recover("--hold-actions");
    await production.admitted("A", "B");
    await cluster.run(0, ["machine", "retry", "--all", "--state", "held"]);
    assert("_machine/.salt" in await cluster.values());
    const backup = `${production.directory}/backup.json`;
    await cluster.run(0, ["backup", backup]);
    for (const name of "AB") await production.stop(name);

    await using staging = new Servers("staging", undefined, 1);
    const config = `${staging.directory}/paxos.json`;
    Deno.writeTextFileSync(config, JSON.stringify({ cluster: "staging", nodes: staging.nodes, stateDir: "." }));
    const files = source === "a backup" ? [backup] : [production.stateFile("A"), production.stateFile("B")];
    const { noted } = await paxos(["recover", "A", "--config", config, ...files.flatMap((file) => ["--from", file])]);
    assertStringIncludes(noted.join("\n"), "no worker will get them: 2 mail");
    const { node } = await staging.start("A", { createMachine: () => new Post() });
    assertEquals(node.state.store.read("_machine/.salt"), null);
  });
}

longTest("recover holds all of a backup that was made over HTTP, and keeps its IDs", async () => {
  await using cluster = await startPost();
  const { servers } = cluster;
  for (const order of [{}, AHEAD]) await cluster.send("order", order);
  const backup = `${servers.directory}/backup.json`;
  await cluster.run(0, ["backup", backup]);
  const { backup_checksum: _, ...saved } = JSON.parse(Deno.readTextFileSync(backup));
  Deno.writeTextFileSync(backup, JSON.stringify({ ...saved, cluster: "unnamed" }));

  for (const name of ["test", "unnamed"]) {
    await using next = new Servers(name, undefined, 1);
    const config = `${next.directory}/paxos.json`;
    Deno.writeTextFileSync(config, JSON.stringify({ cluster: name, nodes: next.nodes, stateDir: "." }));
    const { noted } = await paxos(["recover", "A", "--config", config, "--from", backup]);
    assertStringIncludes(noted.join("\n"), "no worker will get them: 2 mail");
    const { node } = await next.start("A", { createMachine: () => new Post() });
    assertStringIncludes(node.state.store.read("_machine/.salt")!, saved.cluster_id);
  }
});

systemTest("load can hold actions, and a released action keeps its due time", () => {
  const old = busyAt(START_MS);
  old.order({ inMs: HOUR_MS });
  const { post } = reloaded(old, true);
  assertEquals(post.states().sort(), ["held", "held", "held", "held", "held", "held"]);
  assertEquals(post.claim(), []);
  post.do(".timers.retry", { state: "held" });
  assertEquals(post.claim({ limit: 9 }).length, 3);
});

systemTest("restore and recover do not wait for the old cluster's wrong clock", async () => {
  const backup = backupOf(busyAt(Date.now() + YEAR_MS));
  await using cluster = await startPost(backup);
  const claimsOnRelease = async () => {
    assertEquals(await cluster.claim(), 0);
    await cluster.send(".timers.retry", { state: "held" });
    return await cluster.claim();
  };
  assertEquals(await claimsOnRelease(), 3);
  assertStringIncludes(await cluster.restore(0, backup, ...REPLACE), "about 365 days ahead");
  assertEquals(await claimsOnRelease(), 3);
});

systemTest("a restore reschedules work that was due by the old cluster's fast clock, and keeps later work", () => {
  const old = postAt(START_MS + YEAR_MS);
  const claims = ["paused", "released", "failed", "kept", "result"].map((text) => old.begin({ text }));
  const [paused, released, failed, kept, result] = claims;
  old.order({ text: "delayed", inMs: 5 });
  old.order({ text: "later", inMs: HOUR_MS });
  old.order({ name: "record", text: "later timer", inMs: HOUR_MS });
  old.order({ name: "record", text: "failed timer" });
  old.do("setBroken", true);
  old.finish(kept!, recording("kept"));
  assertThrows(() => old.wait(10), Error, "broken");
  old.do("setBroken", false);
  old.finish(paused!, { error: "again" });
  old.finish(failed!, FINAL);
  old.finish(released!, { release: true });
  old.finish(result!, recording("result"));
  const later = old.listed().filter(({ call }) => String(call[1]).startsWith("later"));

  const { post } = reloaded(old);
  assertEquals(post.log(), ["result"]);
  post.do(".timers.retry", { state: "failed" });
  assertEquals(post.log().slice(1).sort(), ["failed timer", "kept"]);
  const claimed = post.claim({ limit: 9 }).map(({ argument }) => argument);
  assertEquals(claimed.sort(), ["delayed", "failed", "paused", "released"]);
  assertEquals(post.listed({ state: "pending" }), later);
});

systemTest("a restored action runs soon if a worker released it while the old cluster's clock was ahead", () => {
  const old = postAt(START_MS + YEAR_MS);
  const claim = old.begin();
  old.wait(1000);
  old.finish(claim, { release: true });
  assertEquals(reloaded(old).post.claim().map(({ id }) => id), [claim.id]);
});

systemTest("a result command rescheduled by a restore can still be cancelled by its action's ID", () => {
  const old = postAt(START_MS + YEAR_MS);
  const claim = old.begin();
  old.do("setBroken", true);
  old.finish(claim, recording("kept"));
  assertThrows(() => old.wait(1), Error, "broken");
  const { post } = reloaded(old);
  assertEquals(post.do("cancel", claim.id), true);
  assertEquals(post.listed(), []);
});

systemTest("a second restore does not reschedule work because of an ID from the first cluster's fast clock", () => {
  const first = postAt(START_MS + YEAR_MS, new Sweeper());
  first.order({ inMs: HOUR_MS });
  const { post: second } = reloaded(first);
  second.order({ inMs: HOUR_MS });
  second.do(".timers.cancel", { id: second.listed({ name: "sweep" })[0]!.id });
  assertEquals(reloaded(second).post.listed(), second.listed());
});

systemTest("a restored recurring command follows the new clock, unless it may have been skipped on purpose", () => {
  const hoursToNextRun = (post: StandalonePost) => (post.listed({ name: "sweep" })[0]!.at - START_MS) / HOUR_MS;
  const { post } = reloaded(postAt(START_MS + YEAR_MS, new Sweeper()));
  assertEquals(hoursToNextRun(post), 1);
  const runs = post.log().length;
  post.wait(HOUR_MS);
  assertEquals([post.log().length, hoursToNextRun(post)], [runs + 1, 2]);

  const old = postAt(START_MS + 5 * HOUR_MS, new Sweeper());
  const doubtful = reloaded(old);
  assertEquals(hoursToNextRun(doubtful.post), 6);
  assertStringIncludes(doubtful.warnings, "the next run of sweep is more than one period ahead");
  old.order();
  assertEquals(hoursToNextRun(reloaded(old).post), 1);
});
