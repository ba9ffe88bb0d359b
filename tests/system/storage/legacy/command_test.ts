// `recover` on the recorded files of whole clusters, through the command line.
import { cpSync, existsSync } from "node:fs";
import { loadComposition } from "../../../../src/server/user_code/node_file.ts";
import { ConfigurationError } from "../../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";
import { storedIn } from "../../../promises/expected.ts";
import { Servers } from "../../../support/servers.ts";
import { pathOf } from "./recorded.ts";
import { namesIn, run, succeed } from "../../../cli/backup_commands.ts";

function serversOn(recording: string): Servers {
  const servers = new Servers("recorded");
  cpSync(pathOf(recording), servers.directory, { recursive: true });
  return servers;
}

/** Copies a recording or a backup, because `run` would split a path of the checkout at its spaces. */
function copyOf({ directory }: Servers, recording: string): string {
  const copy = `${directory}/sources/${recording}`;
  if (!existsSync(copy)) cpSync(pathOf(recording), copy, { recursive: true });
  return copy;
}

function from(servers: Servers, recording: string, names: string): string {
  const copy = copyOf(servers, recording);
  return [...names].map((name) => `--from ${copy}/recorded/${name}.json`).join(" ");
}

/** Writes a machine that takes over the old counts, and returns its path. */
function portedFile({ directory }: Servers, file: string, { name = "tally", walked = "legacy" } = {}): string {
  Deno.writeTextFileSync(
    `${directory}/${file}`,
    `import { collection, machine, walk } from "${new URL("../../../../src/machine/machine.ts", import.meta.url)}";
    export default machine({
      name: "${name}",
      collections: { legacy: collection(), counts: collection() },
      versions: { 2: { calls: {}, data: walk("${walked}", ({ legacy, counts }, [key, old]) => {
        for (const [word, count] of Object.entries(old.counts)) counts.set(word, count);
        legacy.delete(key);
      }) } },
      commands: {},
      queries: { all: ({ legacy, counts }) => [legacy.count(), counts.scan()] },
    });`,
  );
  return `${directory}/${file}`;
}

systemTest("recover says whether its files are from a majority", async () => {
  await using servers = new Servers("recorded");
  const [one, two] = await Promise.all(
    ["B", "BC"].map((names) => succeed(servers, `recover A --dry-run ${from(servers, "cc7f528/killed", names)}`)),
  );
  assertStringIncludes(one!.printed[1]!, "disaster recovery, because the files are not from a majority");
  assertStringIncludes(one!.printed[1]!, "the original state file of A or C");
  assertStringIncludes(two!.printed[0]!, "the files of a majority show that the cluster chose nothing later");
});

systemTest("recover keeps a write that was acknowledged in instance 0, and the other nodes join", async () => {
  await using servers = serversOn("0.9.0/killed_at_0");
  const { printed } = await succeed(servers, "recover B");
  assertStringIncludes(printed[0]!, "ends at instance 0: the files of a majority");
  for (const name of "BAC") await servers.start(name, { join: true });
  await servers.until(
    "all nodes vote",
    () => [...servers.running.values()].every(({ node }) => node.membership.voter.hasVote),
  );
  const found = Object(await (await servers.client()).get({ key: "a", node: "C", timeoutMs: 20_000 }));
  assertEquals([found.value, found.instanceNumber], ["acknowledged", 0]);
});

systemTest("recover finds files at the path of format 1, and sets them aside", async () => {
  await using servers = serversOn("8854041/killed");
  await assertRejects(() => servers.start("A"), ConfigurationError, "paxos recover A");
  await succeed(servers, "recover A");
  assertEquals(storedIn(servers.stateFile("A")).rows, [[
    "",
    Deno.readTextFileSync(pathOf("8854041/killed/told.json")).trim(),
    19,
  ]]);
  assertEquals(namesIn(servers.directory).filter((name) => /^.\.json/.test(name)), [
    "A.json.before-recovery-1",
    "C.json.before-recovery-1",
  ]);
  await servers.start("C", { join: true });
});

systemTest("recover changes nothing for a vote with an unknown effect, until --keep-vote", async () => {
  await using servers = serversOn("0.9.0/every_node_killed");
  const before = namesIn(`${servers.directory}/recorded`);
  const refused = await run(servers, "recover A");
  assertEquals([refused.code, namesIn(`${servers.directory}/recorded`)], [2, before]);
  const { printed } = await succeed(servers, "recover A --keep-vote");
  assertStringIncludes(printed.join("\n"), "is not applied, although a client may have seen it succeed");
  assertStringIncludes(storedIn(servers.stateFile("A")).rows.at(-1)![0], "unapplied-vote/");
});

for (const recording of ["0.9.0/class", "0.9.0/initial"]) {
  systemTest(`a walk() migration moves the state of ${recording} into collections`, async () => {
    await using servers = serversOn(recording);
    const file = portedFile(servers, "tally.ts");
    await succeed(servers, `recover A --node ${file}`);
    const { createMachine } = await loadComposition(file, false);
    await servers.start("A", { join: true, createMachine: createMachine! });
    const client = await servers.client();
    const answer = await client.connect(await import(`file://${file}`).then((module) => module.default))
      .ask("all" as never, undefined as never, { timeoutMs: 20_000 } as never);
    assertEquals(answer, [0, [["milk", 1], ["tea", 2]]]);
  });
}

systemTest("recover refuses sources and machines that do not belong together", async () => {
  await using servers = new Servers("recorded");
  const initial = from(servers, "0.9.0/initial", "ABC");
  const cases = {
    "would serve empty collections": `${initial} --node ${portedFile(servers, "1.ts", { walked: "counts" })}`,
    "give it the old name": `${initial} --node ${portedFile(servers, "2.ts", { name: "other" })}`,
    "leave out --node": `${from(servers, "0.9.0/killed", "AB")} --node ${portedFile(servers, "3.ts")}`,
    "belong to different clusters": `${from(servers, "0.9.0/killed", "A")} ${from(servers, "0.9.0/full", "B")}`,
    "goes with no other --from": `${from(servers, "0.9.0/full", "A")} --from ${copyOf(servers, "0.9.0/backup.json")}`,
  };
  await Promise.all(
    Object.entries(cases).map(async ([message, args]) => {
      const { code, noted } = await run(servers, `recover A ${args}`);
      assertEquals(code, 2, message);
      assertStringIncludes(noted.join(), message);
    }),
  );
  assert(!existsSync(servers.stateFile("A")));
});
