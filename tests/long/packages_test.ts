// Installs the npm packages into empty folders, and uses them.
import npm from "../../package.json" with { type: "json" };
import { MIN_DENO } from "../../src/cli/run.ts";
import { PACKAGES } from "../../src/release/packages.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { SCRIPT, systemTest } from "../permissions.ts";
import { blocksOf } from "../support/documents.ts";
import { Servers } from "../support/servers.ts";
import { BANK, folder, needs, output, removeFolder, root, stockMachine } from "./npm_folder.ts";

Deno.test.afterAll(removeFolder);

systemTest("an installed program does not advertise a newer Deno, through Node.js or through its script", async () => {
  const prefix = Deno.makeTempDirSync({ dir: folder() });
  await output(root, "npm", "install", "--global", `--prefix=${prefix}`, `${folder()}/${PACKAGES.program}`);
  // The result of a recent check, which Deno announces only on a terminal.
  const found = ["2020-01-01T00:00:00Z", new Date().toISOString(), "99.0.0", npm.peerDependencies.deno, "stable"];
  const env = ["-u", "DENO_NO_UPDATE_CHECK", `DENO_DIR=${prefix}`];
  for (const start of ["first", "second"]) {
    Deno.writeTextFileSync(`${prefix}/latest.txt`, found.join("!"));
    const printed = await output(prefix, "env", ...env, "script", "-qec", "bin/paxos --version", "/dev/null");
    assert(printed.includes(npm.version) && !printed.includes("deno upgrade"), `${start} start: ${printed}`);
  }
}, { needs: [...needs, SCRIPT] });

systemTest("a project's installation builds its bundle when it can, and otherwise runs the source", async () => {
  const project = Deno.makeTempDirSync({ dir: folder(), prefix: "my shop " });
  await output(project, "npm", "install", `${folder()}/${PACKAGES.program}`);
  const installed = `${project}/node_modules/${npm.name}`;
  const esbuild = `${project}/node_modules/esbuild`;
  const launch = (from: string) => output(project, "node", `${from}/${npm.bin.paxos}`, "kv", "--help");
  const built = (from: string) =>
    [...Deno.readDirSync(`${from}/src/npm`)].filter(({ isDirectory }) => isDirectory).map(({ name }) => name);

  Deno.renameSync(esbuild, `${esbuild}.away`);
  const help = await launch(installed);
  assertEquals(built(installed), []);
  Deno.symlinkSync(`${installed}/${npm.bin.paxos}`, `${project}/link`);
  const throughLink = () => output(project, "sh", "-c", "./link kv --help 2>&1");
  assertMatch(await throughLink(), /^warning: commands will start slowly.*esbuild/);
  assertEquals(await throughLink(), help);
  Deno.renameSync(`${esbuild}.away`, esbuild);

  // The source of a checkout may change.
  const checkout = `${project}/checkout`;
  await output(project, "cp", "-R", installed, checkout);
  Deno.symlinkSync(`${project}/node_modules`, `${checkout}/node_modules`);
  assertEquals([await launch(checkout), built(checkout)], [help, []]);

  assertEquals(await Promise.all([launch(installed), launch(installed)]), [help, help]);
  assertEquals(built(installed), ["bundle"]);
  const code = await output(`${installed}/src/npm/bundle`, "sh", "-c", "cat *.js");
  // Errors take their names from their classes, which esbuild renames if they clash or refer to themselves.
  assertEquals(code.match(/(\d = class|class _\w+) extends \w*Error/g), null);
  assertEquals(code.match(/new Worker|importUserFile/g), null);
  assertEquals(code.match(/.*import\.meta\.url.*/g), ['var ROOT = new URL("../../../", import.meta.url);']);

  await using servers = new Servers();
  const { cluster, nodes } = servers;
  const secretFile = `${project}/secret`;
  Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
  Deno.writeTextFileSync(`${project}/paxos.json`, JSON.stringify({ cluster, nodes, secretFile }));
  await Promise.all(["A", "B"].map((name) => servers.start(name, { config: { secretFile } })));
  // Only the bundle can answer now: first through Node.js, and then through the script, without a cache.
  Deno.removeSync(`${installed}/src/client`, { recursive: true });
  const paxos = `${project}/node_modules/.bin/paxos`;
  await output(project, paxos, "propose", "A", "red", "--timeout=30");
  assertEquals(await output(project, "env", "DENO_DIR=/dev/null/cache", paxos, "get", "--timeout=30"), "red\n");
}, { needs });

systemTest("a checkout runs with the oldest Deno that the program accepts", async () => {
  const project = Deno.makeTempDirSync({ dir: folder() });
  await output(project, "npm", "install", `deno@${MIN_DENO}`);
  const deno = `${project}/node_modules/.bin/deno`;
  await output(root, "bash", "tests/release/smoke.sh", deno, "task", "--quiet", "paxos");
}, { needs });

systemTest(
  "a TypeScript project installs the client, and runs on the oldest Node.js and on Deno without flags",
  async () => {
    await using servers = new Servers();
    await Promise.all(["A", "B"].map((name) => servers.start(name)));
    const { cluster, nodes } = servers;
    const project = Deno.makeTempDirSync({ dir: folder() });
    Deno.writeTextFileSync(`${project}/paxos.json`, JSON.stringify({ cluster, nodes }));
    Deno.writeTextFileSync(`${project}/package.json`, '{ "type": "module" }');
    Deno.writeTextFileSync(
      `${project}/program.ts`,
      `import { type GetOutcome, PaxosClient } from "@paxos/client";
import Stock from "./stock.js";
import Bank from "./bank.js";
const client: PaxosClient = await PaxosClient.fromConfig();
const left: number = new Stock().do("add", { item: "chair", count: 3 });
new Bank().do("open", "bob");
// @ts-expect-error: a name is a string
() => client.connect(Bank).do("open", 1);
() => client.connect(Bank).do("open", "bob");
const stock = client.connect(Stock);
// @ts-expect-error: an item is a string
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
    Deno.writeTextFileSync(`${project}/stock.ts`, stockMachine());
    Deno.writeTextFileSync(`${project}/bank.ts`, BANK);
    const oldest = `${npm.engines.node.replace(">=", "")}.0.0`;
    const node = `node-${Deno.build.os}-${Deno.build.arch === "x86_64" ? "x64" : "arm64"}`;
    const packages = [`../${PACKAGES.client}`, "typescript@7.1.2", `${node}@${oldest}`];
    await output(project, "npm", "install", ...packages);
    await output(project, "npx", "tsc", "--strict", "--module", "nodenext", "--target", "es2022", "program.ts");
    const runtime = `${project}/node_modules/${node}/bin/node`;
    assertMatch(await output(project, runtime, "--version"), new RegExp(`^v${oldest}`));
    assertEquals(await output(project, runtime, "program.js"), "on\n");
    assertEquals(await output(project, Deno.execPath(), "run", "-A", "program.ts"), "on\n");
  },
  { needs },
);

systemTest("the client's README works in a default npm project, with require, import and TypeScript", async () => {
  await using servers = new Servers();
  const project = Deno.makeTempDirSync({ dir: folder() });
  const write = (name: string, text: string) => Deno.writeTextFileSync(`${project}/${name}`, text, { mode: 0o600 });
  // A secret makes the client load the modules that it imports lazily.
  write("secret", newSecret());
  await Promise.all(["A", "B"].map((name) => servers.start(name, { config: { secretFile: `${project}/secret` } })));
  write("paxos.json", JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes, secretFile: "secret" }));
  await output(project, "npm", "init", "-y");
  await output(project, "npm", "install", `../${PACKAGES.client}`, "typescript@7.1.2");

  const path = `${project}/node_modules/@paxos/client/README.md`;
  const [program, importLine] = blocksOf({ path, text: Deno.readTextFileSync(path) }, "js");
  const withImport = program!.replace(/.*\n/, importLine!);
  write("required.js", program!);
  write("imported.mjs", withImport);
  write("stock.ts", stockMachine());
  write("bank.ts", BANK);
  write("typed.ts", `import "./bank.js";\nimport "./stock.js";\n${withImport}`);
  for (const module of ["commonjs", "node16"]) {
    await output(project, "npx", "tsc", "--strict", "--module", module, "--target", "es2022", "typed.ts");
  }
  for (const file of ["required.js", "imported.mjs", "typed.js"]) {
    assertEquals(await output(project, "node", file), "chosen on\n", file);
  }
}, { needs });
