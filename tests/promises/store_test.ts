// The key-value store of past releases: its files are read back, and its commands, datagrams and routes still work.
import { fromFileUrl } from "@std/path";
import type { PaxosClient } from "../../src/client/client.ts";
import { assert, assertEquals } from "../assert.ts";
import { paxos } from "../cli/fake_terminal.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { CLUSTER, NODES } from "./checkout.ts";
import { here, read, releasesWith } from "./recordings.ts";
import { callNewCluster, type RecordedCall } from "./store_calls.ts";
import { type Contents, contentsOf, keysOf, type StoredKey } from "./store_contents.ts";
import { replyDifference } from "./store_differences.ts";

/** Runs a command with a configuration of these nodes, and expects it to succeed. */
async function succeed({ directory }: Servers, configuration: object, ...args: string[]): Promise<void> {
  const file = `${directory}/paxos.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: CLUSTER, stateDir: directory, ...configuration }));
  const { code, noted } = await paxos([...args, "--config", file]);
  assertEquals(code, 0, noted.join("\n"));
}

/** What a backup keeps of a key. */
function backedUp({ key, base64, flags }: StoredKey): unknown {
  return { key, base64, flags };
}

for (const release of releasesWith("contents.json")) {
  const recorded = read<Contents>(release, "contents.json");
  const full = new URL(`${release}/full/`, here);

  /** Returns a cluster that `recover` has made from the recorded files. */
  const recovered = async (servers: Servers, names: readonly string[]): Promise<PaxosClient> => {
    const from = names.flatMap((name) => ["--from", fromFileUrl(new URL(`${CLUSTER}/${name}.json`, full))]);
    await succeed(servers, { nodes: servers.nodes, join: true }, "recover", "A", ...from);
    await servers.start("A", { join: true });
    return await servers.client();
  };

  systemTest(`recover keeps the keys and leases in a state file of ${release} after kill -9`, async () => {
    await using servers = new Servers(CLUSTER);
    assertEquals(await contentsOf(await recovered(servers, ["B"])), recorded);
  });

  systemTest(
    `a cluster from the state files of ${release} keeps its leases, which still guard their keys`,
    async () => {
      await using servers = new Servers(CLUSTER);
      const client = await recovered(servers, NODES);
      assertEquals(await contentsOf(client), recorded);

      assert(recorded.leases.length > 0);
      for (const { id, behavior } of recorded.leases) {
        const { key } = recorded.keys.find(({ lease }) => lease === id)!;
        const steal = await client.kv.txn([
          { op: "grant", lease: "rival" },
          { op: "set", key, value: "stolen", lease: "rival", acquire: true },
        ]);
        assertEquals(steal.outcome === "not_chosen" && steal.failure, "locked", key);
        assertEquals([(await client.kv.renew(id)).outcome, (await client.kv.revoke(id)).outcome], ["chosen", "chosen"]);
        const leases = (await keysOf(client)).filter((stored) => stored.key === key).map(({ lease }) => lease);
        assertEquals(leases, behavior === "release" ? [undefined] : [], key);
      }
    },
  );

  systemTest(`a backup of ${release} keeps binary values and flags, but no leases or expiring keys`, async () => {
    await using servers = new Servers(CLUSTER);
    await Promise.all(NODES.map((name) => servers.start(name)));
    await servers.admitted(...NODES);
    await succeed(servers, { nodes: servers.nodes }, "restore", fromFileUrl(new URL(`${release}/backup.json`, here)));
    const expiring = recorded.leases.filter(({ behavior }) => behavior !== "release").map(({ id }) => id);
    const lasting = recorded.keys.filter(({ lease }) => lease === undefined || !expiring.includes(lease));
    const { keys, leases } = await contentsOf(await servers.client());
    assertEquals([keys.map(backedUp), leases], [lasting.map(backedUp), []]);
  });
}

for (const release of releasesWith("backup.json")) {
  systemTest(`restore loads every value in the backup of ${release}`, async () => {
    await using servers = new Servers(CLUSTER);
    await Promise.all(NODES.map((name) => servers.start(name)));
    await succeed(servers, { nodes: servers.nodes }, "restore", fromFileUrl(new URL(`${release}/backup.json`, here)));
    const client = await servers.client();
    for (const [key, value] of Object.entries(read<Record<string, string>>(release, "values.json"))) {
      const result = await client.get(key === "" ? {} : { key });
      assertEquals(result.outcome === "value" ? result.value : result, value, key);
    }
  });
}

for (const file of ["store.json", "store_more.json"]) {
  for (const release of releasesWith(file)) {
    longTest(`the store commands, datagrams and routes of ${release}/${file} get the recorded replies`, async () => {
      const recorded = read<RecordedCall[]>(release, file);
      const calls = recorded.map(({ call }) => call);
      const now = await callNewCluster(fromFileUrl(new URL("../..", here)), calls);
      const wrong = recorded.flatMap((was, index) => {
        const difference = replyDifference(was, now[index]!.reply);
        return difference === null ? [] : [`${JSON.stringify(was.call)}: ${difference}`];
      });
      assertEquals(wrong, []);
    });
  }
}
