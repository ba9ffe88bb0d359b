// A restore in batches closes its keys until it has finished. `deno task fault restore` kills a large one.
import { readIfArchive } from "../../src/backup/archive/reader.ts";
import { RestoreRange } from "../../src/backup/closed_range.ts";
import { Loader } from "../../src/backup/load.ts";
import { planWrites } from "../../src/backup/plan.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { EVEN_IF_CLOSED } from "../../src/protocol/requests.ts";
import { ClusterLog } from "../../src/server/host/cluster_log.ts";
import { SEMAPHORE_FLAGS } from "../../src/store/rows/row.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { HttpCluster } from "../server/http/service.ts";
import { startWithTokens } from "../server/http/token_cluster.ts";
import type { Servers } from "../support/servers.ts";
import { until } from "../support/until.ts";
import { follow } from "./archive_follower.ts";
import { start } from "./backup_cluster.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";
import { collection, machine } from "../../src/machine/machine.ts";

type Values = Record<string, string>;

const REFUSAL =
  /restore or import of (all keys|the keys that begin with .*) is running or was interrupted: wait for it, or repeat/;

/** Returns 2.1 MB, which take seven batches. */
function valuesOf(day: string, prefix = "app/"): Values {
  return Object.fromEntries([..."0123456"].map((digit) => [prefix + digit, day.padEnd(300_000)]));
}

/** Does what the command does up to its first batch, and returns how to write the others. */
async function begin(client: PaxosClient, values: Values, overwrite = true) {
  const items = Object.keys(values).sort().map((key) => ({ key, value: values[key]! }));
  const source = { count: items.length, items: () => items };
  const options = { ...EVEN_IF_CLOSED, overwrite };
  const range = await RestoreRange.of(client, source, options, () => {});
  const plan = await planWrites(client, source, options);
  await range.close(plan);
  const stop = new AbortController();
  const loader = new Loader(client, options, { settled: () => stop.abort() }, undefined, range);
  assertEquals((await loader.run(plan, stop.signal))?.outcome, "unknown");
  return () => loader.run(plan);
}

function commandsAt({ directory, cluster, nodes }: Servers) {
  const config = `${directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes, stateDir: directory }));
  return async (code: number, line: string, input: Values = {}): Promise<string> => {
    const terminal = new FakeTerminal(new TextEncoder().encode(JSON.stringify(input)), { PAXOS_CONFIG: config });
    const found = await paxos(line.split(" "), terminal);
    const text = [...found.printed, ...found.noted].join("\n");
    assertEquals(found.code, code, text.slice(0, 2000));
    return text;
  };
}

async function daysAt({ kv }: PaxosClient, prefix = "app/"): Promise<string[]> {
  const found = await kv.list(prefix);
  assert(found.outcome === "value", JSON.stringify(found));
  return [...new Set(found.entries.map(({ text }) => text!.trim()))];
}

function assertClosed(outcome: object): void {
  const { cause, code, reason = "" } = outcome as Partial<Values>;
  assertEquals([cause, code], ["busy", "unavailable"]);
  assertMatch(reason, REFUSAL);
}

/** Until then, a local read may be answered from the state before the restore. */
function allCaughtUp({ running }: Servers): Promise<boolean> {
  const instances = () => Array.from(running.values(), ({ node }) => node.instanceNumber);
  const latest = Math.max(...instances());
  return until("all nodes have caught up", () => Math.min(...instances()) >= latest);
}

systemTest("nobody is served the keys of an interrupted restore until it is repeated", async (t) => {
  await using http = await HttpCluster.start({ size: 2 });
  const { servers } = http;
  const run = commandsAt(servers);
  const client = await servers.client();
  const { kv } = client;
  await run(0, "restore -", valuesOf("Tuesday"));
  await using follower = follow(await servers.client(), `${servers.directory}/archive.db`);
  await using otherFollower = follow(await servers.client(), `${servers.directory}/other.db`, { prefix: "other" });
  await otherFollower.caughtUp();
  const before = await follower.caughtUp();
  const states = kv.watch("app/", { prefix: true });
  const { nodeInstanceNumber: from } = (await states.next()).value!;
  const nextState = states.next();
  const nextValue = client.watch({ key: "app/0", from }).next();
  const nextUpdate = kv.watch("app/0", { from: before }).next();
  let woken = 0;
  for (const next of [nextState, nextValue, nextUpdate]) next.then(() => woken++);
  const held = await client.acquire("app/leader", { ttlMs: 60_000 });
  await begin(client, valuesOf("Monday"));
  await allCaughtUp(servers);
  const during = await follower.caughtUp();

  await t.step("the library's reads and writes are refused", async () => {
    const timeoutMs = 1000;
    const outcomes = await Promise.all([
      ...[kv.get("app/0"), kv.get("app/absent"), kv.get("app/6", { local: true }), kv.list("app/0"), kv.list("")],
      ...[kv.put("app/6", "x"), kv.delete("app/5"), kv.delete("a", { prefix: true })],
      kv.txn([{ op: "check", key: "app/4", ifExists: true }, { op: "set", key: "other", value: "x" }]),
      client.changes({ key: "app/0", prefix: false, after: before }),
      client.getOrQuery({ key: "*", local: true, timeoutMs }),
      client.getOrQuery({ key: "app/0", local: true, timeoutMs }),
    ]);
    outcomes.forEach(assertClosed);
    assertClosed(await client.propose("x", { key: "app/1" }));
  });

  await t.step("HTTP, Consul's API and the commands are refused", async () => {
    const transaction = [{ KV: { Verb: "get-tree", Key: "app/0" } }, { KV: { Verb: "set", Key: "other" } }];
    for (
      const [status, request, body] of [
        [503, "GET /values/app/0"],
        [503, "GET /values?prefix=app/"],
        [503, "PUT /values/app/0", "x"],
        [503, `GET /changes?key=app/0&after=${before}`],
        [500, "GET /v1/kv/app/0?stale"],
        [500, "PUT /v1/kv/app/0", "x"],
        [500, "PUT /v1/txn", JSON.stringify(transaction)],
      ] as const
    ) {
      const [method, path] = request.split(" ") as [string, string];
      const [actual, , text] = await http.ask(method, path, body ? { body } : {});
      assertEquals(actual, status, request);
      assertMatch(text, REFUSAL);
    }
    const changesAfter = (revision: number) => http.ask("GET", `/changes?prefix=app/&after=${revision}`);
    const { revision, changes } = JSON.parse((await changesAfter(before))[2]);
    assertEquals([changes.length, (await changesAfter(revision))[0]], [1, 410]);
    for (const line of ["backup -", "kv export app/"]) assertMatch(await run(3, line), REFUSAL);
    assertMatch(await run(1, "kv history app/0"), REFUSAL);
    const events = (await fetch(http.url("/events"))).body!.pipeThrough(new TextDecoderStream());
    for await (const text of events) if (text.includes('"state"')) return assertStringIncludes(text, '"redacted":true');
  });

  await t.step("the nodes report it, and stay ready", async () => {
    for (const line of ["status", "doctor"]) assertMatch(await run(1, line), /was interrupted.*"app\/"/);
    assertStringIncludes((await http.ask("GET", "/metrics"))[2], 'code="closed_keys"');
    assertEquals((await http.ask("GET", "/readyz"))[0], 200);
    const logged: string[] = [];
    new ClusterLog(servers.running.get("A")!.node, (_, text) => logged.push(text)).check();
    assertStringIncludes(logged.join(), "so the nodes refuse its range");
  });

  await t.step("other keys are served, and none of them is the row of the range", async () => {
    assertEquals((await kv.put("other", "x")).outcome, "chosen");
    assertEquals(await daysAt(client, "other"), ["x"]);
    assertEquals(await daysAt(client, "*"), []);
    assertEquals(Object(await kv.get("*")).entry, null);
    assertEquals(Object(await kv.delete("*", { prefix: true })).deletedCount, 0);
    assertClosed(await kv.get("app/0"));
  });

  await t.step("elections, locks and leases go on within the range", async () => {
    const next = client.acquire("app/leader", { ttlMs: 60_000 });
    await held.release();
    await (await next).release();
    const { lease } = Object(await kv.grant({ ttlMs: 60_000 }));
    assertEquals((await http.ask("PUT", `/v1/kv/app/lock?acquire=${lease}`, { body: "me" }))[2].trim(), "true");
    assertEquals(Object(await kv.get("app/lock")).entry.text, "me");
    assertClosed(await kv.put("app/lock", "data"));
    assertEquals(
      (await kv.txn([{ op: "set", key: "app/pool/.lock", value: "{}", flags: SEMAPHORE_FLAGS }])).outcome,
      "chosen",
    );
    assertEquals(await daysAt(client, "app/pool"), ["{}"]);
    assertEquals((await kv.delete("app/pool/.lock")).outcome, "chosen");
    await kv.txn([{ op: "set", key: "app/.lock", value: "{}", flags: SEMAPHORE_FLAGS }]);
    assertClosed(await kv.list("app/"));
    assertEquals((await kv.delete("app/.lock")).outcome, "chosen");
    assertEquals((await kv.revoke(lease)).outcome, "chosen");
  });

  await t.step("the repeat finishes it without --overwrite, and only then do watchers get its values", async () => {
    // The watcher of the prefix has seen the election begin.
    const isElected = (await nextState).value!.written[0]?.key === "app/leader";
    assertEquals([isElected, woken], [true, 1]);
    const finalState = states.next();
    await run(0, "restore -", valuesOf("Monday"));
    assertEquals(await daysAt(client), ["Monday"]);
    assertEquals([...new Set((await finalState).value!.entries.map(({ text }) => text!.trim()))], ["Monday"]);
    assertEquals(Object((await nextValue).value).value.trim(), "Monday");
    assertEquals((await nextUpdate).value!.written[0]!.text!.trim(), "Monday");
    // A follower reports the closed keys until it has learned the last decision.
    await allCaughtUp(servers);
    await run(0, "status");
  });

  await t.step("an archive has it without a gap, and no point is a mixture", async () => {
    const after = await follower.caughtUp();
    const itemsAt = (file: string, revision: number): string[] => {
      using point = readIfArchive(`${servers.directory}/${file}`, `r${revision}`, { warn() {} })!;
      return [...new Set(Array.from(point.items(), ({ value }) => value.trim()))];
    };
    assertEquals([before, during, after].map((revision) => itemsAt("archive.db", revision)), [
      ["Tuesday"],
      ["Tuesday"],
      ["Monday", "x"],
    ]);
    assertEquals(follower.query("SELECT count(*) FROM _periods"), [[1]]);
    assertEquals(follower.query("SELECT * FROM _versions WHERE store_key = '*'"), []);
    await otherFollower.caughtUp();
    assertEquals(otherFollower.query("SELECT store_key FROM _log JOIN _names n ON n.id = name"), [["other"]]);
  });
});

systemTest("the watchers of a key skip the value of an abandoned restore, but not of a finished one", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { client, client: { kv }, servers } = cluster;
  const restore = (values: Values) =>
    cluster.restore(0, JSON.stringify(values), "--overwrite", "--delete", "--prefix", "app/");
  const { resumeRevision, nodeInstanceNumber } = Object(await kv.list("app/"));
  // The watched value is small, so that the history keeps it.
  await begin(client, { ...valuesOf("Monday", "app/1"), "app/0": "Monday" });
  await restore({ "app/0": "Tuesday" });
  await kv.put("app/0", "Wednesday");
  await allCaughtUp(servers);
  const changes = await Array.fromAsync(
    firstTwo(kv.watch("app/0", { from: resumeRevision })),
    ({ written }) => written[0]?.text,
  );
  assertEquals(changes, ["Tuesday", "Wednesday"]);
  const updates = await Array.fromAsync(
    firstTwo(client.watch({ key: "app/0", from: nodeInstanceNumber })),
    (event) => Object(event).value,
  );
  assertEquals(updates, ["Tuesday", "Wednesday"]);
});

async function* firstTwo<T>(events: AsyncIterable<T>): AsyncGenerator<T> {
  let count = 0;
  for await (const event of events) {
    yield event;
    if (++count === 2) return;
  }
}

longTest("only a restore that covers an unfinished one, or kv reopen, opens its keys", async (t) => {
  await using cluster = await start(undefined, undefined, 2);
  const { client, client: { kv }, servers } = cluster;
  const run = (code: number, line: string, input: Values = {}) =>
    cluster.run(code, line.split(" "), JSON.stringify(input));

  await t.step("a restore of other keys is refused, and one that replaces all takes over", async () => {
    const resume = await begin(client, valuesOf("Monday"));
    assertMatch(await run(1, "restore - --overwrite", { "app/0": "x", "app/6": "x" }), REFUSAL);
    assertMatch(await run(1, "restore - --overwrite --delete --prefix app/0", { "app/0": "x" }), REFUSAL);
    assertMatch(await run(1, "restore - --overwrite", { ...valuesOf("x", "a"), z: "x" }), REFUSAL);
    // Neither of these would write, and the last would keep the first batch beside its own values.
    assertMatch(await run(1, "restore -", { "app/0": "Monday".padEnd(300_000) }), REFUSAL);
    assertMatch(await run(1, "restore - --dry-run", { "app/6": "x" }), REFUSAL);
    assertMatch(await run(1, "restore -", valuesOf("Tuesday")), REFUSAL);
    await run(0, "restore -", valuesOf("x", "other/"));
    assertClosed(await kv.get("app/0"));
    await run(0, "restore - --overwrite --delete --prefix app/", { "app/0": "Tuesday" });
    assertStringIncludes((await resume())!.reason, "has taken over");
    assertEquals(await daysAt(client), ["Tuesday"]);
  });

  await t.step("the repeat of a restore without --overwrite keeps other values, also in a full store", async () => {
    const values = { ...valuesOf("Monday"), "app/7": "Monday".padEnd(300_000) };
    await run(1, "restore -", values);
    await client.setQuota(Object(await client.quota()).bytes);
    await kv.txn(Object.keys(values).slice(1).map((key) => ({ op: "delete", key })));
    await begin(client, values, false);
    assertStringIncludes(await run(1, "restore -", values), "app/0 was not restored");
    assertEquals(await daysAt(client), ["Tuesday", "Monday"]);
    await client.setQuota(100_000_000);
  });

  await t.step("the range survives a recovery, and covers the unnamed value if it is the whole store", async () => {
    await client.propose("unnamed");
    await begin(client, { ...valuesOf("Friday"), z: "x" });
    await allCaughtUp(servers);
    await cluster.recover();
    await servers.admitted("A", "B");
    const client2 = await servers.client();
    assertClosed(await client2.kv.get(""));
    assertEquals((await client2.status("A"))!.value, null);
    assertEquals((await client2.quota()).outcome, "value");
    assertStringIncludes(await run(1, "kv reopen app/"), `open only together: give '' as PREFIX`);
    await cluster.run(0, ["kv", "reopen", ""]);
    assertEquals(await daysAt(client2), ["Friday", "Monday"]);
    assertStringIncludes(await run(1, "kv reopen app/"), "no restore has closed");
  });
});

systemTest("a restore undoes a write that came between its comparison and the closing of its keys", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { client, restore } = cluster;
  const values = { ...valuesOf("Monday"), "app/same": "Monday" };
  await client.kv.put("app/same", "Monday");
  const { close } = RestoreRange.prototype;
  using undo = new DisposableStack();
  undo.defer(() => void (RestoreRange.prototype.close = close));
  RestoreRange.prototype.close = async function (plan) {
    undo.dispose();
    await client.kv.txn(["app/same", "app/new"].map((key) => ({ op: "set", key, value: "late" })));
    await close.call(this, plan);
  };
  await restore(0, JSON.stringify(values), "--overwrite", "--delete", "--prefix", "app/");
  assertEquals(await daysAt(client), ["Monday"]);
});

systemTest("beside closed keys, a machine is restored at once", async () => {
  const Empty = machine({ name: "empty", collections: {}, commands: {} });
  await using cluster = await start(Empty, undefined, 2);
  const backup = await cluster.backup();
  await begin(cluster.client, valuesOf("Monday"));
  await allCaughtUp(cluster.servers);
  const printed = await cluster.restore(0, backup, "--prefix", "_machine/", "--overwrite", "--delete");
  assert(!printed.includes("still be building"), printed);
});

systemTest("Consul's check of the leader passes while all keys are closed", async () => {
  await using http = await HttpCluster.start({ size: 2 });
  await begin(await http.servers.client(), { ...valuesOf("Monday"), z: "x" });
  assertEquals((await http.ask("GET", "/v1/status/leader"))[0], 200);
});

longTest("a machine stays closed with the other keys, also at a node that has missed the restore", async () => {
  const Notes = machine({
    name: "notes",
    collections: { notes: collection<string, string>() },
    commands: { put: ({ notes }, text: string) => void notes.set("note", text) },
  });
  await using cluster = await start(Notes);
  const { client, servers, call, restore } = cluster;
  assertEquals(await call("put", "Monday"), "chosen");
  await restore(0, JSON.stringify(valuesOf("Monday")));
  const backup = await cluster.backup();
  await call("put", "Tuesday");
  await restore(0, JSON.stringify(valuesOf("Tuesday")), "--overwrite");
  await servers.stop("C");
  const { write } = RestoreRange.prototype;
  using undo = new DisposableStack();
  undo.defer(() => void (RestoreRange.prototype.write = write));
  RestoreRange.prototype.write = async function (writer, steps) {
    await write.call(this, writer, steps);
    return { outcome: "unknown", reason: "the answer was lost", node: null };
  };
  assertStringIncludes(await restore(3, backup, "--overwrite", "--delete"), "refuse all keys until");
  undo.dispose();
  await servers.start("C", { createMachine: () => new Notes() });
  await allCaughtUp(servers);
  assertClosed(await client.kv.list("_machine/", { node: "C", local: true }));
  assertEquals(await call("put", "Friday"), "not_chosen");
  await restore(0, backup, "--delete");
  assertEquals(await daysAt(client), ["Monday"]);
  assertEquals(await daysAt(client, "_machine/notes/"), ['"Monday"']);
  assertEquals(await call("put", "Friday"), "chosen");
});

systemTest("a token can close only a range that it may write, and other tokens do not learn the prefix", async () => {
  await using cluster = await startWithTokens(undefined, { size: 2 });
  const a = await cluster.library("a");
  const b = await cluster.library("b");
  const resume = await begin(a, valuesOf("Monday", "a/secret/"));
  await allCaughtUp(cluster.servers);
  const { troubles } = (await b.status("A"))!;
  assertEquals(troubles.map(({ code, text }) => [code, text.includes("secret")]), [["closed_keys", false]]);
  const range = await RestoreRange.of(b, { count: 0, items: () => [] }, { overwrite: true }, () => {});
  using plan = await planWrites(a, { count: 1, items: () => [{ key: "a/key", value: "" }] }, {
    ...EVEN_IF_CLOSED,
    overwrite: true,
  });
  await assertRejects(() => range.close(plan), Error, "may not write");
  assertEquals(await resume(), null);
  assertEquals(await daysAt(a, "a/"), ["Monday"]);
});
