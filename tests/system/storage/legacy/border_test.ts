// Which state files a node opens in place.
import { LAYOUT_KEY } from "../../../../src/machine/machine_keys.ts";
import type { Row } from "../../../../src/store/steps.ts";
import { cpSync, readdirSync } from "node:fs";
import { runNode } from "../../../../src/embed/run_node.ts";
import { collection, machine } from "../../../../src/machine/machine.ts";
import { PROTOCOL_VERSION } from "../../../../src/store/protocol_version.ts";
import { ConfigurationError } from "../../../../src/system/platform/errors.ts";
import { type Owner, StateDamage } from "../../../../src/node/node_state.ts";
import { openStateStore, readCheckpoint, whyConversionIsNeeded } from "../../../../src/system/storage/legacy/border.ts";
import type { StoredState } from "../../../../src/system/storage/legacy/stored_state.ts";
import { LogDirectories } from "../../../../src/system/storage/log_directory.ts";
import { statePath, StateStore } from "../../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { expectedOf } from "../../../promises/expected.ts";
import { stateRecordings } from "../../../promises/recordings.ts";
import { Servers } from "../../../support/servers.ts";
import { BASE, OWNER } from "../sample_state.ts";
import { newerFile } from "./newer_file.ts";
import { filesOf, pathOf, recordedFile } from "./recorded.ts";

/** The recordings of 0.9 that need a conversion. */
const OLDER_KINDS = ["killed_at_0", "class", "subclass", "initial", "every_node_killed"].map((name) => `0.9.0/${name}`);

function opensInPlace(recording: string): boolean {
  const isBefore09 = /^(0\.[1-8]\.|[\da-f]{7}\/)/.test(recording);
  return !isBefore09 && !OLDER_KINDS.includes(recording);
}

function copyOf(recording: string): Disposable & { path: string } {
  const directory = temporaryDirectory("paxos-test-");
  cpSync(pathOf(recording), directory.path, { recursive: true });
  return directory;
}

/** A lock file holds no state, and a node that has ever run has one. */
function contentsOf(directory: string): unknown[] {
  const names = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) => !name.endsWith(".lock"));
  return names.sort().map((name) => {
    const { ino, size, mtime, isFile } = Deno.statSync(`${directory}/${name}`);
    return [name, isFile && [ino, size, mtime]];
  });
}

function openAndRead(stateDir: string, owner: Owner): void {
  const store = openStateStore(stateDir, owner);
  try {
    readCheckpoint(store, owner);
  } finally {
    store.close();
  }
}

for (const recording of stateRecordings()) {
  const verdict = opensInPlace(recording) ? "open in place" : "are refused with the command that converts them";
  systemTest(`the files of ${recording} ${verdict}, and stay as they are`, () => {
    using directory = copyOf(recording);
    const before = contentsOf(directory.path);
    const { cluster, files } = filesOf(recording);
    for (const [name, path] of files) {
      const open = () => openAndRead(directory.path, { name, cluster });
      const copy = path.replace(pathOf(recording), directory.path);
      if (opensInPlace(recording)) open();
      // A second start shows that the first has released the lock, and left nothing that hides the file.
      else for (const _ of [1, 2]) assertThrows(open, ConfigurationError, `paxos recover ${name} --from ${copy},`);
    }
    assertEquals(contentsOf(directory.path), before);
  });
}

const tally = (options = {}) => () =>
  new (machine({ name: "tally", collections: { counts: collection() }, commands: {}, ...options }))();
const MACHINES: Readonly<Record<string, ReturnType<typeof tally>>> = {
  "0.9.0/every_node": tally(),
  "0.9.0/previous_killed": tally({ versions: { 2: { calls: {} } } }),
};

for (const recording of stateRecordings().filter(opensInPlace)) {
  const { cluster, files } = filesOf(recording);
  if (cluster === "embedded") continue;
  systemTest(`a majority of nodes on the files of ${recording} serves the expected data`, async () => {
    await using servers = new Servers(cluster);
    cpSync(pathOf(recording), servers.directory, { recursive: true });
    const createMachine = MACHINES[recording];
    const names = [...files.keys()].slice(-2);
    for (const name of names) await servers.start(name, createMachine && { createMachine });
    const client = await servers.client();
    const read = await client.get({ key: "any", node: "C", timeoutMs: 30_000 });
    assertEquals(read.outcome, "value");
    const { rows, leases } = servers.running.get("C")!.node.state.contents!;
    const expected = expectedOf(recording);
    // The nodes may have recorded their build by now.
    const withoutLayout = (list?: readonly Row[]) => list?.filter(([key]) => key !== LAYOUT_KEY);
    assertEquals([withoutLayout(rows.list), leases.list], [withoutLayout(expected.rows), expected.leases]);
    // The first new entry switches the cluster to today's rules.
    await client.kv.delete("any");
    for (const { node } of servers.running.values()) {
      await servers.until("the node has today's protocol", () => node.state.save().version === PROTOCOL_VERSION);
    }
  });
}

systemTest("runNode refuses an old state file, and names the command", async () => {
  using directory = copyOf("0.8.0/actions");
  await assertRejects(() => runNode({ stateDir: directory.path }), ConfigurationError, "paxos recover A --from");
});

systemTest("a 0.9 file needs conversion if most members never ran, a vote is an upgrade, or it has indexes", () => {
  const reasonFor = (recording: string, change: (state: StoredState) => object) => {
    const { path, state } = recordedFile(recording, "A");
    return whyConversionIsNeeded({ ...state, ...change(state) }, new LogDirectories(path)) ?? "";
  };
  const withOneSeat = ({ snapshot }: StoredState) => {
    const members = snapshot.members.members.map((member, at) => at === 0 ? member : { ...member, memory: null });
    return { snapshot: { ...snapshot, members: { members, removed: [] } } };
  };
  assertStringIncludes(reasonFor("0.9.0/killed", withOneSeat), "before a majority");
  const upgrading = ({ acceptor }: StoredState) => ({
    acceptor: { ...acceptor, acceptedValue: { machineVersion: 3 } },
  });
  assertStringIncludes(reasonFor("0.9.0/previous_killed", upgrading), "upgrades the state machine");
  for (const recording of ["0.7.0/migrations", "0.7.0/indexes_killed"]) {
    const reason = reasonFor(recording, ({ snapshot }) => ({ snapshot: { ...snapshot, version: 8 } }));
    assertStringIncludes(reason, "stored indexes");
  }
});

systemTest("a file of this protocol always opens, and that of a higher one is refused as newer", () => {
  using directory = temporaryDirectory("paxos-test-");
  const path = statePath(directory.path, OWNER.cluster, OWNER.name);
  openAndRead(directory.path, OWNER);
  Deno.writeFileSync(path, newerFile({ instanceNumber: 0 }));
  openAndRead(directory.path, OWNER);
  Deno.writeFileSync(path, newerFile({ snapshot: { ...BASE.snapshot, version: PROTOCOL_VERSION + 1 } }));
  const { message } = assertThrows(() => openAndRead(directory.path, OWNER), StateDamage, "newer release");
  assert(!message.includes("recover"), message);
});

systemTest("a file at the format 1 path blocks the start even if damaged, unless a current state file exists", () => {
  using directory = copyOf("8854041/state");
  const open = () => openAndRead(directory.path, OWNER);
  const usual = statePath(directory.path, OWNER.cluster, "A");
  // An interrupted recovery leaves the lock file.
  StateStore.open(usual).close();
  assertThrows(open, ConfigurationError, "paxos recover");
  Deno.writeTextFileSync(`${directory.path}/A.json`, "damaged");
  assertThrows(open, ConfigurationError, "paxos recover");
  Deno.writeFileSync(usual, newerFile({}));
  open();
});

systemTest("a truncated file of any format is refused as damaged", () => {
  for (const recording of ["8854041/killed", "ed101d4/state", "cc7f528/full", "0.4.0/state", "e2bfcbf/full"]) {
    using directory = temporaryDirectory("paxos-test-");
    const owner = { name: "A", cluster: "recorded" };
    openAndRead(directory.path, owner);
    const bytes = Deno.readFileSync(filesOf(recording).files.get("A")!);
    for (const eighths of [0, 1, 3, 4, 5, 7]) {
      Deno.writeFileSync(statePath(directory.path, "recorded", "A"), bytes.subarray(0, eighths * bytes.length / 8));
      assertEquals(assertThrows(() => openAndRead(directory.path, owner), StateDamage).kind, "damaged");
    }
  }
});
