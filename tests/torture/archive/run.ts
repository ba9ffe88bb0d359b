// Follows a busy cluster into an archive, and compares backups with the archive at their revisions.
//
//   deno task fault archive [--seed N] [--master]
//
// The follower and the nodes get SIGKILL. The run also has a gap, a migration, a restore and a recovery. At the end, a
// follower with a planted fault misses a deletion, which the same comparison must find.
import { parseArgs } from "node:util";
import { readArchive } from "../../../src/backup/archive/database.ts";
import { readIfArchive } from "../../../src/backup/archive/reader.ts";
import { readAs } from "../../../src/backup/import/formats.ts";
import { fileInput } from "../../../src/backup/input.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess, runPaxos } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import { log, optionsOf } from "../deploys/script.ts";
import { ORDERS, Writers } from "./writers.ts";

const BACKUPS_PER_PHASE = 10;
const QUIET = { warn() {} };

const OPTIONS = { master: { type: "boolean" }, seed: { type: "string", default: "1" } } as const;
const { master, seed } = optionsOf(
  "tests/torture/archive/run.ts",
  () => parseArgs({ args: Deno.args, options: OPTIONS }).values,
);
const random = new Random(Number(seed), 100);

let deployed = 1;
const cluster = await Cluster.create({
  serveArgs: () => [
    ...["--quiet", "--node", fromFileUrl(new URL(`version_${deployed}.ts`, import.meta.url))],
    ...master ? ["--master"] : [],
  ],
});
const { client, directory } = cluster;
const archive = `${directory}/archive.db`;
const backups: { readonly path: string; readonly revision: number }[] = [];
let follower: PaxosProcess | undefined;

function startFollower(program?: string): void {
  const args = ["backup", "--follow", archive, "--config", cluster.configFile];
  follower = new PaxosProcess(args, (line) => log(`follower: ${line}`), {}, program);
}

async function succeed(name: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.paxos(name, ...args);
  assertEquals(code, 0, `paxos ${name}: ${stderr}`);
  return stdout;
}

/** Waits until the archive has every write so far. */
async function caughtUp(): Promise<void> {
  const head = await until("a read succeeds", () => client.kv.list("none/"), {
    holds: ({ outcome }) => outcome === "value",
  });
  assert(head.outcome === "value");
  const position = () => readArchive(archive, (file) => file.get<{ revision: number }>("SELECT * FROM _status"));
  await until("the archive catches up", position, {
    holds: (status) => status !== undefined && status.revision >= head.resumeRevision,
    retryErrors: true,
    intervalMs: 100,
  });
}

async function backUp(): Promise<void> {
  const path = `${directory}/backup-${backups.length}.json`;
  const { instance_number } = JSON.parse(await succeed("backup", path, "--json", "--timeout", "30"));
  backups.push({ path, revision: revisionAt(instance_number) - 1 });
}

async function startNode(node: string, ...flags: string[]): Promise<void> {
  await cluster.startWith(node, ...flags);
  const read = () => client.kv.get("absent", { node });
  await until(`node ${node} serves a read`, read, { holds: ({ outcome }) => outcome === "value" });
}

/** Takes backups, some of them while the follower or a node is dead. */
async function backUpUnderKills(): Promise<void> {
  await caughtUp();
  for (let count = 0; count < BACKUPS_PER_PHASE; count++) {
    const node = random.chance(0.2) ? random.pick(cluster.names) : null;
    const killsFollower = random.chance(0.5);
    await sleep(random.below(600));
    if (node !== null) await cluster.kill([node]);
    if (killsFollower) await follower!.kill();
    await backUp();
    if (killsFollower) startFollower();
    if (node !== null) await startNode(node);
  }
  await caughtUp();
}

async function overflowHistory(): Promise<void> {
  await follower!.kill();
  for (let count = 0; count < 30; count++) await client.kv.put("ballast", `${count}`.padEnd(500_000, "x"));
  await client.kv.delete("ballast");
  // This kill may hit the listing.
  startFollower();
  await sleep(300 + random.below(700));
  await follower!.kill();
  startFollower();
}

async function migrate(): Promise<void> {
  deployed = 2;
  for (const node of cluster.names) {
    await cluster.kill([node], "SIGTERM");
    await startNode(node);
    await backUp();
  }
  await cluster.until("A", "version 2 takes effect", ({ machine }) => machine?.version === 2);
}

async function recover(): Promise<void> {
  await cluster.kill();
  for (const node of cluster.names) cluster.wipe(node);
  log((await succeed("recover", "A", "--from", archive)).split("\n")[0]!);
  await startNode("A");
  for (const node of ["B", "C"]) await startNode(node, "--join");
  await cluster.founded();
}

/** Returns the keys in which a backup differs from the archive. */
function differences({ path, revision }: typeof backups[number]): string[] {
  using backup = readAs(fileInput(path, "the backup", ""), "paxos", QUIET);
  using point = readIfArchive(archive, `r${revision}`, QUIET)!;
  const { backup_checksum: _, ...origin } = backup.origin;
  assertEquals(point.origin, origin);
  const [saved, archived] = [backup, point].map((source) =>
    new Map(Array.from(source.items(), (item) => [item.key, JSON.stringify(item)]))
  );
  assert(saved!.size > ORDERS / 2);
  return [...new Set([...saved!.keys(), ...archived!.keys()])].filter((key) => saved!.get(key) !== archived!.get(key));
}

async function plantMissedDeletion(): Promise<void> {
  await until("a key is written", () => client.kv.put("doomed", ""), { holds: ({ outcome }) => outcome === "chosen" });
  await caughtUp();
  assertEquals(await follower!.kill("SIGTERM"), 0);
  startFollower(import.meta.resolve("./forgetful_follower.ts"));
  await client.kv.delete("doomed");
  await backUp();
  await caughtUp();
  assertEquals(differences(backups.pop()!), ["doomed"]);
}

async function run(): Promise<void> {
  await cluster.start();
  await cluster.founded();
  for (let id = 0; id < ORDERS; id += 500) {
    const call = JSON.stringify(["edit", Array.from({ length: 500 }, (_, n) => ({ id: id + n, euros: n }))]);
    await until("orders are written", () => client.propose(call), { holds: ({ outcome }) => outcome === "chosen" });
  }
  await using _ = new Writers(client, Number(seed));
  const phases = {
    "the first listing": startFollower,
    "a gap": overflowHistory,
    "a migration": migrate,
    "a restore": () => succeed("restore", archive, "--at", `r${backups[3]!.revision}`, "--overwrite", "--delete"),
    "a recovery": recover,
  };
  for (const [title, begin] of Object.entries(phases)) {
    log(title);
    await begin();
    await backUpUnderKills();
  }
  for (const backup of backups) assertEquals(differences(backup), [], `${backup.path} differs from the archive`);
  const { code, stdout } = await runPaxos(["verify", archive, "--json"]);
  assertEquals(code, 0);
  const { periods, versions } = JSON.parse(stdout);
  assert(periods.length >= 3, "the gap and the recovery each begin a period");
  await plantMissedDeletion();
  log(`passed: ${backups.length} backups match ${versions} versions in ${periods.length} periods`);
  log("the planted missed deletion was found");
}

try {
  await run();
} catch (error) {
  log(`FAILED: ${(error as Error).message}`);
  Deno.exitCode = 1;
}
await follower?.kill();
await cluster[Symbol.asyncDispose]();
Deno.exit();
