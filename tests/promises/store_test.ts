// The key-value store of past releases: its files are read back, and its commands, datagrams and routes still work.
import { fromFileUrl } from "@std/path";
import { assert, assertEquals } from "../assert.ts";
import { paxos } from "../cli/fake_terminal.ts";
import { longTest, repeatedTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { CLUSTER, NODES } from "./checkout.ts";
import { copy, here, isNewest, read, releasesWith } from "./recordings.ts";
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

  // Each node runs alone, because peers would hide a misread file by sending a snapshot.
  for (const [name, ending] of [["A", "a clean stop"], ["B", "kill -9"]] as const) {
    systemTest(`a state file of ${release} keeps binary values, flags and locks after ${ending}`, async () => {
      await using servers = new Servers(CLUSTER);
      copy(full, servers.directory);
      await servers.start(name);
      assertEquals(await keysOf(await servers.client(), { node: name, local: true }), recorded.keys);
    });

    systemTest(`recover keeps the keys and leases in a state file of ${release} after ${ending}`, async () => {
      await using servers = new Servers(CLUSTER);
      const file = fromFileUrl(new URL(`${CLUSTER}/${name}.json`, full));
      await succeed(servers, { nodes: servers.nodes, join: true }, "recover", name, "--from", file);
      await servers.start(name, { join: true });
      assertEquals(await contentsOf(await servers.client()), recorded);
    });
  }

  systemTest(`a cluster on the state files of ${release} keeps its leases, which still guard their keys`, async () => {
    await using servers = new Servers(CLUSTER);
    copy(full, servers.directory);
    await Promise.all(NODES.map((name) => servers.start(name)));
    const client = await servers.client();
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
  });

  systemTest(`a backup of ${release} keeps binary values and flags, but no leases or expiring keys`, async () => {
    await using servers = new Servers(CLUSTER);
    await Promise.all(NODES.map((name) => servers.start(name)));
    await servers.until(
      "the cluster has transactions",
      () => [...servers.running.values()].every(({ node }) => node.state.version >= 3),
    );
    await succeed(servers, { nodes: servers.nodes }, "restore", fromFileUrl(new URL(`${release}/backup.json`, here)));
    const expiring = recorded.leases.filter(({ behavior }) => behavior !== "release").map(({ id }) => id);
    const lasting = recorded.keys.filter(({ lease }) => lease === undefined || !expiring.includes(lease));
    const { keys, leases } = await contentsOf(await servers.client());
    assertEquals([keys.map(backedUp), leases], [lasting.map(backedUp), []]);
  });
}

/** Before 0.5, this command was a usage error. It must now give the reply of 0.5. */
function expected(was: RecordedCall): RecordedCall {
  const isKeysAsJson = ({ call }: RecordedCall) => "args" in call && call.args.join(" ") === "kv list --keys --json";
  return isKeysAsJson(was) && was.reply.code === 2
    ? read<RecordedCall[]>("0.5.0", "store.json").find(isKeysAsJson)!
    : was;
}

/** Several releases have recorded the same calls, which need to be made only once. */
const replays = new Map<string, Promise<RecordedCall[]>>();

for (const file of ["store.json", "store_more.json"]) {
  for (const release of releasesWith(file)) {
    const test = isNewest(release) ? longTest : repeatedTest;
    test(`the store commands, datagrams and routes of ${release}/${file} get the recorded replies`, async () => {
      const recorded = read<RecordedCall[]>(release, file);
      const calls = recorded.map(({ call }) => call);
      const replay = () => callNewCluster(fromFileUrl(new URL("../..", here)), calls);
      const now = await replays.getOrInsertComputed(JSON.stringify(calls), replay);
      const wrong = recorded.flatMap((was, index) => {
        const difference = replyDifference(expected(was), now[index]!.reply);
        return difference === null ? [] : [`${JSON.stringify(was.call)}: ${difference}`];
      });
      assertEquals(wrong, []);
    });
  }
}
