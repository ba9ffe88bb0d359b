// `deno task package`: builds two packages for npm from the last commit, the program and the client.
import { fromFileUrl } from "../platform/paths.ts";
import { VERSION } from "../version.ts";

const ROOT = fromFileUrl(new URL("../../", import.meta.url));

export const PACKAGES = {
  program: `paxos-paxos-${VERSION}.tgz`,
  client: `paxos-client-${VERSION}.tgz`,
} as const;

/** Builds both packages into a folder. `git archive` writes the commit hash into src/version.ts. */
export function buildPackages(folder: string): void {
  const source = Deno.makeTempDirSync({ prefix: "paxos-package-" });
  try {
    run(ROOT, "git", "archive", `--output=${source}/source.tar`, "HEAD");
    run(source, "tar", "-xf", "source.tar");
    run(source, "npm", "pack", "--silent", `--pack-destination=${folder}`);
    buildClient(source, folder);
  } finally {
    Deno.removeSync(source, { recursive: true });
  }
}

/** Bundles the client twice, as an ES module and as CommonJS, each with type declarations. */
function buildClient(source: string, folder: string): void {
  const entry = "src/client/client";
  // `client.machine` takes its types from the user's state machine file, which imports this module.
  const machine = "src/machine/machine";
  const read = (path: string) => JSON.parse(Deno.readTextFileSync(`${source}/${path}`));
  const { version, license, engines } = read("package.json");
  const identity = { name: "@paxos/client", version, license };
  // `deno pack` supplies only the declarations, because its JavaScript would lack the standard library.
  const { imports } = read("src/npm_import_map.json");
  for (const name in imports) if (!imports[name].startsWith("npm:")) delete imports[name];
  const exports = { ".": `./${entry}.ts`, "./machine": `./${machine}.ts` };
  Deno.writeTextFileSync(`${source}/deno.json`, JSON.stringify({ ...identity, exports, imports }));
  // With a package.json, Deno would look for packages in node_modules.
  Deno.removeSync(`${source}/package.json`);
  run(source, Deno.execPath(), "pack", "--allow-dirty", "--output=types.tgz");
  const bundle = (format: string, output: string): void => {
    Deno.mkdirSync(output);
    run(output, "tar", "-xf", `${source}/types.tgz`, "--strip-components=1");
    // The declarations use `Symbol.dispose`, which older compilation targets lack.
    const types = `${output}/${entry}.d.ts`;
    Deno.writeTextFileSync(types, `/// <reference lib="esnext.disposable" />\n${Deno.readTextFileSync(types)}`);
    for (const [name, path] of [["client", entry], ["machine", machine]]) {
      const flags = ["--platform=browser", `--format=${format}`, `--output=${output}/${name}.js`];
      run(source, Deno.execPath(), "bundle", ...flags, `${path}.ts`);
    }
  };
  bundle("esm", `${source}/package`);
  // These two modules select an implementation with top-level await, which CommonJS does not have.
  Deno.writeTextFileSync(`${source}/src/platform/platform.ts`, 'export * from "./node_platform.ts";');
  Deno.writeTextFileSync(`${source}/src/platform/paths.ts`, 'export * from "node:path";');
  bundle("cjs", `${source}/package/cjs`);
  Deno.writeTextFileSync(`${source}/package/cjs/package.json`, '{ "type": "commonjs" }');

  const conditions = (name: string, path: string): object => ({
    require: { types: `./cjs/${path}.d.ts`, default: `./cjs/${name}.js` },
    default: { types: `./${path}.d.ts`, default: `./${name}.js` },
  });
  const manifest = {
    ...identity,
    description: "The paxos client, for Node.js, Bun and Deno",
    type: "module",
    main: "./cjs/client.js",
    types: `./cjs/${entry}.d.ts`,
    exports: { ".": conditions("client", entry), "./machine": conditions("machine", machine) },
    files: ["/*.js", "/cjs/*.js", "/cjs/package.json", "**/*.d.ts"],
    engines,
  };
  Deno.writeTextFileSync(`${source}/package/package.json`, JSON.stringify(manifest, null, 2));
  Deno.copyFileSync(`${source}/src/release/client_readme.md`, `${source}/package/README.md`);
  run(`${source}/package`, "npm", "pack", "--silent", `--pack-destination=${folder}`);
}

function run(cwd: string, command: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(command, { args, cwd, env: { NO_COLOR: "1" } }).outputSync();
  if (!success) throw new Error(`${command} ${args.join(" ")} failed: ${new TextDecoder().decode(stderr)}`);
}

if (import.meta.main) {
  Deno.mkdirSync(`${ROOT}dist`, { recursive: true });
  buildPackages(`${ROOT}dist`);
  for (const file of Object.values(PACKAGES)) console.log(`made dist/${file}`);
}
