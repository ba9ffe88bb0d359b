// Where `runNode` finds its cluster and keeps its data. Each start is a process, because the directory matters.
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { SHARED_CODE_CACHE } from "../support/paxos_process.ts";

const PROGRAM = `import { runNode } from "@paxos/paxos/server";
try {
  await using node = await runNode(JSON.parse(Deno.args[0]));
  console.log((await node.client.update((count) => String(Number(count) + 1))).value);
} catch (error) {
  console.log(error.message);
}`;
const NODES = { A: { host: "127.0.0.1", port: 0 } };
const CONFIGURATION = JSON.stringify({ cluster: "clinic", nodes: NODES, stateDir: "state" });

/** Returns how many starts the node's data has seen, or why it was refused. */
async function countStart(cwd: string, options: object, variables: Record<string, string> = {}): Promise<string> {
  Deno.writeTextFileSync(`${cwd}/program.js`, PROGRAM);
  const map = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  const args = ["run", "-A", "--no-config", map, "program.js", JSON.stringify(options)];
  const env = { ...SHARED_CODE_CACHE, PAXOS_CONFIG: "", PAXOS_NODES: "", ...variables };
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd, env }).output();
  return new TextDecoder().decode(stdout.length > 0 ? stdout : stderr).trim();
}

systemTest("runNode uses a project's data only if an option asks for a lasting node", async () => {
  using directory = temporaryDirectory("paxos test ");
  const { path } = directory;
  assertStringIncludes(await countStart(path, {}), "pass name, config or stateDir");
  Deno.writeTextFileSync(`${path}/named.json`, CONFIGURATION);
  assertEquals(await countStart(path, { name: "A" }, { PAXOS_CONFIG: "named.json" }), "1");
  Deno.renameSync(`${path}/named.json`, `${path}/paxos.json`);
  assertEquals(await countStart(path, { temporary: true }), "1");
  assertStringIncludes(await countStart(path, {}), "pass temporary: true");
  assertEquals(await countStart(path, { config: "paxos.json" }), "2");
});

systemTest("runNode refuses to start empty if a new paxos.json would hide its existing data", async () => {
  using directory = temporaryDirectory("paxos test ");
  const { path } = directory;
  assertEquals(await countStart(path, { stateDir: "state" }), "1");
  Deno.writeTextFileSync(`${path}/paxos.json`, CONFIGURATION);
  const config = { cluster: "embedded", nodes: NODES };
  assertStringIncludes(await countStart(path, { stateDir: "state" }), `pass config: ${JSON.stringify(config)}`);
  assertEquals(await countStart(path, { stateDir: "state", config }), "2");
});

systemTest("runNode does not start empty beside existing data if it cannot find its configuration", async () => {
  using directory = temporaryDirectory("paxos test ");
  const { path } = directory;
  Deno.writeTextFileSync(`${path}/paxos.json`, CONFIGURATION);
  assertEquals(await countStart(path, { stateDir: "state" }), "1");
  Deno.renameSync(`${path}/paxos.json`, `${path}/elsewhere.json`);
  assertStringIncludes(await countStart(path, { stateDir: "state" }), "has the data of the cluster clinic");
  assertEquals(await countStart(path, { stateDir: "state", config: "elsewhere.json" }), "2");
});

systemTest("two programs with unnamed inline configurations do not share a state", async () => {
  using home = temporaryDirectory("paxos test ");
  using first = temporaryDirectory("paxos test ");
  using second = temporaryDirectory("paxos test ");
  const env = { HOME: home.path, XDG_STATE_HOME: home.path, LOCALAPPDATA: home.path };
  const start = (cwd: string) => countStart(cwd, { config: { nodes: NODES } }, env);
  assertEquals(await start(first.path), "1");
  assertStringIncludes(await start(second.path), "program.js, and neither project names its cluster");
  assertEquals(await start(first.path), "2");
});
