// The times of an archive and the stop of its follower. `deno task fault points` adds faults of the nodes.
import { readIfArchive } from "../../src/backup/archive/reader.ts";
import type { PaxosClient } from "../../src/client/client.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { HANG_MS, until } from "../support/until.ts";
import Shop from "../torture/archive/version_1.ts";
import { WriteRecord } from "../torture/archive/write_record.ts";
import { follow } from "./archive_follower.ts";
import { start } from "./backup_cluster.ts";

/** Returns a time that is later than all that has happened, and earlier than all that follows. */
async function mark(): Promise<number> {
  const time = Date.now() + 1;
  await until("the clock advances", () => Date.now() > time, { intervalMs: 1 });
  return time;
}

function valuesAt(path: string, time: number): string[] {
  using point = readIfArchive(path, new Date(time).toISOString(), { warn() {} })!;
  return Array.from(point.items(), ({ value }) => value);
}

/** Replaces the times in the client's answers; `undefined` removes them, as a node of 0.9 does. */
function withTimes(client: PaxosClient, time: (() => number) | undefined): PaxosClient {
  const changes = client.changes.bind(client);
  client.changes = async (options) => {
    const found = await changes(options);
    if (found.outcome !== "value") return found;
    return { ...found, times: time ? found.times?.map(([instance]) => [instance, time()]) ?? [] : [] };
  };
  return client;
}

for (const [kind, Machine] of [["put", undefined], ["command", Shop]] as const) {
  systemTest(`a ${kind} keeps its time through restarts, and a follower that stops at once stores it`, async () => {
    await using cluster = await start(Machine, undefined, 2);
    const { servers, client } = cluster;
    const clients = {
      exact: () => servers.client(),
      planted: async () => withTimes(await servers.client(), Date.now),
      undated: async () => withTimes(await servers.client(), undefined),
    };
    const pathOf = (name: string) => `${servers.directory}/${name}.db`;
    const followOnce = () =>
      Promise.all(
        Object.entries(clients).map(async ([name, open]) => {
          await using follower = follow(await open(), pathOf(name));
          assert(await follower.finish());
        }),
      );
    await followOnce();
    const record = new WriteRecord();
    const times = [await mark()];
    for (let round = 0; round < 5; round++) {
      await Promise.all([1, 2].map(() => record.write(client, kind, HANG_MS)));
      times.push(await mark());
    }
    for (const name of ["A", "B"]) await servers.stop(name);
    await Promise.all(["A", "B"].map((name) => servers.start(name, Machine && { createMachine: () => new Machine() })));
    await followOnce();

    for (const time of times) {
      assertEquals(record.compare(valuesAt(pathOf("exact"), time), time), { missing: [], early: [] });
    }
    // The planted fault dates changes by their arrival.
    assertEquals(record.compare(valuesAt(pathOf("planted"), times[2]!), times[2]!).missing, [0, 1, 2, 3]);
    assertThrows(() => valuesAt(pathOf("undated"), times[2]!), Error, "from release 0.9");
  });
}

longTest("a stopped follower exits with 0 once it has caught up, and with 3 if it cannot", async () => {
  await using cluster = await start(undefined, undefined, 2);
  const { servers, servers: { directory } } = cluster;
  const startFollower = async () => {
    const args = ["backup", "--follow", `${directory}/archive.db`, "--config", `${directory}/paxos.json`];
    const follower = new PaxosProcess(args, () => {});
    await follower.line(/following from|continuing after/);
    return follower;
  };
  const first = await startFollower();
  await cluster.client.kv.put("last", "1", { timeoutMs: HANG_MS });
  assertEquals(await first.kill("SIGTERM"), 0);
  await cluster.run(0, ["kv", "history", "last", "--from", `${directory}/archive.db`]);
  const second = await startFollower();
  await servers.stop("B");
  assertEquals(await second.kill("SIGTERM"), 3);
  assertMatch(second.tail, /stopped before it had caught up, so \S+ may lack the changes after \d/);
});
