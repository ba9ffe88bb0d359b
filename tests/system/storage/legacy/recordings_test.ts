// Every recorded state, backup and archive converts to what release 0.9 makes of it.
import { ConfigurationError } from "../../../../src/system/platform/errors.ts";
import { temporaryDirectory } from "../../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { expectedOf, itemOf } from "../../../promises/expected.ts";
import { releasesWith, stateRecordings } from "../../../promises/recordings.ts";
import { majoritiesOf, pathOf, recordedFile, recovered, sourceOf } from "./recorded.ts";

/** The recordings whose vote has an effect that only the old release knows, each with the reason. */
const UNKNOWN_VOTES: Readonly<Record<string, string>> = {
  "ed101d4/no_room": "a size limit",
  "0.7.0/no_room": "a size limit",
  "ed101d4/class_killed": "only the code of the old state machine",
  "0.6.0/initial_killed": "only the code of the old state machine",
  "0.9.0/every_node_killed": "commands without outputs",
};

for (const recording of stateRecordings().filter((recording) => !(recording in UNKNOWN_VOTES))) {
  systemTest(`every majority of the files of ${recording} converts to the expected data`, () => {
    const { rows, leases, opaque } = expectedOf(recording);
    for (const paths of majoritiesOf(recording)) {
      using source = sourceOf(paths);
      const found = recovered(source);
      if (opaque === undefined) assertEquals(found, { rows, leases }, paths.join());
      else assertEquals(found.rows.slice(1).map(itemOf), [["_machine/legacy/state", JSON.stringify(opaque)]]);
      // Before the first entry, a file without a promise could be that of a replaced disk.
      if (source.instanceNumber > 0) assertEquals(source.mayLackWrites, false, paths.join());
    }
  });
}

for (const [recording, reason] of Object.entries(UNKNOWN_VOTES)) {
  systemTest(`every majority of the files of ${recording} is refused, unless its vote is kept under a key`, () => {
    const { instanceNumber, snapshot, acceptor } = recordedFile(recording, "A").state;
    for (const paths of majoritiesOf(recording)) {
      const { message } = assertThrows(() => sourceOf(paths), ConfigurationError, reason);
      for (const remedy of ["Start release 0.9", "--keep-vote"]) assertStringIncludes(message, remedy);

      using source = sourceOf(paths, { keepsVote: true });
      const { rows } = recovered(source);
      const [key, vote] = rows.at(-1)!;
      assertEquals([key, JSON.parse(vote)], [`unapplied-vote/${instanceNumber}/000`, acceptor.acceptedValue]);
      assert(source.mayLackWrites && rows.slice(0, -1).every((row) => row[2] < instanceNumber || row[0][0] === "_"));
      const opaque = rows.find(([key]) => key === "_machine/legacy/state");
      if (expectedOf(recording).opaque !== undefined) assertEquals(opaque?.[1], JSON.stringify(snapshot.machine));
    }
  });
}

systemTest("the killed clusters have acknowledged a write that their files hold only as votes", () => {
  const killed = stateRecordings().filter((recording) => /killed/.test(recording) && expectedOf(recording).lastAnswer);
  assert(killed.length >= 13, killed.join());
  for (const recording of killed) {
    const { outcome, instanceNumber } = expectedOf(recording).lastAnswer!;
    const reached = Math.max(...["A", "B", "C"].map((name) => recordedFile(recording, name).state.instanceNumber));
    assertEquals([outcome, instanceNumber], ["chosen", reached], recording);
  }
});

for (const release of releasesWith("backup.json")) {
  systemTest(`the backup of ${release} converts to the expected items, with a quota and a log`, () => {
    using source = sourceOf([pathOf(`${release}/backup.json`)]);
    assertEquals({ items: recovered(source).rows.map(itemOf) }, expectedOf(`${release}/backup`));
    assert(source.survivor.snapshot.quota !== undefined && source.survivor.log !== undefined);
  });
}

systemTest("each point of the recorded archive converts to the expected items", () => {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/archive.db`;
  Deno.copyFileSync(pathOf("archive_1/archive.db"), path);
  for (const [at, items] of Object.entries(expectedOf<object>("archive_1/archive"))) {
    using source = sourceOf([path], { at });
    // The recovery adds a layout, which has the nodes check the items.
    assertEquals(recovered(source).rows.filter(([key]) => key !== "_machine/.layout").map(itemOf), items, at);
  }
});

systemTest("a backup of a machine loses its stored indexes", () => {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/backup.json`;
  const values = {
    "_machine/": '{"name":"tally","version":1}',
    "_machine/.index/counts.byCount/x": "1",
    "_machine/.layout": '{"indexes":{"counts.byCount":7},"unfilled":[],"steps":[]}',
    "_machine/counts/tea": "2",
  };
  Deno.writeTextFileSync(path, JSON.stringify({ backup_machine: "tally", values }));
  using source = sourceOf([path]);
  assertEquals(recovered(source).rows.slice(1).map(itemOf), [
    ["_machine/.layout", '{"indexes":{},"unfilled":[],"steps":[],"deploy":{"mustFit":true}}'],
    ["_machine/counts/tea", "2"],
  ]);
});
