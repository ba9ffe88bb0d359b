// `backup`, `restore` and `recover` with stores of many pages and segments.
import { writeFile } from "../../src/cli/backup/output.ts";
import { copyStore, InconsistentCopy } from "../../src/client/backup/store_copy.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import type { KvStep } from "../../src/client/kv/types.ts";
import { withContents } from "../../src/node/replica/log/change_log.ts";
import { StateError } from "../../src/system/platform/errors.ts";
import { platform } from "../../src/system/platform/platform.ts";
import type { Contents } from "../../src/node/state/store/contents.ts";
import { type Head, MISSING } from "../../src/node/state/snapshot.ts";
import type { FileSystem } from "../../src/system/storage/atomic_file.ts";
import { installState, recoveredState } from "../../src/system/storage/recovery.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { segmentDirectory, SegmentStore } from "../../src/system/storage/segment_files.ts";
import { localSurvivors, readSurvivor } from "../../src/client/backup/survivors.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { startStore } from "../support/store.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";

/** Values of 10 kB each. */
function bulk(count: number, prefix = "m", fill = "x"): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => [`${prefix}${1000 + index}`, fill.repeat(10_000)]),
  );
}

function run(servers: Servers, line: string, input?: unknown): Promise<CommandResult> {
  const { cluster, nodes, directory: stateDir } = servers;
  Deno.writeTextFileSync(`${stateDir}/paxos.json`, JSON.stringify({ cluster, nodes, stateDir, join: true }));
  const bytes = new TextEncoder().encode(JSON.stringify(input));
  return paxos(line.split(" "), new FakeTerminal(bytes, { PAXOS_CONFIG: `${stateDir}/paxos.json` }));
}

async function succeed(servers: Servers, line: string, input?: unknown): Promise<CommandResult> {
  const result = await run(servers, line, input);
  assertEquals(result.code, 0, result.noted.join("\n"));
  return result;
}

async function backupOf(servers: Servers) {
  return JSON.parse((await succeed(servers, "backup - --timeout 20")).printed.join("\n"));
}

function keysIn(path: string): number {
  const { snapshot } = withContents(readState(path)!.state, new SegmentStore(path));
  return ((snapshot as Head)[MISSING] as Contents).rows.size;
}

const namesIn = (path: string) => [...Deno.readDirSync(path)].map(({ name }) => name).sort();

longTest("a backup is the store at its instance, while transfers run between the first and the last page", async () => {
  await using servers = await startStore();
  const accounts = ["a0", "a1", "a2", "z0", "z1", "z2"];
  const initial = { ...bulk(210), ...Object.fromEntries(accounts.map((key) => [key, "100"])) };
  await succeed(servers, "restore - --timeout 20", initial);
  const { kv } = await servers.client();
  const log: [instance: number, steps: KvStep[]][] = [];
  let isWriting = true;
  const writers = [0, 1, 2].map(async (writer) => {
    for (let moved = 1; isWriting; moved++) {
      const [from, to] = moved % 2 === 0 ? "az" : "za";
      const steps: KvStep[] = [
        { op: "set", key: `a${writer}`, value: String(100 - moved) },
        { op: "set", key: `z${writer}`, value: String(100 + moved) },
        { op: "delete", key: `${from}/token${writer}` },
        { op: "set", key: `${to}/token${writer}`, value: "" },
      ];
      const outcome = await kv.txn(steps, { timeoutMs: 20_000 });
      assert(outcome.outcome === "chosen");
      log.push([outcome.instanceNumber, steps]);
    }
  });
  const backups = [];
  try {
    while (backups.length < 2) backups.push(await backupOf(servers));
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
  assert(backups[0].instance + 2 < backups[1].instance, "the writers ran during the backups");
  for (const { instance, values } of backups) {
    assertEquals(accounts.reduce((sum, key) => sum + Number(values[key]), 0), 600);
    const expected = { ...initial };
    for (const step of log.flatMap(([chosenAt, steps]) => chosenAt < instance ? steps : [])) {
      if (step.op === "set") expected[step.key] = step.value as string;
      else if (step.op === "delete") delete expected[step.key];
    }
    assertEquals(values, expected);
  }
});

longTest(
  "a copy starts again after a gap, and keeps a key whose releasing lease ends after the last page",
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
    assertEquals([Deno.readTextFileSync(target), namesIn(servers.directory)], ["first", ["link", "target"]]);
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
  await servers.until("two batches are written", () => servers.running.get("A")!.node.state.stateBytes > 500_000);
  await Promise.all(["B", "C"].map((name) => servers.stop(name)));
  const { code, noted, printed } = await interrupted;
  assertMatch(printed.at(-1)!, /^wrote \d+ keys/);
  assertMatch(`${code} ${noted}`, /^3 300 values .* in batches.*only partly restored: .*repeat this command/);
  await Promise.all(["B", "C"].map((name) => servers.start(name)));
  await succeed(servers, "restore - --timeout 20", values);
  const { quota, values: restored } = await backupOf(servers);
  assertEquals([quota, restored], [3_100_000, values]);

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
  const segments = segmentDirectory(`${second.directory}/A.json`, directory);
  Deno.renameSync(segmentDirectory(first.stateFile("A"), directory), segments);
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

/** Recovers a node from the newest state file or a backup, without the command's wait for running nodes. */
function install(
  { cluster, nodes, directory: stateDir }: Servers,
  name: string,
  from?: string,
  files: FileSystem = Deno,
): void {
  const configuration = parseConfiguration(JSON.stringify({ cluster, nodes }), "test.json");
  const search = { configuration, stateDir, warn() {}, onProgress() {} };
  using named = from === undefined ? null : readSurvivor(from, () => 1, search);
  const survivor = named ?? localSurvivors(search)[0]!;
  const state = recoveredState(survivor, { name, address: name, nowMs: Date.now() });
  const others = Object.keys(nodes).filter((other) => other !== name);
  installState(state, { stateDir, cluster, name, others, machine: { files, os: Deno.build.os } }, survivor.segments!());
}

/** Gives A and B a state file with two keys in a segment. That of B is newer. */
function createSurvivors(servers: Servers): void {
  const file = `${servers.directory}/values.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ quota: 10_000, values: { a: "1", b: "2" } }));
  install(servers, "A", file);
  install(servers, "B");
  Deno.renameSync(`${servers.stateFile("A")}.before-recovery-1`, servers.stateFile("A"));
}

systemTest("recover passes over a state file whose segment is damaged", async () => {
  await using servers = new Servers();
  createSurvivors(servers);
  const segments = segmentDirectory(servers.stateFile("B"), readState(servers.stateFile("B"))!.state.log!.directory);
  Deno.writeTextFileSync(`${segments}/${namesIn(segments)[0]}`, "damaged");
  const { printed, noted } = await succeed(servers, "recover C --dry-run");
  assertStringIncludes(noted.join(), "B.json is not used");
  assertStringIncludes(printed[0]!, "A.json ends at instance");
});

longTest("recovery can be repeated after a crash at any step, and all kept files stay usable", async () => {
  for (let crashAt = 0, hasCrashed = true; hasCrashed; crashAt++) {
    await using servers = new Servers();
    createSurvivors(servers);
    let calls = 0;
    const files = { ...Deno } as FileSystem;
    for (const name of ["openSync", "renameSync", "removeSync", "mkdirSync"] as const) {
      files[name] = (...given: unknown[]) => {
        if (calls++ >= crashAt) throw new Error("crashed");
        return Reflect.apply(Deno[name], Deno, given);
      };
    }
    try {
      install(servers, "A", undefined, files);
      hasCrashed = false;
    } catch (error) {
      assert(error instanceof StateError, String(error));
    }
    install(servers, "A");
    const directory = `${servers.directory}/${servers.cluster}`;
    const names = namesIn(directory);
    assertEquals(names.filter((name) => /recovering|\.tmp$|^B\.json$/.test(name)), [], `crash at ${crashAt}`);
    for (const name of names.filter((name) => name.includes(".json"))) assertEquals(keysIn(`${directory}/${name}`), 2);
  }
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
      const isHeld = /"operation":"(propose"|list".*"after")/.test(new TextDecoder().decode(bytes));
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
