// The state file, the segments and the change log together, on a disk that crashes or fills up at every call.
import { segmentNames } from "../../../src/node/log/segment.ts";
import { decodeState } from "../../../src/node/node_state.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { LoggedHost, OWNER, PATH } from "./logged_host.ts";
import { entryOf } from "../../support/operations.ts";

type Allowed = LoggedHost["allowed"];
type Scenario = (host: LoggedHost) => Promise<void>;

async function changes(host: LoggedHost, count: number, acceptedBytes = 0): Promise<void> {
  for (; count > 0; count--) {
    host.change();
    if (acceptedBytes > 0) host.accept(acceptedBytes);
    await host.commit();
  }
}

function overwrite(host: LoggedHost): void {
  host.apply(entryOf({ key: "a", value: `v${host.instanceNumber}`, session: [0, "s", host.instanceNumber] }));
}

const fromEmpty: Scenario = async (host) => {
  await host.commit();
  await changes(host, 12);
};

/** Learns many keys between two saves, so that the second needs segments first. */
const fromFilled: Scenario = async (host) => {
  await host.commit();
  for (let count = 0; count < 10; count++) host.change();
  await changes(host, 3);
};

/** Fills the slots until the file is replaced by a larger one, and that is restarted too. */
const growth: Scenario = async (host) => {
  await host.commit();
  await changes(host, 14, 9000);
};

const transfers: Scenario = async (host) => {
  await fromFilled(host);
  await host.receive(true);
  await host.receive(false);
  await changes(host, 2);
};

/** A new node, whose state file names no segments until the end. */
const firstTransfer: Scenario = async (host) => {
  await host.commit();
  await host.receive(false);
};

/** A node on a nearly full disk learns many changes at once, and then fetches the store. */
const backlog: Scenario = async (host) => {
  host.sizes.savesSpace = true;
  await fromFilled(host);
  for (let count = 0; count < 60; count++) host.change();
  await host.commit();
  await host.receive(false);
  await changes(host, 2);
};

const SCENARIOS = { fromEmpty, fromFilled, growth, transfers, firstTransfer, backlog };

/** Damages one copy in every file: a byte of a slot, a block of a segment, or the end of a segment. */
function damageCopies(disk: CrashDisk): CrashDisk {
  const below = (limit: number) => Math.floor(disk.random() * limit);
  for (const path of disk.files.filter((path) => path.endsWith(".json"))) {
    disk.damage(path, (bytes) => {
      if (path === PATH) {
        bytes[below(4) * bytes.length / 4 + below(400)]! ^= 1;
        return bytes;
      }
      const block = below(bytes.length / 4096) * 4096;
      return below(3) > 0 ? bytes.fill(0, block, block + 4096) : bytes.slice(0, bytes.length - below(bytes.length / 2));
    });
  }
  return disk;
}

function load(host: LoggedHost): void {
  const text = host.load();
  if (!host.allowed.includes(text)) assertEquals([text], host.allowed, "neither the last nor the pending state");
  // Segments are deleted now, so there is no way back.
  host.allowed = [text];
}

/** Starts a node, which must find an allowed state and leave only the files that it needs. */
async function restart(host: LoggedHost): Promise<void> {
  try {
    load(host);
    await host.commit();
    await host.saver.segments.idle();
    await host.commit();
  } finally {
    await host.saver.close();
  }
  const { log } = decodeState(host.store.load()!, OWNER);
  const segments = log === undefined ? [] : segmentNames(log).map((name) => host.saver.segments.pathOf("a0", name));
  assertEquals(host.disk.files, [...segments, PATH, "state/A.lock"].sort());
  assertEquals(host.disk.openFiles, 0);
}

/** Runs a host, and returns the disk as it was before each call and at the end. `calls` collects the kinds of calls. */
async function record(host: LoggedHost, run: Scenario, calls = new Set<string>()): Promise<[CrashDisk, Allowed][]> {
  const moments: [CrashDisk, Allowed][] = [];
  let last = "";
  host.disk.before = (verb, path) => {
    const call = `${verb} ${path.replace(/\d+-\d+/, "N")}`;
    // A new file is written page by page. Its first pages stand for all.
    if (verb !== "extend" || call !== last) moments.push([host.disk.afterKill(), host.allowed]);
    calls.add(last = call);
  };
  await run(host);
  await host.saver.segments.idle();
  return [...moments, [host.disk.afterKill(), host.allowed]];
}

/**
 * Cuts the power at every call. At one in `restartsEvery`, it also kills the node, and cuts the power at every call of
 * its restart.
 */
async function searchCrashes(disk: CrashDisk, run: Scenario, restartsEvery: number, calls?: Set<string>) {
  const cutPower = (disk: CrashDisk, allowed: Allowed, lucks: readonly number[]) => {
    for (const luck of lucks) load(new LoggedHost(damageCopies(disk.afterPowerCut(luck)), allowed));
  };
  for (const [left, allowed] of await record(new LoggedHost(disk), run, calls)) {
    cutPower(left, allowed, [0, 0.6]);
    if (disk.random() * restartsEvery >= 1) continue;
    await restart(new LoggedHost(damageCopies(left.afterPowerCut(0.6)), allowed));
    for (const [again, stillAllowed] of await record(new LoggedHost(left, allowed), restart)) {
      cutPower(again, stillAllowed, [disk.random() < 0.5 ? 0 : 0.6]);
    }
  }
}

/** Fills the disk at one in `every` calls that need space. The node must stop, and start again once there is space. */
async function searchFullDisks(seed: number, run: Scenario, every: number): Promise<void> {
  for (let failAt = seed % every;; failAt += every) {
    const host = new LoggedHost(new CrashDisk(randomFrom(seed)));
    const { disk } = host;
    let count = 0;
    let last = "";
    disk.before = (verb) => {
      if (["create", "write", "extend"].includes(verb) && (verb !== "extend" || last !== verb)) {
        disk.isFull ||= count++ === failAt;
      }
      last = verb;
    };
    const error = await run(host).then(() => disk.isFull ? changes(host, 1) : null).catch((error) => error);
    await host.saver.close();
    if (error === null) return;
    assert(error instanceof StateError, String(error));
    assertStringIncludes(error.message, "ENOSPC, No space left on device. Free space on that disk");
    await assertRejects(() => restart(new LoggedHost(disk, host.allowed)), StateError, "ENOSPC");
    disk.isFull = false;
    await restart(new LoggedHost(disk, host.allowed));
  }
}

Deno.test("a power cut at any call, plus a damaged copy in each file, loses no save of the change log (S11)", async () => {
  const calls = new Set<string>();
  for (const run of [fromEmpty, growth]) await searchCrashes(new CrashDisk(randomFrom(1)), run, 60, calls);
  const expected = ["remove state/A.a0.log/N.json", "rename state/A.a0.log/N.json.tmp", "rename state/A.json.next"];
  assertEquals(expected.filter((call) => !calls.has(call)), []);
});

Deno.test("the crash search detects a missing sync of a segment, of its directory, or of a larger state file", async () => {
  for (const [pattern, run] of [[/\d\.json\.tmp$/, fromEmpty], [/\.log$/, fromEmpty], [/\.next$/, growth]] as const) {
    const disk = Object.assign(new CrashDisk(randomFrom(1)), { ignoresSync: (path: string) => pattern.test(path) });
    await assertRejects(() => searchCrashes(disk, run, Infinity), StateError);
  }
});

Deno.test("a full disk stops the node with advice, loses nothing, and leaves no stray file after a start", async () => {
  await searchFullDisks(1, firstTransfer, 7);
});

Deno.test("on a nearly full disk, catching up takes space for the store and not for its changes", async () => {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)));
  const created: string[] = [];
  host.disk.before = (verb, path) => void (verb === "create" && path.includes(".log/") && created.push(path));
  const segmentsFor = async (count: number) => {
    created.length = 0;
    for (; count > 0; count--) overwrite(host);
    await host.commit();
    return created.length;
  };
  await fromFilled(host);
  assert(await segmentsFor(500) > 50);
  host.sizes.savesSpace = true;
  assert(await segmentsFor(500) < 10, created.join());
  host.disk.before = (verb, path) => assert(!host.transfer.stage || verb !== "create" || !path.includes(".log/"), path);
  await host.saver.segments.idle();
  await host.commit();
  await host.receive(false);
  await restart(new LoggedHost(host.disk.afterPowerCut(0), host.allowed));
});

Deno.test("loading an old copy of the state file does not delete a newer change log", async () => {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)));
  host.sizes.savesSpace = true;
  await host.commit();
  const copy = host.disk.readFileSync(PATH).slice();
  for (let backlogs = 0; backlogs < 2; backlogs++) {
    for (let count = 0; count < 100; count++) overwrite(host);
    await host.commit();
    await host.saver.segments.idle();
  }
  const disk = host.disk.afterKill();
  disk.damage(PATH, () => copy);
  new LoggedHost(disk).load();
  assertEquals(disk.files, host.disk.files);
});

Deno.test("saves, segments and larger files are written while clients hold all free descriptors", async () => {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)));
  host.load();
  await host.commit();
  host.disk.isCrowded = true;
  await growth(host);
  await host.receive(false);
  await restart(new LoggedHost(host.disk.afterPowerCut(0), host.allowed));
});

for (const [name, run] of Object.entries(SCENARIOS)) {
  longTest(`crashes during recovery and a disk that fills at any write lose no save: ${name}`, async () => {
    await searchCrashes(new CrashDisk(randomFrom(2)), run, 6);
    await searchFullDisks(2, run, 1);
  });
}
