// `deno task package`: builds two packages for npm from the last commit, the program and the client.
import { fromFileUrl } from "../system/platform/paths.ts";
import { UI_FILES } from "../server/http/ui_files.ts";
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

/**
 * The entry points of @paxos/client. `machine` is one because users define their state machine with it, and
 * `client.connect` takes its types from that definition.
 */
const ENTRIES = { client: "src/client/client", machine: "src/machine/machine", server: "src/embed/run_node" } as const;

/** These modules select an implementation with top-level await. */
const SELECTORS = ["platform", "server_platform", "paths"].map((name) => `src/system/platform/${name}.ts`);

/** The server takes the public classes from the client's bundle, so that `instanceof` recognizes its errors. */
const SERVER_REPLACEMENTS = {
  "src/client/client.ts": 'export { PaxosClient } from "./client.js";',
  "src/system/platform/errors.ts":
    'export * from "./errors.ts.original.ts"; export { ConfigurationError } from "./client.js";',
};

/** Bundles each entry point twice, as an ES module and as CommonJS, with type declarations. */
function buildClient(source: string, folder: string): void {
  const read = (path: string) => JSON.parse(Deno.readTextFileSync(`${source}/${path}`));
  const { version, license, engines } = read("package.json");
  const identity = { name: "@paxos/client", version, license };
  const exportsOf = (target: (name: string, path: string) => unknown): object =>
    Object.fromEntries(
      Object.entries(ENTRIES).map(([name, path]) => [name === "client" ? "." : `./${name}`, target(name, path)]),
    );
  // `deno pack` supplies only the declarations, because its JavaScript would lack the standard library.
  const { imports } = read("src/npm_import_map.json");
  for (const name in imports) if (!imports[name].startsWith("npm:")) delete imports[name];
  const exports = exportsOf((_, path) => `./${path}.ts`);
  Deno.writeTextFileSync(`${source}/deno.json`, JSON.stringify({ ...identity, exports, imports }));
  // With a package.json, Deno would look for packages in node_modules.
  Deno.removeSync(`${source}/package.json`);
  run(source, Deno.execPath(), "pack", "--allow-dirty", "--output=types.tgz");
  Deno.writeTextFileSync(`${source}/src/server/http/ui_files.ts`, builtInPage(source));
  for (const path of SELECTORS) rewrite(`${source}/${path}`, withoutTopLevelAwait);
  for (const layer of ["backup", "client", "embed", "server", "system"]) {
    injectSteadyGlobals(`${source}/src/${layer}`, "..");
  }
  for (const [format, output] of [["esm", `${source}/package`], ["cjs", `${source}/package/cjs`]] as const) {
    Deno.mkdirSync(output);
    run(output, "tar", "-xf", `${source}/types.tgz`, "--strip-components=1");
    // The declarations use `Symbol.dispose`, which older compilation targets lack.
    const types = `${output}/${ENTRIES.client}.d.ts`;
    Deno.writeTextFileSync(types, `/// <reference lib="esnext.disposable" />\n${Deno.readTextFileSync(types)}`);
    for (const [name, path] of Object.entries(ENTRIES)) {
      using _ = replaceModules(source, name === "server" ? SERVER_REPLACEMENTS : {});
      const flags = [
        "--platform=browser",
        `--format=${format}`,
        "--external=./client.js",
        `--output=${output}/${name}.js`,
      ];
      run(source, Deno.execPath(), "bundle", ...flags, `${path}.ts`);
      rewrite(`${output}/${name}.js`, withErrorNames);
      if (format === "cjs") rewrite(`${output}/${name}.js`, withLazyRequires);
    }
  }
  Deno.writeTextFileSync(`${source}/package/cjs/package.json`, '{ "type": "commonjs" }');

  const manifest = {
    ...identity,
    description: "The paxos client for Node.js, Bun and Deno, and a node to embed in Node.js",
    type: "module",
    main: "./cjs/client.js",
    types: `./cjs/${ENTRIES.client}.d.ts`,
    // With "module": "commonjs", TypeScript 5 ignores `exports`.
    typesVersions: { "*": { machine: [`cjs/${ENTRIES.machine}.d.ts`], server: [`cjs/${ENTRIES.server}.d.ts`] } },
    exports: exportsOf((name, path) => ({
      require: { types: `./cjs/${path}.d.ts`, default: `./cjs/${name}.js` },
      default: { types: `./${path}.d.ts`, default: `./${name}.js` },
    })),
    files: ["/*.js", "/cjs/*.js", "/cjs/package.json", "**/*.d.ts"],
    engines,
  };
  Deno.writeTextFileSync(`${source}/package/package.json`, JSON.stringify(manifest, null, 2));
  Deno.copyFileSync(`${source}/src/release/client_readme.md`, `${source}/package/README.md`);
  run(`${source}/package`, "npm", "pack", "--silent", `--pack-destination=${folder}`);
}

/** Returns a module with the files of the page at /ui, because users' bundlers would leave separate files behind. */
function builtInPage(source: string): string {
  run(source, Deno.execPath(), "bundle", "--platform=browser", "--minify", "--output=ui.js", UI_FILES["ui.js"]!);
  const files = Object.entries({ ...UI_FILES, "ui.js": "ui.js" })
    .map(([name, path]) => [name, Deno.readTextFileSync(`${source}/${path}`)]);
  return `const files = new Map(${JSON.stringify(files)}.map(([name, text]) => [name, new TextEncoder().encode(text)]));
    export const uiFiles = () => Promise.resolve(files);`;
}

function rewrite(path: string, change: (text: string) => string): void {
  Deno.writeTextFileSync(path, change(Deno.readTextFileSync(path)));
}

/**
 * Makes a selector import its implementations statically. CommonJS has no top-level await, and users' bundlers convert
 * the ES modules to CommonJS too. If an await remains, our own CommonJS build fails.
 */
function withoutTopLevelAwait(text: string): string {
  const paths: string[] = [];
  const body = text.replace(/await import\(("[.@][^"]+")\)/g, (_, path: string) => `choice${paths.push(path) - 1}`)
    .replace(/\b(?:await |async (?=function ))((?:function )?\w+Platform\()/g, "$1");
  return paths.map((path, index) => `import * as choice${index} from ${path};\n`).join("") + body;
}

/**
 * An error takes its `name` from its class, which a user's minifier renames. A static field would not do: compilers
 * turn it into an assignment, which throws.
 */
function withErrorNames(text: string): string {
  return text.replace(/\b(\w+Error)\d* = class (?:\w+ )?extends \w+ \{/g, '$& static get name() { return "$1"; }');
}

/** Shadows the globals in the modules of a folder. `src` is the relative path from there to the folder of that name. */
function injectSteadyGlobals(folder: string, src: string): void {
  const line = `import { performance, queueMicrotask } from "${src}/system/platform/steady_globals.ts";\n`;
  for (const { name, isDirectory } of Deno.readDirSync(folder)) {
    if (isDirectory) injectSteadyGlobals(`${folder}/${name}`, `../${src}`);
    else if (name.endsWith(".ts") && name !== "steady_globals.ts") {
      rewrite(`${folder}/${name}`, (text) => /\b(performance|queueMicrotask)\b/.test(text) ? line + text : text);
    }
  }
}

/** Rewrites dynamic imports of Node's modules as `require` calls, because Jest runs CommonJS without `import()`. */
function withLazyRequires(text: string): string {
  return text.replace(/\bimport\(("node:[\w/]+")\)/g, "Promise.resolve(require($1))");
}

/** Replaces the text of these modules. Disposing of the result restores the originals. */
function replaceModules(source: string, texts: Readonly<Record<string, string>>): Disposable {
  const undo = new DisposableStack();
  for (const [name, text] of Object.entries(texts)) {
    const path = `${source}/${name}`;
    Deno.renameSync(path, `${path}.original.ts`);
    undo.defer(() => Deno.renameSync(`${path}.original.ts`, path));
    Deno.writeTextFileSync(path, text);
  }
  return undo;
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
