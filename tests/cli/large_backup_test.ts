// `backup`, `restore` and `recover` with stores of many pages and segments.
import { writeFile } from "../../src/cli/backup/output.ts";
import { copyStore, InconsistentCopy } from "../../src/backup/store_copy.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { platform } from "../../src/system/platform/platform.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { logDirectory } from "../../src/system/storage/log_directory.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { startStore } from "../support/store.ts";
import { backupOf, bulk, keysIn, namesIn, run, succeed } from "./backup_commands.ts";

longTest(
  "copyStore restarts after a history gap, and keeps a key that its lease releases during the copy",
  async () => {
    await using servers = await startStore();
    await succeed(servers, "restore -", bulk(60));
    const client = await servers.client();
    await client.kv.txn([
      { op: "grant", lease: "releases", behavior: "release" },
      { op: "grant", lease: "deletes" },
      { op: "set", key: "held", value: "", lease: "releases" },
      { op: "set", key: "expires", value: "", lease: "deletes" },
    ]);
    let gaps = Infinity;
    const { kv } = client;
    const interfering = {
      status: client.status.bind(client),
      changes: (options) => gaps-- > 0 ? Promise.resolve({ outcome: "gap", oldest: 0 }) : client.changes(options),
      kv: {
        ...kv,
        async *pages(...given) {
          await kv.put("busy", "");
          yield* kv.pages(...given);
        },
        async *leasePages(options) {
          await kv.txn([{ op: "revoke", lease: "releases" }, { op: "revoke", lease: "deletes" }]);
          yield* kv.leasePages(options);
        },
      },
    } satisfies Partial<PaxosClient>;
    const reasons: string[] = [];
    const copy = () =>
      copyStore(interfering as PaxosClient, {}, { onProgress() {}, retrying: (reason) => reasons.push(reason) });
    await assertRejects(copy, InconsistentCopy, "no longer have all changes");
    [gaps, reasons.length] = [1, 0];
    using found = await copy();
    assertEquals(reasons.length, 1);
    assertEquals(Array.from(found.items(), ({ key }) => key), ["busy", "held", ...Object.keys(bulk(60))]);
  },
);

systemTest(
  "a backup file is synced before it replaces the target of a link, and a failure leaves no trace",
  async () => {
    await using servers = new Servers();
    const link = `${servers.directory}/link`;
    const target = `${servers.directory}/target`;
    Deno.symlinkSync("target", link);
    const calls: string[] = [];
    await writeFile(link, (write) => write("first"), {
      async open(...given) {
        const file = await Deno.open(...given);
        return Object.assign(file, { sync: () => Promise.resolve(void calls.push("sync")) });
      },
      rename: (from, to) => Deno.rename(from, to).then(() => void calls.push("rename")),
    });
    assertEquals(calls, ["sync", "rename"]);
    const failing = () => writeFile(link, (write) => write("second").then(() => Promise.reject(new Error("full"))));
    await assertRejects(failing, Error, "full");
    assertEquals(Deno.readTextFileSync(target), "first");
    assertEquals(namesIn(servers.directory), ["link", "target"]);
  },
);

longTest("a large restore is checked first, and finishes when it is repeated after losing the quorum", async () => {
  await using servers = await startStore();
  const client = await servers.client();
  const values = bulk(300);
  await client.setQuota(2_000_000);
  const tooLarge = await run(servers, "restore -", values);
  assertMatch(`${tooLarge.code} ${tooLarge.noted}`, /^1 the backup was not restored: .* paxos quota 4MB$/);
  await client.setQuota(3_100_000);
  assertEquals((await run(servers, "restore -", { ...values, z: 1 })).code, 2);
  assertEquals((await run(servers, "restore -", { ...values, z: "x".repeat(2_000_000) })).code, 1);
  assertEquals((await backupOf(servers)).values, {});

  const interrupted = run(servers, "restore - --timeout 1", values);
  await servers.until("two batches are written", () => servers.running.get("A")!.node.state.store.bytes > 500_000);
  await Promise.all(["B", "C"].map((name) => servers.stop(name)));
  const { code, noted, printed } = await interrupted;
  assertMatch(printed.at(-1)!, /^wrote \d+ keys/);
  assertMatch(`${code} ${noted}`, /^3 writing 300 keys in batches.*only partly restored: .*repeat this command/);
  await Promise.all(["B", "C"].map((name) => servers.start(name)));
  await succeed(servers, "restore - --timeout 20", values);
  const { quota, values: restored } = await backupOf(servers);
  assertEquals(quota, 3_100_000);
  assertEquals(restored, values);

  // In key order, the new keys would not fit before the old ones have shrunk.
  const moved = { ...bulk(300, "a"), ...bulk(300, "m", "") };
  await succeed(servers, "restore - --overwrite --timeout 20", moved);
  assertEquals((await backupOf(servers)).values, moved);
});

longTest("recover loads a large backup, and continues from its state file wherever that is", async () => {
  await using first = new Servers();
  const file = `${first.directory}/values.json`;
  const content = { values: bulk(450), binary: { b: "/w==" }, flags: { b: "7" } };
  Deno.writeTextFileSync(file, JSON.stringify({ instance: 9, quota: 1_000_000, ...content }));
  assertStringIncludes((await succeed(first, `recover A --from ${file}`)).noted.join(), "a quota of 6 MB");
  await first.start("A", { join: true });
  const written = await (await first.client()).kv.put("tail", "t", { node: "A" });
  assert(written.outcome === "chosen");
  await first.stop("A");

  await using second = new Servers();
  const moved = `${second.directory}/rescued`;
  const { directory } = readState(first.stateFile("A"))!.state.log!;
  Deno.renameSync(first.stateFile("A"), moved);
  const alone = await run(second, `recover B --from ${moved}`);
  assertMatch(`${alone.code} ${alone.noted}`, /^2 .*A\.\w+\.log, which is missing/);
  const segments = logDirectory(`${second.directory}/A.json`, directory);
  Deno.renameSync(logDirectory(first.stateFile("A"), directory), segments);
  await succeed(second, `recover B --from ${moved}`);
  Deno.removeSync(segments, { recursive: true });
  await succeed(second, "recover A");
  await second.start("A", { join: true });
  const { quota, values, binary, flags } = await backupOf(second);
  assertEquals({ quota, values, binary, flags }, {
    ...content,
    quota: 6_000_000,
    values: { ...content.values, tail: "t" },
  });
  const changes = await (await second.client()).changes({
    key: "",
    prefix: true,
    after: written.revision - 1,
    node: "A",
  });
  assertEquals(changes.outcome, "gap");
  assertEquals(keysIn(`${second.stateFile("B")}.before-recovery-1`), 452);
});

longTest("restore and backup go on when their connections stall for longer than the timeout", async () => {
  await using servers = await startStore();
  const values = bulk(210);
  const { connect } = platform;
  using _ = { [Symbol.dispose]: () => void Object.assign(platform, { connect }) };
  /** Holds all requests for a batch or a later page, from the first one on. */
  let stall: Promise<void> | undefined;
  const stalling: typeof connect = async (...args) => {
    const stream = await connect(...args);
    const write = async (bytes: Uint8Array) => {
      const isHeld = /"operation":"propose"|"after":"/.test(new TextDecoder().decode(bytes));
      if (isHeld) await (stall ??= new Promise((resolve) => setTimeout(resolve, 2500)));
      return await stream.write(bytes);
    };
    return { address: stream.address, input: stream.input, write, close: () => stream.close() };
  };
  Object.assign(platform, { connect: stalling });
  await succeed(servers, "restore - --timeout 2", values);
  assert(stall !== undefined);
  stall = undefined;
  assertEquals(JSON.parse((await succeed(servers, "backup - --timeout 2")).printed.join("\n")).values, values);
  assert(stall !== undefined);
});
