// Uses the client package with the bundlers, test runners and development servers of Node.js projects, and on Bun.
import { dirname } from "@std/path";
import { PACKAGES } from "../../src/release/packages.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { GIT_CHECKOUT, systemTest } from "../permissions.ts";
import { HttpCluster } from "../server/http/service.ts";
import { findNodeJs, NODE_JS } from "../support/node_js.ts";
import { Servers } from "../support/servers.ts";
import { CLIENT, fromGuide, RELOAD, ROUTE, SERVICE, SHOP, testsFor, VITE_CONFIG } from "./node_tools_files.ts";
import { folder, output, removeFolder, root } from "./npm_folder.ts";

Deno.test.afterAll(removeFolder);

const needs = [GIT_CHECKOUT, NODE_JS, "npm"];

type Shell = (line: string) => Promise<string>;

/** Makes a project, and returns a function that runs a command in it, which must succeed. */
async function projectWith(packages: string, files: Readonly<Record<string, string>>): Promise<Shell> {
  const project = Deno.makeTempDirSync({ dir: folder() });
  for (const [name, text] of Object.entries({ "package.json": "{}", "shop.ts": SHOP, ...files })) {
    Deno.mkdirSync(dirname(`${project}/${name}`), { recursive: true });
    Deno.writeTextFileSync(`${project}/${name}`, text);
  }
  const path = `PATH=${project}/node_modules/.bin:${dirname(findNodeJs()!)}:${Deno.env.get("PATH")}`;
  const run: Shell = (line) => output(project, "env", path, "NEXT_TELEMETRY_DISABLED=1", "sh", "-c", line);
  await run(`npm install --no-audit ../${PACKAGES.client} ${packages}`);
  return run;
}

systemTest("esbuild bundles every entry point, as CommonJS and as an ES module, also minified", async () => {
  const run = await projectWith("esbuild@0.28.2", { "service.ts": SERVICE });
  for (const [format, file] of [["cjs", "out.cjs"], ["esm", "out.mjs"]]) {
    for (const flags of [`--format=${format}`, `--format=${format} --minify`]) {
      await run(`esbuild service.ts --bundle --platform=node ${flags} --outfile=../${file}`);
      assertEquals(await run(`node ../${file}`), "1\nConfigurationError\n", flags);
    }
  }
}, { needs });

systemTest("Jest tests a machine and a node, and ends by itself", async () => {
  const compilerOptions = { module: "node16", target: "es2022", isolatedModules: true };
  const files = { "shop.test.ts": testsFor("jest"), "tsconfig.json": JSON.stringify({ compilerOptions }) };
  const run = await projectWith("jest@30.5.2 ts-jest@29.4.16 typescript@6.0.3", files);
  assertStringIncludes(await run("jest --preset=ts-jest --cacheDirectory=cache 2>&1"), "8 passed");
}, { needs });

systemTest("Vitest tests a machine and a node, in processes, threads and contexts", async () => {
  const run = await projectWith("vitest@5.1.2 vite@8.4.6", { "shop.test.ts": testsFor("vi") });
  for (const pool of ["forks", "threads", "vmThreads"]) {
    assertStringIncludes(await run(`vitest run --globals --pool=${pool}`), "8 passed");
  }
}, { needs });

const NEXT = "next@16.5.3 react@19.3.1 react-dom@19.3.1";
const DEVELOPMENT_SERVERS = [
  ["Vite", "vite@8.4.6", "vite --host=127.0.0.1"],
  ["Next.js", NEXT, "next dev --hostname=127.0.0.1"],
  ["Next.js with webpack", NEXT, "next dev --webpack --hostname=127.0.0.1"],
] as const;

for (const [name, packages, command] of DEVELOPMENT_SERVERS) {
  systemTest(`the guide's node survives a reload in ${name}`, async () => {
    const run = await projectWith(packages, {
      "node.js": `${fromGuide(/(?<=```js\n)[^`]*getNode.*/)}\nexport const edition = "first";`,
      "app/route.js": ROUTE,
      "vite.config.mjs": VITE_CONFIG,
      "reload.mjs": RELOAD,
    });
    await run(`unshare --net --map-root-user sh -c 'ip link set lo up && node reload.mjs ${command}'`);
  }, { needs: [...needs, "unshare", "ip"] });
}

systemTest("the client works on Bun, with and without a secret, and over HTTPS", async () => {
  const run = await projectWith("bun@1.5.0", { "client.mjs": CLIENT });
  const check = async (options: object): Promise<void> =>
    assertEquals(await run(`DO_NOT_TRACK=1 bun client.mjs '${JSON.stringify(options)}'`), "1\n500000\n");
  const secretFile = `${folder()}/secret`;
  Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
  for (const config of [{}, { secretFile }]) {
    await using servers = new Servers();
    await Promise.all(["A", "B"].map((name) => servers.start(name, { config })));
    await check({ cluster: servers.cluster, nodes: servers.nodes, ...config });
  }
  const pem = (name: string): string => `${root}tests/server/http/certificate/${name}.pem`;
  const certificate = { cert: Deno.readTextFileSync(pem("cert")), key: Deno.readTextFileSync(pem("key")) };
  await using http = await HttpCluster.start({ token: "t", certificate });
  await check({ urls: http.urls, token: "t", caFile: pem("cert") });
}, { needs });
