// The command line with the configuration of one embedded node.
import { selfCommand } from "../../src/cli/shared/self.ts";
import { load, runNode } from "../../src/embed/run_node.ts";
import { action, collection, collectionsOf, type Key, machine } from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { serveHere } from "../support/serve_here.ts";
import { Servers } from "../support/servers.ts";
import { fileOf } from "./backup_cluster.ts";
import { paxos } from "./fake_terminal.ts";

const Board = machine({
  name: "board",
  collections: { cards: collection<Key, number>() },
  actions: { mail: action<number>() },
  commands: {
    add: ({ cards }, key: Key) => cards.set(key, 0),
    notify: (_, card: number, { now, timers }) => timers.schedule(now, "mail", card),
  },
});

async function start() {
  await using owned = new AsyncDisposableStack();
  const { path } = owned.use(temporaryDirectory("paxos-test-"));
  const { address, client } = owned.use(await runNode({ machine: Board, stateDir: path }));
  const config = `${path}/paxos.json`;
  const file = `${path}/backup.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: "embedded", nodes: { A: address }, stateDir: path }));
  async function run(code: number, ...args: string[]): Promise<string> {
    const found = await paxos([...args, "--config", config]);
    const text = [...found.printed, ...found.noted].join("\n");
    assertEquals(found.code, code, text);
    return text;
  }
  function restore(values: object): Promise<string> {
    Deno.writeTextFileSync(file, fileOf({ "_machine/": '{"name":"board","version":1}', ...values }));
    return run(0, "restore", file);
  }
  return Object.assign(owned.move(), { board: client.connect(Board), file, run, restore });
}

systemTest("restore, kv, status, doctor and backup work with one node", async () => {
  await using node = await start();
  await node.restore({ "_machine/cards/#a1": "5" });
  assertEquals(await node.run(0, "kv", "get", "_machine/cards/#a1"), "5");
  await node.run(0, "status");
  await node.run(0, "doctor");
  await node.run(0, "backup", node.file, "--checksum");
  assertEquals(collectionsOf(load(new Board(), node.file)).cards.scan(), [[1, 5]]);
});

systemTest("--repair of a missing item suggests the encoded key that was probably meant", async () => {
  await using node = await start();
  const put = (code: number, id: string, ...flags: string[]) =>
    node.run(code, "kv", "put", "--repair", `_machine/cards/${id}`, "1", ...flags);
  const cases: [meant: Key, typed: string, stored: string, creates: boolean][] = [
    [201, "201", "#c201", true],
    [-5, "-5", "#Z4", true],
    [202, "#202", "#c202", false],
    ["7", "#a7", "7", true],
    [["ann", 3], "ann/3", "ann!#a3!", true],
    [[42, "a b"], '[42,"a b"]', "#b42!a%20b!", false],
    ["a b", "a b", "a%20b", false],
    ["hi!", "hi!", "hi%21", true],
  ];
  for (const [meant, typed, stored, creates] of cases) {
    await node.board.do("add", meant);
    const text = await put(creates ? 0 : 1, typed, "--expect-none");
    assertStringIncludes(text.replaceAll("'", ""), `item ${JSON.stringify(meant)}, at _machine/cards/${stored}`);
  }
  assertStringIncludes(await node.run(1, "kv", "del", "--repair", "_machine/cards/202"), "#c202");
  assertStringIncludes(await node.run(1, "kv", "get", "_machine/cards/202"), "#c202");
  assertStringIncludes(await put(0, "300", "--expect-none"), "would be at '_machine/cards/#c300'");
  assertStringIncludes(await put(2, "#c201"), "--repair needs --expect");
  assertStringIncludes(await node.run(2, "kv", "list", "a/", "--after", "b"), "--after=a/b");
  for (const quiet of [await put(0, "#c301", "--expect-none"), await put(0, "#c301", "--expect", "1")]) {
    assert(/^chosen revision \d+$/.test(quiet), quiet);
  }
});

systemTest("kv del names a command that removes the rows of an action or of a kept result", async () => {
  await using node = await start();
  async function keysUnder(prefix: string): Promise<string[]> {
    return Object.keys(JSON.parse(await node.run(0, "backup", "-")).values).filter((key) => key.startsWith(prefix));
  }
  async function followAdvice(prefix: string, isPrefix = false): Promise<void> {
    const advice = await node.run(1, "kv", "del", ...isPrefix ? [prefix, "--prefix"] : await keysUnder(prefix));
    await node.run(0, .../paxos (machine cancel .*)/.exec(advice)![1]!.split(" "));
    assertEquals(await keysUnder(prefix), []);
  }
  await node.restore({ "_machine/.timers_kept/000000000000001-result-1": '{"call":["add",1]}' });
  await followAdvice("_machine/.timers_kept/");
  for (
    const [folder, isPrefix] of [[".timers_actions", false], [".actions", false], [".actions/mail", true]] as const
  ) {
    await node.board.do("notify", 1);
    await followAdvice(`_machine/${folder}/`, isPrefix);
  }
});

systemTest("serve needs no name for a single node, which keeps its state", async () => {
  await using servers = new Servers();
  const config = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: "one", nodes: { A: servers.nodes.A }, stateDir: "." }));
  for (const command of [["put", "colour", "red"], ["get", "colour"]]) {
    await using _node = await serveHere(["--config", config]);
    assertEquals((await paxos(["kv", ...command, "--config", config])).code, 0);
  }
});

systemTest("other users cannot read the file that a backup or an export is redirected to", async () => {
  await using cluster = await Cluster.create({ names: ["A"] });
  await cluster.start();
  for (const [file, ...words] of [["backup.json", "backup", "-"], ["export.json", "kv", "export"]]) {
    const { command, args } = selfCommand([...words, "--config", cluster.configFile]);
    const shell = { args: ["-c", 'umask 022; "$@" >"$0"', file!, command, ...args], cwd: cluster.directory };
    assert((await new Deno.Command("sh", shell).output()).success);
    assertEquals(Deno.statSync(`${cluster.directory}/${file}`).mode! & 0o777, 0o600);
  }
}, { needs: ["sh"] });
