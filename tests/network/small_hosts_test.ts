// Real nodes on disks and heaps that are too small for their quota.
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { until } from "../server/consul/programs.ts";
import { longTest, succeeds } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { statfsSync } from "node:fs";

const MOUNTS = succeeds("root on Linux", "unshare", "-m", "true");

function run(command: string, ...args: string[]): void {
  assert(new Deno.Command(command, { args }).outputSync().success, `${command} has failed`);
}

function mountDisks({ names, directory }: Cluster, size: string, mounts: DisposableStack): string[] {
  const disks = names.map((name) => `${directory}/${name}`);
  for (const disk of disks) {
    Deno.mkdirSync(disk);
    run("mount", "-t", "tmpfs", "-o", `size=${size}`, "tmpfs", disk);
    mounts.defer(() => run("umount", "-l", disk));
  }
  return disks;
}

async function write({ client }: Cluster, key: string, value: string | null): Promise<string> {
  const result = await client.propose(value, { key, timeoutMs: 30_000 });
  return result.outcome === "not_chosen" ? result.cause! : result.outcome;
}

/** Adds keys in bursts until some are refused, overwrites them, and returns them. */
async function fill(cluster: Cluster, value: string): Promise<string[]> {
  await until("there is a quota", async () => (await cluster.paxos("quota")).stdout.includes("256 MB"));
  const outcomes: string[] = [];
  while (!outcomes.some((outcome) => outcome !== "chosen")) {
    outcomes.push(
      ...await Promise.all([0, 1, 2, 3].map((at) => write(cluster, `k${outcomes.length + at}`, value))),
    );
  }
  assertEquals(new Set(outcomes), new Set(["chosen", "no_room"]));
  const keys = outcomes.flatMap((outcome, at) => outcome === "chosen" ? `k${at}` : []);
  for (let at = 0; at < 30; at++) {
    const result = await cluster.client.propose(value, { key: keys[at % keys.length]!, timeoutMs: 30_000 });
    assertEquals(result.outcome, "chosen", `overwrite ${at}: ${JSON.stringify(result)}`);
  }
  return keys;
}

async function empty(cluster: Cluster, keys: readonly string[]): Promise<void> {
  for (const key of keys) assertEquals(await write(cluster, key, null), "chosen");
  await until("the store grows again", async () => await write(cluster, "new", "x".repeat(10_000)) === "chosen");
}

for (const [mode, serveArgs] of [["default", []], ["master", ["--master"]]] as const) {
  longTest(
    `${mode} mode: small disks refuse growth, and nodes restart after another program has filled them`,
    async () => {
      await using cluster = await Cluster.create({
        serveArgs,
        settings: (name, at) => ({ stateDir: `${at}/${name}` }),
      });
      using mounts = new DisposableStack();
      const disks = mountDisks(cluster, "40m", mounts);
      await cluster.start();
      const keys = await fill(cluster, "x".repeat(1_000_000));
      assertMatch((await cluster.paxos("doctor")).stdout, /nodes A, B, C are short of disk space/);
      await cluster.kill();
      for (const disk of disks) {
        assertThrows(() => Deno.writeFileSync(`${disk}/other`, new Uint8Array(42_000_000)), Error);
      }
      await cluster.start();
      await until("growth is refused", async () => await write(cluster, crypto.randomUUID(), "") === "no_room");
      for (let at = 0; at < 8; at++) {
        const outcome = await write(cluster, keys[0]!, "y".repeat(1_000_000));
        // A node may have freed space since, by replacing its journal with a checkpoint.
        const withSpace = disks.map((disk) => statfsSync(disk)).filter(({ bavail, bsize }) => bavail * bsize > 1e6);
        assert(outcome === "no_room" || (outcome === "chosen" && withSpace.length >= 2), outcome);
      }
      for (const key of keys) assertEquals(await write(cluster, key, null), "chosen");
      for (const disk of disks) Deno.removeSync(`${disk}/other`);
      await empty(cluster, []);
      assertEquals(await cluster.kill(cluster.names, "SIGTERM"), [0, 0, 0]);
    },
    { needs: [MOUNTS] },
  );

  longTest(`${mode} mode: text beyond Latin-1 is refused before it exhausts the heap`, async () => {
    await using cluster = await Cluster.create();
    for (const name of cluster.names) {
      const args = ["serve", name, "--config", cluster.configFile, ...serveArgs];
      cluster.running.set(name, new PaxosProcess(args, () => {}, { DENO_V8_FLAGS: "--max-old-space-size=128" }));
    }
    await empty(cluster, await fill(cluster, `€${"x".repeat(300_000)}`));
    assertEquals(await cluster.kill(cluster.names, "SIGTERM"), [0, 0, 0]);
  });
}

longTest("slow deletions on small disks delay overwrites, and neither refuse them nor use up the reserve", async () => {
  const lines: string[] = [];
  await using cluster = await Cluster.create({
    program: import.meta.resolve("./slow_deletion.ts"),
    settings: (name, at) => ({ stateDir: `${at}/${name}` }),
    printed: (_, line) => lines.push(line),
  });
  using mounts = new DisposableStack();
  mountDisks(cluster, "40m", mounts);
  await cluster.start();
  await fill(cluster, "x".repeat(1_000_000));
  assertEquals(lines.filter((line) => line.includes("reserve file")), []);
  assertEquals(await cluster.kill(cluster.names, "SIGTERM"), [0, 0, 0]);
}, { needs: [MOUNTS] });

longTest("disks of 7 times the quota hold a full store that is overwritten repeatedly", async () => {
  await using cluster = await Cluster.create({ settings: (name, at) => ({ stateDir: `${at}/${name}` }) });
  using mounts = new DisposableStack();
  mountDisks(cluster, "56000000", mounts);
  await cluster.start();
  await until("the quota is set", async () => (await cluster.paxos("quota", "8MB")).code === 0);
  for (const letter of "abcde") {
    for (let at = 0; at < 158; at++) {
      assertEquals(await write(cluster, `k${at}`, letter.repeat(50_000)), "chosen", `k${at} in round ${letter}`);
    }
  }
}, { needs: [MOUNTS] });
