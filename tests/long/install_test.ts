// Installs the program with npm from each kind of source, runs it offline, and removes it.
import { existsSync } from "node:fs";
import npm from "../../package.json" with { type: "json" };
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PACKAGES } from "../../src/release/packages.ts";
import { builtInConfiguration } from "../../src/system/config/configuration.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { repeatedTest, systemTest } from "../permissions.ts";
import { documents, linksOf, read } from "../support/documents.ts";
import { BANK, folder, needs, output, removeFolder, root, stockMachine } from "./npm_folder.ts";

Deno.test.afterAll(removeFolder);

async function installAndRemove(source: string[], { isPackage = false, smoke = false } = {}): Promise<void> {
  const commit = (await output(root, "git", "rev-parse", "--short", "HEAD")).trim();
  const prefix = Deno.makeTempDirSync({ dir: folder() });
  await output(root, "npm", "install", "--global", `--prefix=${prefix}`, ...source);
  const paxos = `${prefix}/bin/paxos`;
  assert(!Deno.realPathSync(paxos).startsWith(root), "the installation only links to the checkout");
  const isInstalled = (path: string) => existsSync(`${prefix}/lib/node_modules/${npm.name}/${path}`);
  assertEquals(documents().flatMap(linksOf).filter(({ target }) => !isInstalled(target)), []);
  const version = `paxos ${npm.version} (${isPackage ? `commit ${commit}, ` : ""}`;
  // The second start does not go through Node.js.
  for (const _ of ["first", "second"]) assert((await output("/", paxos, "--version")).includes(version));
  assertMatch(Deno.readTextFileSync(paxos), /bundle\/main\.js/);
  // An installed program must download nothing, and a service has no home.
  const nowhere = `http://127.0.0.1:${freePorts(1)[0]}`;
  const offline = [`HTTPS_PROXY=${nowhere}`, `HTTP_PROXY=${nowhere}`, "HOME=/nonexistent", "NO_PROXY=127.0.0.1"];
  if (smoke) await output("/", "env", ...offline, "bash", `${root}tests/release/smoke.sh`, paxos);
  // A state machine in a user's project imports the library that came with the program.
  const project = Deno.makeTempDirSync({ dir: folder(), prefix: "my shop " });
  const nodes = Object.fromEntries(builtInConfiguration.nodes);
  Deno.writeTextFileSync(`${project}/package.json`, "{}");
  Deno.writeTextFileSync(`${project}/paxos.json`, JSON.stringify({ nodes, node: "stock.ts" }));
  Deno.writeTextFileSync(
    `${project}/stock.ts`,
    `import "@paxos/paxos/machine";\n${isPackage ? BANK : stockMachine()}`,
  );
  assertMatch(await output(project, "env", ...offline, paxos, "sim", "--seeds", "4"), /found no bugs/);
  await output(prefix, "npm", "uninstall", "--global", `--prefix=${prefix}`, npm.name);
  assertEquals([...Deno.readDirSync(`${prefix}/bin`)], []);
}

systemTest("npm installs and removes the program's package", async () => {
  await installAndRemove([`${folder()}/${PACKAGES.program}`], { isPackage: true });
}, { needs });

// One smoke test is enough, because all three sources install the files that package.json lists.
repeatedTest("npm installs the program from a checkout, as in the guide, and it passes the smoke test", async () => {
  const source = /^npm install -g --prefix \S+ (.*)$/m.exec(read("src/docs/guides/install.md").text)![1]!.split(" ");
  await installAndRemove(source, { smoke: true });
}, { needs });

repeatedTest("npm installs the program from a Git URL", () => installAndRemove([`git+file://${root}`]), { needs });
