// The shortcuts for new users: `init` with hosts, `serve --dev`, `propose` without a node, and hints.
import { timeoutMs } from "../../src/cli/shared/arguments.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { builtInConfiguration, defaultStateDir, loadConfiguration } from "../../src/system/config/configuration.ts";
import { assertEquals, assertMatch, assertRejects, assertThrows } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";
import { until } from "../support/until.ts";
import { Servers } from "../support/servers.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";

function writeConfig(servers: Servers, nodes: object = servers.nodes): string[] {
  const file = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: servers.cluster, nodes }));
  return ["--config", file];
}

async function initIn(cwd: string, args: string[], env: Record<string, string> = {}): Promise<CommandResult> {
  using undo = new DisposableStack();
  undo.adopt(Deno.cwd(), Deno.chdir);
  Deno.chdir(cwd);
  return await paxos(["init", ...args], new FakeTerminal(null, { HOME: cwd, ...env }));
}

Deno.test("--timeout takes seconds or a unit", () => {
  assertEquals(["5", "0.2", "5s", "250ms", "2m", "0.0001"].map(timeoutMs), [5000, 200, 5000, 250, 120_000, 1]);
  for (const bad of ["0", "0s", "5x", "s", "2d", "-1"]) assertThrows(() => timeoutMs(bad), Error, "use a time");
});

Deno.test("commands of other stores get the kv command as a hint", async () => {
  for (const [word, verb] of Object.entries({ put: "put", set: "put", del: "del", rm: "del", ls: "list" })) {
    const { code, noted } = await paxos([word, "k"]);
    assertEquals(code, 2);
    assertMatch(noted[0]!, new RegExp(`did you mean .*paxos kv ${verb} `));
  }
});

systemTest("init writes the named hosts and a secret, and nothing if a host is invalid", async () => {
  await using servers = new Servers();
  const cwd = servers.directory;
  for (const bad of [["A=h1"], ["A=h1", "h2"], ["A=h1", "A=h2"], ["A=h1", "B=h2:99999"]]) {
    assertEquals((await paxos(["init", ...bad])).code, 2, bad.join(" "));
  }
  const { code } = await runPaxos(["init", "A=h1", "B=h1", "C=[fd00::1]:9", "--state-dir", "/var/x"], { cwd });
  const { cluster: _, ...written } = JSON.parse(Deno.readTextFileSync(`${cwd}/paxos.json`));
  assertEquals(code, 0);
  assertEquals(written, {
    nodes: { A: { host: "h1", port: 1234 }, B: { host: "h1", port: 1235 }, C: { host: "fd00::1", port: 9 } },
    secretFile: "paxos.secret",
    stateDir: "/var/x",
  });
  Deno.removeSync(`${cwd}/paxos.secret`);
  assertEquals((await initIn(cwd, ["A=h1", "B=h2"])).code, 1);
  assertEquals([...Deno.readDirSync(cwd)].map(({ name }) => name), ["paxos.json"]);
});

systemTest("init --join sets join in an existing file, and keeps its comments", async () => {
  await using servers = new Servers();
  const cwd = servers.directory;
  const nodes = `"nodes": ${JSON.stringify(servers.nodes)}`;
  const join = async (text: string, code: number) => {
    Deno.writeTextFileSync(`${cwd}/paxos.json`, text);
    assertEquals((await initIn(cwd, ["--join"])).code, code);
    return Deno.readTextFileSync(`${cwd}/paxos.json`);
  };
  const comment = '// {"join": false}\r\n/* { */ ';
  assertEquals(await join(`${comment}{${nodes}}`, 0), `${comment}{\n  "join": true,${nodes}}`);
  assertEquals(await join(`{${nodes}, "join" : false}`, 0), `{${nodes}, "join" : true}`);
  assertEquals(await join(`{${nodes}`, 2), `{${nodes}`);
  assertEquals((await paxos(["init", "--join", "A=h1", "B=h2"])).code, 2);
});

systemTest("init --join writes a file for the built-in cluster, but only if that has state", async () => {
  await using servers = new Servers();
  const cwd = servers.directory;
  const env: Record<string, string> = Deno.build.os === "darwin"
    ? { HOME: cwd }
    : { XDG_STATE_HOME: cwd, LOCALAPPDATA: cwd };
  assertMatch((await initIn(cwd, ["--join"], env)).noted.join("\n"), /set "cluster" to "local"/);
  const directory = `${defaultStateDir(Deno.build.os, (name) => env[name])}/local`;
  Deno.mkdirSync(directory, { recursive: true });
  Deno.writeTextFileSync(`${directory}/B.json`, "");
  assertEquals((await initIn(cwd, ["--join"], env)).code, 0);
  const { cluster, nodes, join } = loadConfiguration({ configFile: `${cwd}/paxos.json` });
  assertEquals(cluster, "local");
  assertEquals(nodes, builtInConfiguration.nodes);
  assertEquals(join, true);
});

Deno.test("the help says where the manual is", async () => {
  assertMatch((await paxos(["help"])).printed.join(), /src\/docs\/README\.md/);
});

systemTest("serve --dev serves alone, with HTTP, and deletes its state at exit", async () => {
  await using servers = new Servers();
  const config = writeConfig(servers);
  const [port] = freePorts(1);
  const node = new PaxosProcess(["serve", "--dev", "--http", `${port}`, ...config]);
  try {
    const [listens] = await Promise.all([node.line(/listens on/), node.line(/is ready/)]);
    assertEquals((await paxos(["propose", "v", "--key", "k", ...config])).code, 0);
    assertEquals(await (await fetch(`http://127.0.0.1:${port}/values/k`)).text(), "v");
    const { printed } = await paxos(["status", ...config]);
    assertEquals(printed[2], "quorum: yes, the only member votes", "the table lists only A");
    assertMatch(printed[3]!, /, 1 key, 0 leases$/);
    assertEquals(await node.kill("SIGTERM"), 0);
    await assertRejects(() => Deno.stat(/state in (\S+paxos-dev-\w+)/.exec(listens)![1]!), Deno.errors.NotFound);
  } finally {
    await node.kill();
  }
});

longTest("serve --dev tells a caller the message of a bug, which other nodes keep to their log", async () => {
  await using servers = new Servers();
  const config = writeConfig(servers);
  const file = `${servers.directory}/buggy.ts`;
  Deno.writeTextFileSync(
    file,
    `import { machine } from "@paxos/paxos/machine";
    const calls = { fail: (_, text) => { throw new TypeError("no " + text); } };
    export default machine({ name: "m", collections: {}, commands: calls, queries: calls });`,
  );
  const node = new PaxosProcess(["serve", "--dev", "--http", "0", "--node", file, ...config]);
  try {
    await node.line(/is ready/);
    for (const verb of ["do", "ask"]) {
      const call = () => paxos(["machine", verb, "fail", "luck", ...config]);
      const { noted } = await until("the call runs", call, {
        holds: ({ noted }) => noted.join().includes("TypeError"),
      });
      assertMatch(noted.join(), /TypeError: no luck at .*buggy\.ts:2/);
    }
  } finally {
    await node.kill();
  }
});

systemTest("serve --dev refuses to stand in for a node of a real cluster", async () => {
  await using servers = new Servers();
  await servers.start("B");
  const running = await paxos(["serve", "--dev", ...writeConfig(servers)]);
  assertMatch(`${running.code} ${running.noted[0]}`, /^2 .*node B seems to be running/);
  const remote = writeConfig(servers, { ...servers.nodes, B: { host: "db.invalid", port: 1 } });
  assertMatch((await paxos(["serve", "--dev", ...remote])).noted[0]!, /node B has no loopback address/);
  assertEquals((await paxos(["serve", "--dev", "--state-dir", servers.directory])).code, 2);
  assertMatch((await paxos(["serve"])).noted[0]!, /NODE is missing/);
});

systemTest("propose needs no node, and a key in place of a node gets a hint", async () => {
  await using servers = new Servers();
  await Promise.all(["A", "B", "C"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  const config = writeConfig(servers, { A: servers.nodes.A, B: servers.nodes.B });
  const run = (...args: string[]) => paxos([...args, ...config]);
  assertMatch((await run("get", "k")).noted[0]!, /no node "k".*paxos kv get k$/);
  assertMatch((await run("propose", "k", "v")).noted[0]!, /no node "k".*paxos kv put k VALUE$/);
  assertMatch((await run("propose", "--delete", "--key", "flags/*")).noted.at(-1)!, /paxos kv del flags\/ --prefix$/);
  // C is a member, although the configuration lacks it.
  for (const name of ["A", "C"]) assertMatch((await run("propose", name)).noted[0]!, /is a node/);
  await servers.stop("A");
  assertMatch((await run("propose", "--key", "k", "hello")).printed[0]!, /^chosen \d+ hello$/);
  assertEquals((await run("get", "--key", "k")).printed, ["hello"]);
});
