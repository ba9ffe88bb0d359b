// Disaster recovery and refused removals, through the command line.
import type { PaxosClient } from "../../src/client/client.ts";
import { readState } from "../../src/system/storage/saved_state.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { paxos } from "./fake_terminal.ts";
import { journalName } from "../../src/node/log/files.ts";
import { LogDirectories } from "../../src/system/storage/log_directory.ts";

function configure(servers: Servers, more = {}): string[] {
  const { cluster, nodes, directory: stateDir } = servers;
  Deno.writeTextFileSync(`${stateDir}/paxos.json`, JSON.stringify({ cluster, nodes, stateDir, ...more }));
  return ["--config", `${stateDir}/paxos.json`];
}

async function bootstrap(servers: Servers): Promise<PaxosClient> {
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  return await servers.client();
}

/** Writes a value, and returns its fencing token. */
async function write(client: PaxosClient, value: string): Promise<number> {
  const outcome = await client.propose(value, { key: "k", node: "A", timeoutMs: 20_000 });
  assert(outcome.outcome === "chosen", JSON.stringify(outcome));
  return outcome.instanceNumber;
}

async function read(client: PaxosClient, node: string) {
  const found = await client.get({ key: "k", node, timeoutMs: 20_000 });
  assert(found.outcome === "value", JSON.stringify(found));
  return found;
}

longTest("recover continues from a state file, keeps the old files, and refuses while that is unsafe", async () => {
  await using servers = new Servers();
  const token = await write(await bootstrap(servers), "precious");
  const recover = (...more: string[]) => paxos(["recover", "B", ...more]);
  for (const name of "BC") await servers.stop(name);
  Deno.removeSync(servers.stateFile("B"));
  Deno.writeTextFileSync(servers.stateFile("C"), "damaged");
  const running = await recover(...configure(servers, { join: true }));
  assertEquals(running.code, 1);
  assertStringIncludes(running.noted.join(), "nodes are running: A");
  await servers.stop("A");
  const old = Deno.readFileSync(servers.stateFile("A"));
  const config = configure(servers);
  const dryRun = await recover("--dry-run", ...config);
  assertStringIncludes(dryRun.printed[0]!, "A.json ends at instance");
  assertStringIncludes(dryRun.noted.join("\n"), "would become the only member of a new cluster");
  assertEquals(Deno.readFileSync(servers.stateFile("A")), old);

  assertEquals((await recover(...config)).code, 0);
  assertEquals(Deno.readFileSync(`${servers.stateFile("A")}.before-recovery-1`), old);
  assertEquals(Deno.readTextFileSync(`${servers.stateFile("C")}.before-recovery-1`), "damaged");
  for (const name of "ACB") await servers.start(name, { join: true });
  await servers.until(
    "all nodes vote",
    () => [...servers.running.values()].every(({ node }) => node.membership.voter.hasVote),
  );
  const client = await servers.client();
  const found = await read(client, "C");
  assertEquals([found.value, found.instanceNumber], ["precious", token]);
  assert(await write(client, "next") > token + 1_000_000);
});

longTest("fencing tokens and ETags continue above those of lost writes after recover and restore", async () => {
  await using old = new Servers();
  const client = await bootstrap(old);
  await write(client, "saved");
  const file = `${old.directory}/values.json`;
  assertEquals((await paxos(["backup", file, ...configure(old)])).code, 0);
  const lost = await write(client, "lost");
  assertEquals((await paxos(["restore", file, "--overwrite", ...configure(old)])).code, 0);
  assert(await write(client, "same cluster") < lost + 100, "a restore into the same cluster skips nothing");

  await using recovered = new Servers();
  assertEquals((await paxos(["recover", "A", "--from", file, ...configure(recovered, { join: true })])).code, 0);
  await recovered.start("A", { join: true });
  await using restored = new Servers();
  await bootstrap(restored);
  assertEquals(await paxos(["restore", file, ...configure(restored)]).then(({ code, noted }) => [code, noted]), [
    0,
    [],
  ]);
  for (const servers of [recovered, restored]) {
    const client = await servers.client();
    const found = await read(client, "A");
    assertEquals(found.value, "saved");
    assert(found.instanceNumber! > lost + 1_000_000 && await write(client, "next") > found.instanceNumber!);
  }
});

systemTest("recover and doctor give advice that works when a lone node's files are newer, or incomplete", async () => {
  await using servers = new Servers("test", undefined, 1);
  await servers.start("A");
  await servers.admitted("A");
  const client = await servers.client();
  const config = configure(servers);
  const file = `${servers.directory}/values.json`;
  await write(client, "saved");
  assertEquals((await paxos(["backup", file, ...config])).code, 0);
  await write(client, "newer");
  await servers.stop("A");
  const { printed } = await paxos(["recover", "A", "--from", file, ...config]);
  assertStringIncludes(printed[1]!, "recover again");
  const kept = `${servers.stateFile("A")}.before-recovery-1`;
  assertEquals((await paxos(["recover", "A", "--from", kept, ...config])).code, 0);
  await servers.start("A");
  assertEquals((await read(await servers.client(), "A")).value, "newer");
  await servers.stop("A");

  const { directory, journal } = readState(servers.stateFile("A"))!.checkpoint.log!;
  const journalPath = new LogDirectories(servers.stateFile("A")).pathOf(directory, journalName(journal!));
  Deno.removeSync(servers.stateFile("A"));
  assertStringIncludes((await paxos(["recover", "A", "--from", journalPath, ...config])).noted.join(), "no state file");
  assert(!(await paxos(["doctor", ...config])).printed.join().includes("rm -r"));
});

systemTest("recover exits with code 2 and writes nothing when it has no usable source", async () => {
  await using servers = new Servers();
  const config = configure(servers, { join: true });
  Deno.writeTextFileSync(`${servers.directory}/broken`, "{");
  const cases = {
    "has no data of cluster test": [],
    "does not exist": ["--from", `${servers.directory}/missing`],
    "and no backup": ["--from", `${servers.directory}/broken`],
    "it is a directory. Name a backup, or a state file": ["--from", servers.directory],
    "use an instance number": ["--above", "many"],
  };
  for (const [message, args] of Object.entries(cases)) {
    const { code, noted } = await paxos(["recover", "A", ...args, ...config]);
    assertEquals(code, 2);
    assertStringIncludes(noted.join(), message);
  }
  assert(![...Deno.readDirSync(servers.directory)].some(({ isDirectory }) => isDirectory));
});

longTest(
  "remove refuses the wrong member with exit code 1, and doctor names recover once the quorum is gone",
  async () => {
    await using servers = new Servers();
    await bootstrap(servers);
    const config = configure(servers);
    await servers.stop("C");
    const refused = await paxos(["remove", "B", "--timeout", "20", ...config]);
    assertEquals(refused.code, 1);
    assertStringIncludes(refused.printed[0]!, "would have no quorum (no vote from C)");
    await servers.stop("B");
    assertStringIncludes((await paxos(["doctor", ...config])).printed.join("\n"), "recover A --config");
    await servers.start("B");
    await write(await servers.client(), "B votes again");
    await paxos(["remove", "B", "--force", "--timeout", "2", ...config]);
    await servers.until("B is removed", () => servers.running.get("A")!.node.state.members.find("B") === undefined);
  },
);

systemTest("restore refuses if it cannot move the instance number forward, unless it is forced", async () => {
  await using servers = new Servers();
  await bootstrap(servers);
  const file = `${servers.directory}/values.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ instance: 2 ** 41, values: { k: "v" } }));
  const restore = (...flags: string[]) => paxos(["restore", file, "--timeout", "20", ...flags, ...configure(servers)]);
  assertEquals((await restore()).code, 1);
  const { code, printed, noted } = await restore("--force");
  assertEquals([code, printed[0]], [0, "created k"]);
  assertStringIncludes(noted.join(), "warning: fencing tokens and ETags may repeat");
});

systemTest(
  "recover raises the instance number again for a recovered cluster's backup, and warns if it is ahead of the clock",
  async () => {
    const recover = async (instance: number) => {
      await using servers = new Servers();
      const file = `${servers.directory}/values.json`;
      Deno.writeTextFileSync(file, JSON.stringify({ instance, values: { k: "v" } }));
      const { code, noted } = await paxos(["recover", "A", "--from", file, ...configure(servers, { join: true })]);
      assertEquals(code, 0);
      return { noted, first: readState(servers.stateFile("A"))!.state.instanceNumber };
    };
    const { first } = await recover(9);
    const second = await recover(first + 3);
    const third = await recover(first + 3);
    assert(first + 3 < second.first && second.first + 1000 < third.first, `${first}, ${second.first}, ${third.first}`);
    assertEquals([...second.noted, ...third.noted], []);
    assertStringIncludes((await recover(first + 1e9)).noted.join(), "is ahead of this host's clock");
  },
);
