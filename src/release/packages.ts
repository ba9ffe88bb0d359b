// `deno task package`: builds two packages for npm from the last commit, the program and the client.
import { VERSION } from "../version.ts";

const ROOT = new URL("../../", import.meta.url).pathname;

/** The files of the packages. */
export const PACKAGES = {
  program: `paxos-paxos-${VERSION}.tgz`,
  client: `paxos-client-${VERSION}.tgz`,
} as const;

/** Builds both packages into a folder. Git writes the commit into the files of an archive. */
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

/** Makes one JavaScript file of the client and all that it imports, and puts the types of its exports beside it. */
function buildClient(source: string, folder: string): void {
  const entry = "src/client/client";
  // The types of `client.machine` come from the file of a machine, so a project must be able to compile that, too.
  const machine = "src/machine/machine";
  const read = (path: string) => JSON.parse(Deno.readTextFileSync(`${source}/${path}`));
  const { version, license, engines } = read("package.json");
  const about = { name: "@paxos/client", version, license };
  // Deno makes types, but its JavaScript would lack the standard library, so that comes from the bundler. With the package.json of the program
  // Deno would look for packages in a folder that npm has filled.
  const { imports } = read("src/npm_import_map.json");
  for (const name in imports) if (!imports[name].startsWith("npm:")) delete imports[name];
  const exports = { ".": `./${entry}.ts`, "./machine": `./${machine}.ts` };
  Deno.writeTextFileSync(`${source}/deno.json`, JSON.stringify({ ...about, exports, imports }));
  Deno.removeSync(`${source}/package.json`);
  run(source, Deno.execPath(), "pack", "--allow-dirty", "--output=types.tgz");
  run(source, "tar", "-xf", "types.tgz");
  // The types name `Symbol.dispose`, which a project with an older target does not know.
  const types = `${source}/package/${entry}.d.ts`;
  Deno.writeTextFileSync(types, `/// <reference lib="esnext.disposable" />\n${Deno.readTextFileSync(types)}`);
  run(source, Deno.execPath(), "bundle", "--platform=browser", "--output=package/client.js", `${entry}.ts`);
  run(source, Deno.execPath(), "bundle", "--platform=browser", "--output=package/machine.js", `${machine}.ts`);

  const manifest = {
    ...about,
    description: "The client of paxos, for Node.js, Bun and Deno",
    type: "module",
    exports: {
      ".": { types: `./${entry}.d.ts`, default: "./client.js" },
      "./machine": { types: `./${machine}.d.ts`, default: "./machine.js" },
    },
    files: ["/client.js", "/machine.js", "**/*.d.ts"],
    engines,
  };
  Deno.writeTextFileSync(`${source}/package/package.json`, JSON.stringify(manifest, null, 2));
  Deno.removeSync(`${source}/package/README.md`);
  run(`${source}/package`, "npm", "pack", "--silent", `--pack-destination=${folder}`);
}

function run(cwd: string, command: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(command, { args, cwd, env: { NO_COLOR: "1" } }).outputSync();
  if (!success) throw new Error(`${command} ${args.join(" ")} fails: ${new TextDecoder().decode(stderr)}`);
}

if (import.meta.main) {
  Deno.mkdirSync(`${ROOT}dist`, { recursive: true });
  buildPackages(`${ROOT}dist`);
  for (const file of Object.values(PACKAGES)) console.log(`made dist/${file}`);
}
