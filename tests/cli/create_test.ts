// How `serve` and `create` start a cluster, and where they keep its state.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { serveHere, type Serving } from "../support/serve_here.ts";
import { HANG_MS, until } from "../support/until.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const PATIENT = ["--timeout", `${HANG_MS}ms`];

/** A configuration on loopback. With `apart`, each node has its own state directory, as on separate hosts. */
function project({ apart = false, names = "ABC", keys = { cluster: "test", stateDir: "state" } as object, home = "" }) {
  const owned = new AsyncDisposableStack();
  const { path } = owned.use(temporaryDirectory("paxos-test-"));
  const ports = freePorts(names.length);
  const nodes = Object.fromEntries([...names].map((name, at) => [name, { host: "127.0.0.1", port: ports[at]! }]));
  const config = `${path}/paxos.json`;
  const configure = (keys: object) =>
    Deno.writeTextFileSync(config, JSON.stringify({ nodes, foundingMs: 50, ...keys }));
  configure(keys);
  const running = new Map<string, Serving>();
  const env = { HOME: home, XDG_STATE_HOME: home, LOCALAPPDATA: home };
  async function start(names: string): Promise<void> {
    for (const name of names) {
      const directory = apart ? ["--state-dir", `${path}/${name}`] : [];
      running.set(name, await serveHere([name, "--config", config, "--quiet", ...directory], env));
    }
  }
  async function stop(names: Iterable<string>): Promise<void> {
    for (const name of [...names]) {
      await running.get(name)!.stop();
      running.delete(name);
    }
  }
  owned.defer(() => stop(running.keys()));
  async function run(code: number, ...args: string[]): Promise<string> {
    const found = await paxos([...args, "--config", config], new FakeTerminal(null, env));
    const text = [...found.printed, ...found.noted].join("\n");
    assertEquals(found.code, code, text);
    return text;
  }
  const remove = (...paths: string[]) => paths.forEach((at) => Deno.removeSync(`${path}/${at}`, { recursive: true }));
  return Object.assign(owned, { path, nodes, configure, start, stop, run, remove });
}

const SEVERAL_HOSTS = { apart: true, keys: { cluster: "test", waitForAll: false } };

systemTest("on one host, two of three nodes choose a value, and the third completes a quorum later", async () => {
  await using site = project({});
  await site.start("AB");
  assertStringIncludes(await site.run(0, "propose", "A", "x", ...PATIENT), "chosen 1 x");
  await site.stop("A");
  await site.start("C");
  assertStringIncludes(await site.run(0, "propose", "C", "y", "--expect", "x", ...PATIENT), "chosen 2 y");
});

systemTest("on one host, a majority that lost its state files waits, unless the directory was deleted", async () => {
  await using site = project({});
  await site.start("ABC");
  await site.run(0, "propose", "C", "sold", ...PATIENT);
  await site.stop("ABC");
  site.remove("state/test/A.json", "state/test/B.json");
  await site.start("AB");
  await site.run(3, "propose", "A", "sold again", "--timeout", "1s");
  assertStringIncludes(await site.run(1, "get", "A", "--local"), "has not joined its cluster");
  assertStringIncludes(await site.run(3, "create", "--timeout", "1s"), "no answer from C");
  await site.start("C");
  await until("the loss is reported", async () => (await site.run(1, "status")).includes("have lost their state"));
  assertStringIncludes(await site.run(3, "create", "--timeout", "1s"), "has no quorum");

  await site.stop("ABC");
  site.remove("state/test");
  await site.start("BC");
  assertStringIncludes(await site.run(0, "propose", "B", "new", "--expect-none", ...PATIENT), "chosen 1 new");
});

systemTest("on one host, nodes with separate state directories create the cluster once all run", async () => {
  await using site = project({ apart: true });
  await site.start("AB");
  await until("A says why", async () => (await site.run(1, "status")).includes("waits for all initial members"));
  await site.start("C");
  await site.run(0, "propose", "A", "x", ...PATIENT);
  // The unused files of B and C would be a majority without data.
  const stateFiles = (name: string) =>
    [...Deno.readDirSync(`${site.path}/${name}/test`)].map(({ name }) => name).filter((name) => name.endsWith(".json"));
  assertEquals(stateFiles("A"), ["A.json"]);
  await site.stop("C");
  site.remove("C");
  await site.start("C");
  assertEquals((await site.run(0, "get", "C", ...PATIENT)).split("\n")[0], "x");
  await until("C has removed the unused files", () => stateFiles("C").join() === "C.json");
});

systemTest("nodes on several hosts wait for create, which needs all of them and can be repeated", async () => {
  await using site = project(SEVERAL_HOSTS);
  await site.start("AB");
  assertStringIncludes(await site.run(3, "create", "--timeout", "1s"), "no answer from C");
  await site.start("C");
  await site.run(3, "get", "A", "--timeout", "1s");
  assertMatch(await site.run(1, "status"), /node A has no state.* create`/);

  const racing = await Promise.all([1, 2].map(() => site.run(0, "create", "--json", ...PATIENT)));
  const [first, second] = racing.map((text) => JSON.parse(text));
  assert([first.outcome, second.outcome].includes("created"));
  assertEquals(first.cluster_id, second.cluster_id);
  await site.run(0, "propose", "A", "x", ...PATIENT);
  assertStringIncludes(await site.run(0, "create", ...PATIENT), `exists already, with ID ${first.cluster_id}`);
  assertEquals((await site.run(0, "get", "B", ...PATIENT)).split("\n")[0], "x");

  await site.stop("ABC");
  site.remove("A", "B", "C");
  await site.start("ABC");
  await site.run(3, "get", "A", "--timeout", "1s");
});

systemTest("the client's create reports why the nodes refuse, and creates the cluster once they do not", async () => {
  await using site = project(SEVERAL_HOSTS);
  await site.start("AB");
  site.configure({ ...SEVERAL_HOSTS.keys, join: true });
  await site.start("C");
  using client = await PaxosClient.open({ cluster: "test", nodes: site.nodes });
  await until("the option is named", async () => {
    const found = await client.create({ timeoutMs: 500 });
    return "reason" in found && found.reason.includes('"join" keeps C out');
  });
  await site.stop("C");
  site.configure(SEVERAL_HOSTS.keys);
  await site.start("C");
  assertEquals((await client.create({ timeoutMs: HANG_MS })).outcome, "created");
  assertEquals((await client.kv.put("k", "v", { timeoutMs: HANG_MS })).outcome, "chosen");
});

systemTest("an unnamed project cannot use another project's state, and both can keep their data", async () => {
  using home = temporaryDirectory("paxos-test-");
  await using first = project({ names: "A", keys: {}, home: home.path });
  await using second = project({ names: "A", keys: {}, home: home.path });
  await first.start("A");
  await first.run(0, "kv", "put", "k", "first", ...PATIENT);
  await first.stop("A");
  const { message } = await assertRejects(() => second.start("A"), Error, `it belongs to ${first.path}`);
  assertStringIncludes(await second.run(2, "recover", "A"), "it belongs to");

  second.configure({ cluster: "second" });
  await second.start("A");
  await second.run(1, "kv", "get", "k", ...PATIENT);
  await second.stop("A");
  await first.start("A");
  assertEquals(await first.run(0, "kv", "get", "k", ...PATIENT), "first");
  await first.stop("A");

  // The first project has moved.
  second.configure({});
  Deno.removeSync(/delete (.*\.project)/.exec(message)![1]!);
  await second.start("A");
  assertEquals(await second.run(0, "kv", "get", "k", ...PATIENT), "first");
  await second.stop("A");
  await assertRejects(() => first.start("A"), Error, `it belongs to ${second.path}`);
});

systemTest("a node that lists only itself is not ready while the cluster that it has left still lists it", async () => {
  await using site = project({ apart: true });
  await site.start("ABC");
  await site.run(0, "propose", "A", "x", ...PATIENT);
  await site.stop("A");
  site.remove("A");
  site.configure({ cluster: "test", nodes: { A: site.nodes.A } });
  await using lone = await runNode({ config: `${site.path}/paxos.json`, stateDir: `${site.path}/A` });
  await until("A is not ready", async () => (await lone.health("readyz")).status === 503);
});

systemTest(
  "a node that lists only itself admits nobody, and does not start from a state with other members",
  async () => {
    await using site = project({ apart: true, names: "AB" });
    const listsOnlyA = () => site.configure({ cluster: "test", nodes: { A: site.nodes.A } });
    listsOnlyA();
    await site.start("A");
    await site.run(0, "propose", "A", "x", ...PATIENT);
    site.configure({ cluster: "test", join: true });
    await site.start("B");
    using client = await PaxosClient.open({ cluster: "test", nodes: site.nodes });
    const members = async () => (await client.status("A"))?.members.map(({ name }) => name).join("");
    const trouble = async () => (await client.status("A"))?.troubles.find(({ code }) => code === "other_configuration");
    await until("A has answered B's request", async () => await trouble() !== undefined || await members() === "AB");
    assertEquals(await members(), "A");
    assertStringIncludes(await site.run(1, "status"), "add node B to the configuration of node A");

    await site.stop("A");
    await site.start("A");
    await until("B is a member", async () => await members() === "AB");
    await site.stop("A");
    listsOnlyA();
    await assertRejects(() => site.start("A"), Error, "lists only node A, but its cluster also has B");
  },
);
