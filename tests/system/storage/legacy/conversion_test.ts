// How a conversion chooses among files, and which votes it applies.
import { PROTOCOL_VERSION } from "../../../../src/store/protocol_version.ts";
import { ELECTION_FLAGS } from "../../../../src/store/rows/row.ts";
import { emptyMachine } from "../../../../src/cli/recovery/source.ts";
import type { MemberChange } from "../../../../src/store/members.ts";
import type { Row } from "../../../../src/store/steps.ts";
import { ConfigurationError } from "../../../../src/system/platform/errors.ts";
import { convert } from "../../../../src/system/storage/legacy/conversion.ts";
import { newestState } from "../../../../src/system/storage/legacy/newest_state.ts";
import type { StoredEntry, StoredSnapshot, StoredState } from "../../../../src/system/storage/legacy/stored_state.ts";
import { assert, assertEquals, assertThrows } from "../../../assert.ts";
import { entryOf } from "../../../support/operations.ts";

const NO_VOTE = { promisedId: null, acceptedId: null, acceptedValue: null };
const HEADER: Row = ["_machine/", '{"name":"m","version":1}', 1];
const KEYED = { runs: { name: "m", version: 1 }, machine: [HEADER], quota: 1e6 };

/** The file of a member of A, B and C in instance 5. */
function file(name: string, fields: Partial<StoredState> = {}, snapshot: Partial<StoredSnapshot> = {}) {
  const members = ["A", "B", "C"].map((name) => ({ name, address: name, memory: name.toLowerCase(), since: 0 }));
  const state: StoredState = {
    ...{ memory: name.toLowerCase(), wasMember: true, leaseWindowMs: 0, instanceNumber: 5, acceptor: NO_VOTE },
    snapshot: { members: { members, removed: [] }, sessions: [], watermark: -1, machine: [], ...snapshot },
    ...fields,
  };
  return { path: `${name}.json`, owner: { name, cluster: "test" }, state };
}

function voted(number: number, node: string, acceptedValue: StoredEntry): Partial<StoredState> {
  return { acceptor: { promisedId: { number, node }, acceptedId: { number, node }, acceptedValue } };
}

function write(value: string, key = "k") {
  return { key, value, session: [0, key, 1] as const };
}

function converted(snapshot: Partial<StoredSnapshot>, vote: StoredEntry | null) {
  const result = convert(file("A", {}, snapshot).state, vote, { read: () => null!, readJournal: () => null! }, {
    emptyMachine,
  });
  return { ...result, rows: [...result.segments!()].flatMap(({ page }) => page.rows) };
}

Deno.test("the vote with the highest proposal ID wins, and the node breaks a tie between equal numbers", () => {
  const lower = { updates: [write("lost")] };
  const higher = { updates: [write("chosen")] };
  const files = [file("A", voted(7, "A", lower)), file("B", voted(7, "C", higher)), file("C", voted(6, "C", lower))];
  for (const order of [files, files.toReversed()]) assertEquals(newestState(order).vote, higher);
});

Deno.test("a vote in an earlier instance is ignored, whatever its proposal ID", () => {
  const behind = file("A", { instanceNumber: 4, ...voted(99, "A", { updates: [write("old")] }) });
  const { file: { path }, vote, missing } = newestState([behind, file("B")]);
  assertEquals([path, vote, missing], ["B.json", null, []]);
});

Deno.test("duplicate, outvoted and unadmitted files do not count towards a majority", () => {
  for (const other of [file("A"), file("B", { outvotedAt: 3 }), file("B", { memory: "wiped" }), file("D")]) {
    assertEquals(newestState([file("A"), other]).missing, ["B", "C"]);
  }
});

Deno.test("an outvoted state is used only if there is no other", () => {
  const outvoted = file("B", { outvotedAt: 3, instanceNumber: 6 });
  assertEquals([[outvoted, file("A")], [outvoted]].map((files) => newestState(files).file.path), ["A.json", "B.json"]);
});

Deno.test("a vote that changes the members also needs a majority of the resulting members", () => {
  const missingAfter = (change: MemberChange, ...more: ReturnType<typeof file>[]) =>
    newestState([file("A", voted(1, "A", { members: [change] })), file("B"), ...more]).missing;
  const admit = { kind: "admit", name: "D", address: "D", memory: "d", instead: "none" } as const;
  assertEquals([missingAfter(admit), missingAfter(admit, file("D"))], [["C", "D"], []]);
  assertEquals(missingAfter({ kind: "remove", name: "B", instead: "b" }), ["C"]);
});

Deno.test("files with different states in the highest instance are refused", () => {
  const files = [file("A"), file("B", {}, { machine: [["k", "diverged", 1]] })];
  assertThrows(() => newestState(files), ConfigurationError, "different states in instance 5");
});

Deno.test("a vote is applied in its own instance, once, and the result has today's version and a quota", () => {
  const sessions = [[0, "seen", 1, 4, true, 0]] as const;
  const vote = { updates: [write("again", "seen"), write("new")] };
  const { rows, snapshot, instanceNumber } = converted({ version: 3, sessions }, vote);
  assertEquals([rows, instanceNumber], [[["k", "new", 5, 1]], 6]);
  assertEquals([snapshot.version, snapshot.quota, snapshot.sessions.length], [9, 256_000_000, 2]);
});

Deno.test("converting a vote without updates changes no data, but applies its instance skip", () => {
  const { rows, instanceNumber } = converted({ machine: [["b", "2", 1], ["a", "1", 2]] }, { skipTo: 1000, version: 8 });
  assertEquals([rows, instanceNumber], [[["a", "1", 2], ["b", "2", 1]], 1000]);
});

Deno.test("converting a vote keeps the space limit under which its commands were refused", () => {
  const vote = { updates: [write('["add"]', "")], outputs: [{ writes: [["_machine/c/k", "1"] as const] }] };
  const shortage = { result: "no room", maxBytes: 0, maxLeaseBytes: 0 };
  const counts = [vote, { ...vote, shortage }].map((vote) => converted({ ...KEYED, version: 8 }, vote).rows.length);
  assertEquals(counts, [2, 1]);
});

Deno.test("a vote from 0.9 keeps that release's rules: it may overwrite an election's key, and has no reserve", () => {
  const flags = ELECTION_FLAGS;
  const machine = [["k", "holder", 1, 0, 1, { flags }], ["large", "x".repeat(2000), 1]];
  const claim = { ...write("", "c"), value: null, steps: [{ op: "set", key: "c", value: "me", flags } as const] };
  const updates = [write("data"), claim];
  const valuesAfter = (vote: StoredEntry) => {
    const { rows, snapshot } = converted({ version: 8, quota: 1000, machine }, vote);
    assertEquals(snapshot.version, PROTOCOL_VERSION);
    return rows.slice(0, -1).map(([, value]) => value);
  };
  assertEquals(valuesAfter({ updates }), ["data"]);
  assertEquals(valuesAfter(entryOf(...updates)), ["me", "holder"]);
});

Deno.test("a vote from 0.9 may use the space of failed timers, and drops a failure that does not fit", () => {
  const timer = "_machine/.timers/t";
  const machine = [
    ["_machine/", '{"name":"m","version":1}', 1],
    [timer, '["add"]', 1],
    ["_machine/.timers_failed/f", "x".repeat(19_000), 1],
  ];
  const keysAfter = (vote: StoredEntry) =>
    converted({ ...KEYED, version: 8, quota: 20_000, machine }, vote).rows.map(([key]) => key);
  const vote = {
    updates: [write("x".repeat(1500)), { ...write('["add"]', ""), timer }],
    outputs: [null, { refusal: "x".repeat(15_000) }],
  };
  assertEquals(keysAfter(vote), ["_machine/", "_machine/.dropped_timers", "_machine/.timers_failed/f", "k"]);
  assertEquals(keysAfter(entryOf(vote.updates[0]!)), machine.map(([key]) => key));
  const inReserve = { updates: vote.updates.slice(1), outputs: [{ refusal: "x".repeat(5000) }] };
  assertEquals(keysAfter(inReserve), ["_machine/", "_machine/.timers_failed/f", "_machine/.timers_failed/t"]);
});

Deno.test("a vote whose effect depends on old code or old rules is refused", () => {
  const updates = [write("v")];
  const command = write('["add"]', "");
  const timer = { ...command, timer: "_machine/.timers/t" };
  const sessions = Array.from({ length: 512 }, (_, index) => [0, `s${index}`, 1, 1, true] as const);
  const cases: readonly (readonly [reason: string, Partial<StoredSnapshot>, StoredEntry])[] = [
    ["upgrades the state machine", { ...KEYED, version: 8 }, { machineVersion: 2 }],
    ["without outputs", { ...KEYED, version: 4 }, { updates: [command] }],
    ["failed timer", { ...KEYED, version: 5 }, { updates: [timer], outputs: [{ refusal: "no" }] }],
    ["a restore", { ...KEYED, version: 5, runs: { name: "m", version: 2 } }, { updates: [command], outputs: [{}] }],
    ["commands of a state machine", { version: 2 }, { updates, now: 1 }],
    ["a subclass", { version: 3, customValues: true }, { updates }],
    ["a subclass", { version: 8 }, { updates }],
    ["a transaction", { version: 2 }, { updates: [{ ...command, value: null, steps: [] }] }],
    ["a size limit", { version: 3, machine: [["big", "x".repeat(299_900), 1]] }, { updates }],
    ["a size limit", { sessions }, { updates: [write("1", "a"), write("2", "b")] }],
  ];
  for (const [reason, snapshot, vote] of cases) {
    assertThrows(() => converted(snapshot, vote), ConfigurationError, reason);
  }
  assert(converted({ sessions }, { updates }).hasAppliedVote, "an eviction follows the only update");
});

Deno.test("a state that only resembles rows stays verbatim", () => {
  const cases: readonly Partial<StoredSnapshot>[] = [
    { machine: [["a", "1"]] },
    { machine: [["a", "1", 1], ["a", "2", 2]] },
    { machine: [], version: 2, runs: { name: "own", version: 1 } },
    { machine: 7 },
  ];
  for (const snapshot of cases) {
    assertEquals(converted(snapshot, null).rows.at(-1), ["_machine/legacy/state", JSON.stringify(snapshot.machine), 5]);
  }
});

Deno.test("an opaque state that is too large for a row is split into parts that join to its JSON", () => {
  const machine = { text: '"😀'.repeat(300_000) };
  const parts = converted({ machine }, null).rows.slice(1).map(([, value]): string => JSON.parse(value));
  assert(parts.length > 1 && parts.every((part) => part.isWellFormed()));
  assert(parts.join("") === JSON.stringify(machine));
});
