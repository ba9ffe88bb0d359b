// What npm installs, in empty folders and homes.
import npm from "../../package.json" with { type: "json" };
import { MIN_DENO } from "../../src/cli/run.ts";
import { buildPackages, PACKAGES } from "../../src/release/packages.ts";
import { builtInConfiguration } from "../../src/config/configuration.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";

const root = new URL("../../", import.meta.url).pathname;
const folder = Deno.makeTempDirSync({ prefix: "paxos-npm-" });
globalThis.addEventListener("unload", () => Deno.removeSync(folder, { recursive: true }));

const STOCK = Deno.readTextFileSync(`${root}tests/machine/examples/stock.ts`);
const NPM_STOCK = STOCK.replace("@paxos/paxos/", "@paxos/client/");

/** Runs a command with a home of its own, and returns what it prints. */
async function output(cwd: string, command: string, ...args: string[]): Promise<string> {
  const env = { HOME: `${folder}/home`, DENO_DIR: "", XDG_CACHE_HOME: "", NO_COLOR: "1" };
  const { success, stdout, stderr } = await new Deno.Command(command, { args, cwd, env, stdin: "null" }).output();
  const [printed, said] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert(success, `${command} ${args.join(" ")}: ${printed}${said}`);
  return printed!;
}

systemTest("one line installs the program from git or from a package, and another removes it", async () => {
  buildPackages(folder);
  const commit = (await output(root, "git", "rev-parse", "--short", "HEAD")).trim();
  for (
    const [source, version] of [[`${folder}/${PACKAGES.program}`, `(commit ${commit}, `], [`git+file://${root}`, "("]]
  ) {
    const prefix = Deno.makeTempDirSync({ dir: folder });
    await output(prefix, "npm", "install", "--global", `--prefix=${prefix}`, source!);
    const paxos = `${prefix}/bin/paxos`;
    // The second start does not go through Node.js.
    for (const _ of ["first", "second"]) assert((await output("/", paxos, "--version")).includes(version!));
    // Nothing may come from the network any more, and a service has no home.
    const nowhere = "http://127.0.0.1:9";
    const without = [`HTTPS_PROXY=${nowhere}`, `HTTP_PROXY=${nowhere}`, "HOME=/nonexistent", "NO_PROXY=127.0.0.1"];
    await output("/", "env", ...without, "bash", `${root}tests/release/smoke.sh`, paxos);
    // A machine in somebody's project imports the library that came with the program.
    const project = Deno.makeTempDirSync({ dir: folder, prefix: "my shop " });
    Deno.writeTextFileSync(`${project}/package.json`, "{}");
    Deno.writeTextFileSync(
      `${project}/paxos.json`,
      JSON.stringify({ nodes: Object.fromEntries(builtInConfiguration.nodes), node: "stock.ts" }),
    );
    for (const text of [STOCK, NPM_STOCK]) {
      Deno.writeTextFileSync(`${project}/stock.ts`, text);
      const stormed = await output(project, "env", ...without, paxos, "sim", "--seeds", "4");
      assertMatch(stormed, /found no bugs/);
    }
    await output(prefix, "npm", "uninstall", "--global", `--prefix=${prefix}`, npm.name);
    assertEquals([...Deno.readDirSync(`${prefix}/bin`)], []);
  }
});

systemTest("a checkout runs with the oldest Deno that the program accepts", async () => {
  const project = Deno.makeTempDirSync({ dir: folder });
  await output(project, "npm", "install", `deno@${MIN_DENO}`);
  const deno = `${project}/node_modules/.bin/deno`;
  await output(root, "bash", "tests/release/smoke.sh", deno, "task", "--quiet", "paxos");
});

systemTest(
  "a TypeScript project installs the client, and runs on the oldest Node.js and on Deno without flags",
  async () => {
    await using servers = new Servers();
    await Promise.all(["A", "B"].map((name) => servers.start(name)));
    const { cluster, nodes } = servers;
    const project = Deno.makeTempDirSync({ dir: folder });
    Deno.writeTextFileSync(`${project}/paxos.json`, JSON.stringify({ cluster, nodes }));
    Deno.writeTextFileSync(`${project}/package.json`, '{ "type": "module" }');
    Deno.writeTextFileSync(
      `${project}/program.ts`,
      `import { type GetOutcome, PaxosClient } from "@paxos/client";
import Stock from "./stock.js";
const client: PaxosClient = await PaxosClient.fromConfig();
const left: number = new Stock().do("add", { item: "chair", count: 3 });
const stock = client.machine<typeof Stock>();
// @ts-expect-error: an item is a text
() => stock.ask("left", left);
() => stock.ask("left", "chair");
for await (const lease of client.terms("editor")) {
  await client.update(() => "on", { key: "dark-mode" });
  for await (const _ of client.watch({ key: "dark-mode", from: lease.fence, signal: lease.signal })) break;
  break;
}
const read: GetOutcome = await client.get({ key: "dark-mode" });
console.log(read.outcome === "value" ? read.value : read.reason);
client.close();
`,
    );
    Deno.writeTextFileSync(`${project}/stock.ts`, NPM_STOCK);
    buildPackages(project);
    const oldest = `${npm.engines.node.replace(">=", "")}.0.0`;
    const node = `node-${Deno.build.os}-${Deno.build.arch === "x86_64" ? "x64" : "arm64"}`;
    const packages = [`./${PACKAGES.client}`, "typescript@5.9.3", `${node}@${oldest}`];
    await output(project, "npm", "install", ...packages);
    await output(project, "npx", "tsc", "--strict", "--module", "nodenext", "--target", "es2022", "program.ts");
    const runtime = `${project}/node_modules/${node}/bin/node`;
    assertMatch(await output(project, runtime, "--version"), new RegExp(`^v${oldest}`));
    assertEquals(await output(project, runtime, "program.js"), "on\n");
    assertEquals(await output(project, Deno.execPath(), "run", "-A", "program.ts"), "on\n");
  },
);
