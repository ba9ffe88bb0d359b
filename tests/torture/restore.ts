// Kills a large restore at several points, while readers on all nodes look for a mixture of two states.
//
//   deno task fault restore [--megabytes N] [--kills N] [--master]
//
// Tuesday's keys are replaced with Monday's. Each repeat is killed further on than the last, and then one may finish.
import { parseArgs } from "node:util";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { EVEN_IF_CLOSED } from "../../src/protocol/requests.ts";
import { assert, assertEquals } from "../assert.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { sleep, until } from "../support/until.ts";
import { log, optionsOf } from "./deploys/script.ts";

const OPTIONS = {
  megabytes: { type: "string", default: "100" },
  kills: { type: "string", default: "10" },
  master: { type: "boolean" },
} as const;
const given = optionsOf("tests/torture/restore.ts", () => parseArgs({ args: Deno.args, options: OPTIONS }).values);
const kills = Number(given.kills);

const VALUE_BYTES = 4000;
const OLD = "Tuesday";
const RESTORED = "Monday";
const NAMES = ["A", "B", "C"];
const keys = Array.from(
  { length: Number(given.megabytes) * 1e6 / VALUE_BYTES },
  (_, index) => `app/${String(index).padStart(6, "0")}`,
);
/** A restore writes these in its first and its last batch. */
const ENDS = [keys[0]!, keys.at(-1)!];
/** Its keys take more than one batch. */
const WATCHED = "app/0001";

const ports = freePorts(NAMES.length);
const addressOf = (name: string): string => `127.0.0.1:${ports[NAMES.indexOf(name)]}`;
await using cluster = await Cluster.create({
  serveArgs: (name) => ["--quiet", "--http", addressOf(name), ...given.master ? ["--master"] : []],
});
const { client: { kv }, directory } = cluster;

const restoreOf = (
  day: string,
): string[] => [`${directory}/${day}.json`, "--prefix", "app/", "--overwrite", "--delete"];

async function restore(day: string): Promise<string> {
  const beganMs = performance.now();
  const { code, stderr } = await cluster.paxos("restore", ...restoreOf(day));
  assertEquals(code, 0, stderr);
  return `${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
}

/** Returns the body, or `null` if the node refuses. */
async function ask(name: string, path: string, init?: RequestInit): Promise<string | null> {
  const response = await fetch(`http://${addressOf(name)}${path}`, init);
  const body = await response.text();
  assert(response.ok || response.status >= 500, `${path}: ${response.status} ${body}`);
  return response.ok ? body : null;
}

/** Each returns the values of `ENDS`, the first before the last, with `null` for a refusal. */
function readersAt(node: string): Record<string, () => Promise<(string | null)[]>> {
  const inTurn = (read: (key: string) => Promise<string | null>) => async () => [
    await read(ENDS[0]!),
    await read(ENDS[1]!),
  ];
  const get = (local: boolean) => async (key: string) => {
    const found = await kv.get(key, { node, local });
    return found.outcome === "value" ? found.entry!.text : null;
  };
  return {
    get: inTurn(get(false)),
    "local get": inTurn(get(true)),
    http: inTurn((key) => ask(node, `/values/${key}`)),
    "Consul's stale get": inTurn((key) => ask(node, `/v1/kv/${key}?raw&stale`)),
    async list() {
      const found = await kv.list("app/", { node, atomic: true, within: ENDS.map((key) => [key, false]) });
      return found.outcome === "value" ? found.entries.map(({ text }) => text) : [null];
    },
    async "Consul's transaction"() {
      const gets = ENDS.map((Key) => ({ KV: { Verb: "get-or-empty", Key } }));
      const body = JSON.stringify([...gets, { KV: { Verb: "set", Key: "other", Value: "" } }]);
      const { Results } = JSON.parse(await ask(node, "/v1/txn", { method: "PUT", body }) ?? "{}");
      return Results?.slice(0, 2).map(({ KV }: { KV: { Value: string } }) => atob(KV.Value)) ?? [null];
    },
  };
}

const stop = new AbortController();
const counts = { served: 0, refused: 0, watched: 0 };

async function keepReading(node: string): Promise<void> {
  while (!stop.signal.aborted) {
    for (const [name, read] of Object.entries(readersAt(node))) {
      const [first, last] = (await read()).map((value) => value?.trim());
      counts[first && last ? "served" : "refused"]++;
      // A restore may finish between two reads, so only the other order shows a mixture.
      const isMixture = first === RESTORED && last === OLD;
      assert(!isMixture, `${name} at node ${node} has returned ${first} and then ${last}`);
    }
    assertEquals((await kv.put(`other/${node}`, "x", { node, timeoutMs: 60_000 })).outcome, "chosen");
    await sleep(100);
  }
}

async function keepWatching(node: string): Promise<void> {
  for await (const { entries } of kv.watch(WATCHED, { prefix: true, node, signal: stop.signal })) {
    assertEquals(new Set(entries.map(({ text }) => text)).size, 1, `a watcher at node ${node} has a mixture`);
    counts.watched++;
  }
}

async function dayAt(key: string): Promise<string | undefined> {
  const found = await kv.get(key, EVEN_IF_CLOSED);
  return found.outcome === "value" ? found.entry?.text?.trim() : undefined;
}

async function killAndRepeat(): Promise<void> {
  for (let kill = 0; kill < kills; kill++) {
    const key = keys[Math.floor(keys.length * kill / kills)]!;
    const process = new PaxosProcess(["restore", ...restoreOf(RESTORED), "--config", cluster.configFile]);
    try {
      // A repeat may find the key written, so wait until it has taken over.
      await process.line(/in batches/);
      await until(`the restore reaches ${key}`, async () => await dayAt(key) === RESTORED);
    } finally {
      await process.kill();
    }
    const { code, stdout } = await cluster.paxos("status");
    if (await dayAt(ENDS[1]!) === RESTORED) {
      assert(kill > 0, "the restore has finished before the first kill: raise --megabytes");
      log("the restore has written its last key before the kill");
      break;
    }
    assert(code === 1 && stdout.includes("was interrupted"), stdout);
    log(`killed after ${key}`);
  }
  log(`the last repeat took ${await restore(RESTORED)}`);
  let count = 0;
  for await (const page of kv.pages("app/", { timeoutMs: 60_000 })) {
    assert(page.outcome === "value");
    count += page.entries.filter(({ text }) => text?.trim() === RESTORED).length;
  }
  assertEquals(count, keys.length);
  await until("each watcher has both states", () => counts.watched >= 2 * NAMES.length);
}

for (const day of [OLD, RESTORED]) {
  const values = Object.fromEntries(keys.map((key) => [key, day.padEnd(VALUE_BYTES)]));
  Deno.writeTextFileSync(`${directory}/${day}.json`, JSON.stringify(values));
}
await cluster.start();
await cluster.founded();
log(`the first restore of ${keys.length} keys took ${await restore(OLD)}`);
await Promise.all([
  killAndRepeat().finally(() => stop.abort()),
  ...NAMES.flatMap((node) => [keepReading(node), keepWatching(node)]),
]);
assert(Object.values(counts).every((count) => count > 0), JSON.stringify(counts));
log(`no mixture in ${counts.served} served and ${counts.refused} refused reads, and ${counts.watched} watched states`);
