// Migration of the format 1 state files recorded from commit 8854041.
import { decodeState, type NodeState } from "../../../src/node/replica/node_state.ts";
import { PlainNode } from "../../../src/mod.ts";
import { DEFAULT_SETTINGS } from "../../../src/node/replica/ports.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { upgradeFormat1 } from "../../../src/system/storage/format_1.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { FakeDisk } from "./fake_disk.ts";

const OWNER = { name: "A", cluster: "state" };
const OLD = "state/A.json";
const PATH = "state/new.json";

function recorded(file: string): Uint8Array {
  return Deno.readFileSync(new URL(`../../promises/8854041/${file}`, import.meta.url));
}

function diskWith(bytes: Uint8Array): FakeDisk {
  const disk = new FakeDisk();
  disk.put(OLD, bytes);
  return disk;
}

/** Returns the state of a new node A with these initial members. */
function fresh(...names: string[]): NodeState {
  const founders = new Map(names.map((name) => [name, `${name}:1`]));
  const env = { now: () => 0, random: () => 0.5 };
  return new PlainNode({ name: "A", founders, env, settings: DEFAULT_SETTINGS }).save();
}

/** Starts the node; returns its state, or `null` if it has none, and the note about an unused file. */
function start(disk: FakeDisk, names = ["A", "B", "C"]): { state: NodeState | null; note: string | null } {
  const machine = { files: disk, os: "linux" } as const;
  const note = upgradeFormat1("state", PATH, OWNER, fresh(...names), machine);
  const store = StateStore.open(PATH, machine);
  const text = store.load();
  store.close();
  return { state: text === null ? null : decodeState(text, OWNER), note };
}

/** Changes a file of format 1, and corrects its checksum. */
function changed(change: (content: Record<string, unknown>) => void): Uint8Array {
  const content = JSON.parse(new TextDecoder().decode(recorded("state/A.json")));
  delete content.checksum;
  change(content);
  const text = JSON.stringify(content).slice(0, -1);
  let crc = -1;
  for (let i = 0; i < text.length * 2; i++) {
    crc ^= (text.charCodeAt(i >> 1) >> (i % 2 * 8)) & 0xff;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  const sum = (~crc >>> 0).toString(16).padStart(8, "0");
  return new TextEncoder().encode(`${text},"checksum":"${sum}"}\n`);
}

systemTest("format 1 migration loses nothing when it crashes at any file system call", () => {
  for (const file of ["state/A.json", "killed/A.json"]) {
    const expected = start(diskWith(recorded(file))).state;
    assert(expected !== null && expected.instanceNumber > 0 && expected.wasMember);
    let failAt = 0;
    for (let isOver = false; !isOver; failAt++) {
      const disk = diskWith(recorded(file));
      Object.assign(disk, { failAt, failure: "power" });
      try {
        start(disk);
        isOver = true;
      } catch (error) {
        assert(error instanceof StateError, String(error));
      }
      const left = [disk.afterKill(), disk.afterPowerFailure(true), disk.afterPowerFailure(false)];
      for (const after of left) assertEquals(start(after).state, expected, `${file}, call ${failAt}`);
    }
    assert(failAt > 10, `${failAt} calls`);
  }
});

systemTest("a format 1 file is ignored once the node has run at the new path", () => {
  const disk = diskWith(recorded("state/A.json"));
  StateStore.open(PATH, { files: disk, os: "linux" }).close();
  assertEquals(start(disk), { state: null, note: null });
});

systemTest("format 1 migration allows added peers, but leaves another cluster's file untouched", () => {
  const { state } = start(diskWith(recorded("state/A.json")), ["A", "B", "C", "D"]);
  assertEquals(state?.snapshot.members.members.map(({ name }) => name), ["A", "B", "C"]);
  const disk = diskWith(recorded("state/A.json"));
  const { state: none, note } = start(disk, ["A", "D", "E"]);
  assertEquals(none, null);
  assertStringIncludes(note!, "state/A.json is not used: it belongs to node A of A, B, C, and the configuration names");
  assert(disk.text(OLD) !== null);
});

systemTest(
  "a format 1 node that was abstaining or had never voted migrates as a non-member",
  () => {
    const { state: lost } = start(diskWith(changed((content) => content.abstains_through = 9)));
    assertEquals([lost?.wasMember, lost?.memory, lost?.instanceNumber], [false, fresh("A").memory, 6]);
    const blank = { instance_number: 0, current_value: null, value_instance: null, sessions: [], promised_id: null };
    const { state: young } = start(diskWith(changed((content) => Object.assign(content, blank))));
    assertEquals(young?.snapshot, fresh("A", "B", "C").snapshot);
  },
);

systemTest(
  "a format 1 node that missed the first decision stays a member, and members get distinct storage IDs",
  () => {
    const voted = {
      instance_number: 0,
      current_value: null,
      promised_id: [1, "A"],
      accepted_id: [1, "A"],
      accepted_value: "x",
    };
    const behind = start(diskWith(changed((content) => Object.assign(content, voted)))).state!;
    const { members } = start(diskWith(recorded("state/A.json"))).state!.snapshot.members;
    assertEquals([behind.snapshot.members.members, behind.memory], [members, members[0]!.memory]);
    assertEquals(new Set(members.map(({ memory }) => memory)).size, 3);
  },
);

systemTest("a corrupt format 1 file is rejected and not overwritten", () => {
  const bytes = recorded("state/A.json");
  bytes[100]! ^= 1;
  const disk = diskWith(bytes);
  assertThrows(() => start(disk), StateError, "state/A.json is damaged");
  assertEquals(disk.text(OLD), new TextDecoder().decode(bytes));
});
