// The suggestions for mistyped commands, options and node names.
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { paxos } from "./fake_terminal.ts";

async function errorOf(line: string): Promise<string> {
  const { code, noted } = await paxos(line.split(" "));
  assertEquals(code, 2, line);
  // Looking up a node's name waits for the members that are down, and the command may say so first.
  return noted.find((note) => !note.startsWith("waiting: "))!;
}

systemTest("a mistyped command, subcommand or option gets the intended word", async () => {
  const cases = {
    "-v": "--version",
    "-V": "--version",
    "--verison": "--version",
    "--hlep": "--help",
    STATUS: "status",
    gte: "get",
    "help sevre": "serve",
    "kv lsit": "kv list",
    "kv gut k": "kv put or kv get",
    "lease grnat 5s": "lease grant",
    "token rotat shop": "token rotate",
    "secret promte": "promote",
    "exercise srve A": "serve",
    "serve B --mater": "--master",
    "serve B --Master": "--master",
    "serve B -master": "--master",
    "serve B -v": "--verbose",
    "serve B --statedir=x": "--state-dir",
    "get --jsno": "--json",
    "kv put k v --tll 5": "--ttl",
    "kv put --vlaue v k": "--value",
  };
  for (const [line, meant] of Object.entries(cases)) {
    assertStringIncludes(await errorOf(line), `did you mean ${meant}?`);
  }
});

systemTest("a word that resembles nothing gets no suggestion, and a value with a dash keeps its advice", async () => {
  const cases = {
    "-x": "lists all commands",
    "--json status": "the command must come first",
    "kv frobnicate": "kv must be followed by one of",
    "get --frobnicate": "(it has --key",
    "propose A -5": "write -- before a value",
  };
  for (const [line, advice] of Object.entries(cases)) {
    const error = await errorOf(line);
    assert(error.includes(advice) && !error.includes("did you mean"), error);
  }
  assertStringIncludes(await errorOf("propose A -n"), "write -- before a value");
});

systemTest("a node name in the wrong case gets the right one, and is not taken for a key", async () => {
  await using servers = new Servers();
  await servers.start("A");
  const file = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  for (
    const line of [
      `serve a --state-dir ${servers.directory}`,
      "propose a hello",
      "get a",
      "watch a",
      "status a",
      "kv get k --node a",
    ]
  ) {
    const error = await errorOf(`${line} --config ${file}`);
    assert(error.endsWith(" Did you mean A?"), error);
  }
  assertStringIncludes(await errorOf(`get color --config ${file}`), "kv get color");
  assert(!(await errorOf(`get Z --key color --config ${file}`)).includes("If it is a key"));
});
