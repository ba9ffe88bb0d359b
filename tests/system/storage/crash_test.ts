// The state file, the segments and the journal together, on a disk that crashes or fills up at every call.
import { readJournals } from "../../../src/node/log/replay.ts";
import { StateDamage } from "../../../src/node/node_state.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { writeAtomically } from "../../../src/system/storage/atomic_file.ts";
import { readCheckpoint } from "../../../src/system/storage/legacy/border.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { LoggedHost, PATH } from "./logged_host.ts";
import { entryOf } from "../../support/operations.ts";
import { readdirSync } from "node:fs";
import { dirname } from "node:path/posix";

type Allowed = LoggedHost["allowed"];
type Scenario = (host: LoggedHost) => Promise<void>;

const alone: Scenario = async (host) => {
  await host.commit();
  await host.votes(9);
};

const withPeers: Scenario = async (host) => {
  await host.withPeers().commit();
  await host.votes(14);
};

/** Its records span several blocks, and make the journal grow. */
const growth: Scenario = async (host) => {
  host.sizes.journal = 200_000;
  await host.withPeers().commit();
  await host.votes(8, 9000);
};

/** Catches up by a few changes, by so many that they need segments, and by a new store. */
const transfers: Scenario = async (host) => {
  await host.commit();
  for (let key = 0; key < 12; key++) {
    host.apply(entryOf({ key: `old${key}`, value: "x".repeat(100), session: [0, "s", host.instanceNumber] }));
  }
  await host.commit();
  for (const [instances, by, segment] of [[1, "changes", 2000], [3, "changes", 350], [5, "store", 350]] as const) {
    host.sizes.segment = segment;
    host.catchUp(instances, by);
    await host.commit();
    await host.votes(2);
  }
};

const SCENARIOS = { alone, withPeers, growth, transfers };

/**
 * Damages one copy in the state file, and in every other file of a node without peers. The last record of a journal is
 * left out, because its other copy may be torn.
 */
function damageCopies(disk: CrashDisk, allowed: Allowed): CrashDisk {
  const below = (limit: number) => Math.floor(disk.random() * limit);
  const hasPeers = allowed.some((text) => text?.includes('"name":"B"'));
  // A damaged slot of format 5 has its own rules.
  if (disk.files.includes(PATH) && disk.readFileSync(PATH).length > 100_000) return disk;
  for (const path of disk.files.filter((path) => path === PATH || (!hasPeers && path.endsWith(".json")))) {
    disk.damage(path, (bytes) => {
      const isJournal = path.includes("journal");
      const text = new TextDecoder("latin1").decode(bytes);
      const last = text.match(/\{"save":\d+,/g)?.at(-1);
      const end = isJournal ? (last === undefined ? 0 : text.indexOf(last)) : bytes.length;
      const block = below(end / 4096) * 4096;
      return end === 0 ? bytes : bytes.fill(0, block, block + 4096);
    });
  }
  return disk;
}

function load(host: LoggedHost): void {
  const text = host.load();
  if (!host.allowed.includes(text)) assertEquals([text], host.allowed, "neither the last nor the pending state");
  // What the node has loaded is durable, so there is no way back.
  host.allowed = [text];
}

/** Starts a node, which must find an allowed state and leave only the files that it needs. */
async function restart(host: LoggedHost): Promise<void> {
  const { files } = host.saver;
  try {
    load(host);
    await host.commit();
    await files.idle();
  } finally {
    await host.saver.close();
  }
  const checkpoint = readCheckpoint(host.store, host.owner)!;
  const paths = readJournals(checkpoint, files).names.map((name) => files.pathOf(checkpoint.log!.directory, name));
  assertEquals(host.disk.files, [...paths, PATH, "state/A.lock"].sort());
  assertEquals(host.disk.openFiles, 0);
}

/** Runs a host, and returns the disk as it was before each call and at the end. `calls` collects the kinds of calls. */
async function record(host: LoggedHost, run: Scenario, calls = new Set<string>()): Promise<[CrashDisk, Allowed][]> {
  const moments: [CrashDisk, Allowed][] = [];
  let last = "";
  host.disk.before = (verb, path) => {
    const call = `${verb} ${path.replace(/\d+-(\d+)?/, "N")}`;
    // A journal grows page by page. Its first pages stand for all.
    if (verb !== "extend" || call !== last) moments.push([host.disk.afterKill(), host.allowed]);
    calls.add(last = call);
  };
  await run(host);
  await host.saver.files.idle();
  return [...moments, [host.disk.afterKill(), host.allowed]];
}

/**
 * Cuts the power at every call. At one in `restartsEvery`, it also kills the node, and cuts the power at every call of
 * its restart.
 */
async function searchCrashes(host: LoggedHost, run: Scenario, restartsEvery: number, calls?: Set<string>) {
  const { random } = host.disk;
  const cutPower = (disk: CrashDisk, allowed: Allowed, luck: number) =>
    new LoggedHost(damageCopies(disk.afterPowerCut(luck), allowed), allowed);
  for (const [left, allowed] of await record(host, run, calls)) {
    for (const luck of [0, 0.6]) load(cutPower(left, allowed, luck));
    if (random() * restartsEvery >= 1) continue;
    await restart(cutPower(left, allowed, 0.6));
    for (const disk of [left.afterPowerCut(0.6), left]) {
      for (const [again, stillAllowed] of await record(new LoggedHost(disk, allowed), restart)) {
        load(new LoggedHost(again.afterPowerCut(random() < 0.5 ? 0 : 0.6), stillAllowed));
      }
    }
  }
}

/** Fills the disk at one in `every` calls that need space. The node must stop, and start again once there is space. */
async function searchFullDisks(createHost: () => LoggedHost, run: Scenario, every: number): Promise<void> {
  for (let failAt = 0;; failAt += every) {
    const host = createHost();
    const { disk } = host;
    let count = 0;
    let last = "";
    disk.before = (verb) => {
      if (["create", "write", "extend"].includes(verb) && (verb !== "extend" || last !== verb)) {
        disk.isFull ||= count++ === failAt;
      }
      last = verb;
    };
    const error = await run(host).then(() => disk.isFull ? host.votes(1) : null).catch((error) => error);
    await host.saver.close();
    if (error === null) return assert(failAt > 0);
    assert(error instanceof StateError, String(error));
    assertStringIncludes(error.message, "ENOSPC, No space left on device. Free space on that disk");
    // A start needs space, unless it finds the unchanged files of the previous release.
    await restart(new LoggedHost(disk, host.allowed)).catch((error) => assertStringIncludes(String(error), "ENOSPC"));
    disk.isFull = false;
    await restart(new LoggedHost(disk, host.allowed));
  }
}

const newHost = (seed = 1) => new LoggedHost(new CrashDisk(randomFrom(seed)));

Deno.test("a power cut at any call, plus a damaged copy in each file, loses no save (S10, S11)", async () => {
  const calls = new Set<string>();
  await searchCrashes(newHost(), alone, 60, calls);
  const expected = [
    "remove state/A.a0.log/Njournal.json",
    "rename state/A.a0.log/N.json.tmp",
    "rename state/A.json.tmp",
  ];
  assertEquals(expected.filter((call) => !calls.has(call)), []);
});

longTest("the crash search detects a missing sync of any file, or of a directory", async () => {
  for (
    const pattern of [/\d\.json\.tmp$/, /journal\.json\.tmp$/, /journal\.json$/, /A\.json\.tmp$/, /\.log$/, /^state$/]
  ) {
    const host = newHost();
    host.disk.ignoresSync = (path) => pattern.test(path);
    const error = await assertRejects(() => searchCrashes(host, withPeers, Infinity));
    assert(error instanceof StateDamage || String(error).includes("neither the last"), `${pattern}: ${error}`);
  }
});

Deno.test("a full disk stops the node with advice, loses nothing, and leaves no stray file after a start", async () => {
  await searchFullDisks(newHost, alone, 9);
});

Deno.test("saves and checkpoints are written while clients hold all free descriptors", async () => {
  const host = newHost();
  await host.commit();
  host.disk.isCrowded = true;
  await transfers(host);
  await host.votes(12);
  await restart(new LoggedHost(host.disk.afterPowerCut(0), host.allowed));
});

for (const [name, run] of Object.entries(SCENARIOS)) {
  longTest(`crashes during recovery and a disk that fills at any write lose no save: ${name}`, async () => {
    await searchCrashes(newHost(2), run, 8);
    await searchFullDisks(() => newHost(2), run, 1);
  });
}

/** Returns a host that has loaded the files of a node of 0.9. */
function hostOfFormat5(): LoggedHost {
  const disk = new CrashDisk(randomFrom(3));
  const from = `${import.meta.dirname}/../../promises/0.9.0/schemas/embedded`;
  for (
    const name of readdirSync(from, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".json"))
  ) {
    const path = `state/${name.replaceAll("\\", "/")}`;
    disk.mkdirSync(dirname(path));
    writeAtomically({ files: disk, os: "linux" }, path, Deno.readFileSync(`${from}/${name}`));
  }
  disk.openSync("state").syncSync();
  disk.openSync(".").syncSync();
  const host = new LoggedHost(disk.afterKill());
  host.allowed = [host.load()];
  return host;
}

systemTest("a node of 0.9 keeps its files until it has something to remember, so that it can go back", async () => {
  const host = hostOfFormat5();
  const before = [host.disk.readFileSync(PATH), host.disk.files];
  await host.commit();
  host.saver.maintain();
  assertEquals(host.warnings, []);
  assertEquals([host.disk.readFileSync(PATH), host.disk.files], before);
  await host.votes(1);
  assertStringIncludes(new TextDecoder().decode(host.disk.readFileSync(PATH)), '{"format":6,');
});

longTest(
  "converting format 5 loses nothing at any power cut or kill, or on a disk that fills at any write",
  async () => {
    await searchCrashes(hostOfFormat5(), (host) => host.votes(3), 3);
    await searchFullDisks(hostOfFormat5, (host) => host.votes(3), 1);
  },
);
