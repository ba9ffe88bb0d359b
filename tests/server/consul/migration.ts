// Moves random keys from a real Consul and a real etcd into real nodes, and rolls a bad change back under a running
// service:
//
//   deno task fault migration [KEYS]
import { LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../../src/client/client.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { EtcdCluster } from "../../bench/etcd_cluster.ts";
import { PaxosProcess, runPaxos } from "../../support/paxos_process.ts";
import { ask, Programs, startConsul } from "./programs.ts";

/** `value` is in base64. */
type Pair = { readonly key: string; readonly value: string; readonly flags: string };

/** Consul's limit for one transaction. */
const BATCH = 64;
const SERVICE = "consul/web";

function randomPairs(count: number, hasFlags: boolean): Pair[] {
  const random = new Random(count, Number(hasFlags));
  const folders = ["app", "a b", "é😀", 'q"\\', "%2F"];
  return Array.from({ length: count }, (_, index) => {
    const length = index === 0 ? 200_000 : random.below(10) === 0 ? 0 : random.below(400);
    // The smaller range is text with control characters.
    const range = random.below(4) === 0 ? 128 : 256;
    return {
      key: `${folders[random.below(folders.length)]}/${index}`,
      value: Uint8Array.from({ length }, () => random.below(range)).toBase64(),
      flags: hasFlags && index % 7 === 0 ? String(2n ** 64n - 1n - BigInt(index)) : "0",
    };
  });
}

async function exportFromConsul(pairs: readonly Pair[], programs: Programs): Promise<void> {
  await using consul = await startConsul();
  for (let at = 0; at < pairs.length; at += BATCH) {
    const steps = pairs.slice(at, at + BATCH).map(({ key, value, flags }) =>
      `{"KV":{"Verb":"set","Key":${JSON.stringify(key)},"Value":"${value}","Flags":${flags}}}`
    );
    assertEquals((await ask(consul.url, "PUT", "txn", `[${steps}]`)).status, 200);
  }
  await programs.run("sh", "-c", `consul kv export -http-addr=${consul.url} > consul.json`);
}

async function exportFromEtcd(pairs: readonly Pair[], programs: Programs): Promise<void> {
  const etcd = EtcdCluster.start("etcd");
  await using _ = { [Symbol.asyncDispose]: () => etcd.close() };
  const url = `http://127.0.0.1:${await etcd.leader()}`;
  for (let at = 0; at < pairs.length; at += BATCH) {
    const success = pairs.slice(at, at + BATCH)
      .map(({ key, value }) => ({ requestPut: { key: new TextEncoder().encode(key).toBase64(), value } }));
    const answer = await fetch(`${url}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
    assert(answer.ok, await answer.text());
  }
  await programs.run(
    "sh",
    "-c",
    `etcdctl --endpoints=${url} --command-timeout=60s get --prefix '' -w json > etcd.json`,
  );
}

/** Returns each key except the service's, with its value and flags, and separately with its revision. */
async function contentsOf({ kv }: PaxosClient): Promise<[Map<string, string>, Map<string, number>]> {
  const values = new Map<string, string>();
  const revisions = new Map<string, number>();
  for await (const page of kv.pages("", { timeoutMs: 30_000 })) {
    assert(page.outcome === "value");
    for (const { key, bytes, flags = "0", revision } of page.entries.filter(({ key }) => key !== SERVICE)) {
      values.set(key, `${bytes.toBase64()} ${flags}`);
      revisions.set(key, revision);
    }
  }
  return [values, revisions];
}

function differences<T>(a: ReadonlyMap<string, T>, b: ReadonlyMap<string, T>): string[] {
  return [...new Set([...a.keys(), ...b.keys()])].filter((key) => a.get(key) !== b.get(key));
}

export async function migrate(count: number, log: (line: string) => void): Promise<void> {
  await using programs = new Programs();
  const data = { consul: randomPairs(count, true), etcd: randomPairs(count, false) };
  await exportFromConsul(data.consul, programs);
  await exportFromEtcd(data.etcd, programs);

  await using cluster = new LocalCluster({ count: 3, serveArgs: ["--quiet"] });
  await cluster.start(...cluster.names);
  using client = await PaxosClient.open({ cluster: cluster.cluster, nodes: cluster.nodes });
  const paxos = async (...args: string[]): Promise<void> => {
    const startedMs = performance.now();
    const all = [...args, "--config", cluster.configFile, "--timeout", "30s"];
    const { code, stdout, stderr } = await runPaxos(all, { cwd: programs.directory });
    assertEquals(code, 0, stderr);
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
    log(`paxos ${args.join(" ")}  (${seconds} s)\n  ${/^(wrote|saved) .*/m.exec(stdout)?.[0]}`);
  };
  const expected = new Map<string, string>();
  for (const [name, pairs] of Object.entries(data)) {
    await paxos("kv", "import", `${name}.json`, "--prefix", `${name}/`);
    for (const { key, value, flags } of pairs) expected.set(`${name}/${key}`, `${value} ${flags}`);
  }
  const [imported, revisions] = await contentsOf(client);
  assertEquals(differences(imported, expected), []);
  log(`${imported.size} keys are equal byte for byte`);

  await paxos("backup", "good.json");
  const lines: string[] = [];
  const elect = ["elect", "--key", SERVICE, "--config", cluster.configFile, "--", "sleep", "3600"];
  const service = new PaxosProcess(elect, (line) => lines.push(line), {}, import.meta.resolve("../../../main.ts"));
  await using _ = { [Symbol.asyncDispose]: async () => void await service.kill("SIGTERM") };
  await service.line(/elected/);
  // The wrong file for this prefix: it replaces, adds and deletes keys.
  await paxos("kv", "import", "etcd.json", "--prefix", "consul/", "--overwrite", "--delete");
  const damaged = new Set(differences((await contentsOf(client))[0], expected));
  assert(damaged.size > count / 2);
  await paxos("restore", "good.json", "--overwrite", "--delete");
  const [restored, newRevisions] = await contentsOf(client);
  assertEquals(differences(restored, expected), []);
  assertEquals(differences(newRevisions, revisions).filter((key) => !damaged.has(key)), []);

  // Only a holder that has kept its key can renew it.
  const renewals = client.kv.watch(SERVICE, { signal: AbortSignal.timeout(30_000) });
  const now = (await renewals.next()).value!;
  const renewed = (await renewals.next()).value!;
  await renewals.return();
  assertEquals(renewed.entries[0]!.createRevision, now.entries[0]!.createRevision);
  assertEquals(lines.filter((line) => /elected|stopped/.test(line)).length, 1, lines.join("\n"));
  log(`${damaged.size} keys were rolled back, the others kept their revisions, and the service kept running`);
}

if (import.meta.main) await migrate(Number(Deno.args[0] ?? 100_000), console.log);
