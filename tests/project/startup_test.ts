// Loading modules takes most of a short command's time: each file adds about 0.2 ms, and a `node:` module 5 to 25 ms.
// `deno task bench cli` measures the result.
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { read } from "../support/documents.ts";
import { eagerImportsOf } from "../support/source.ts";

/** The commands that scripts run in loops. */
const COMMANDS = ["kv get", "kv put", "get", "propose"];

const ALLOWED = [
  /^main\.ts$/,
  /^src\/(cli|client(?!\/(diagnosis|jobs)\/)|system\/(config|net|platform|security))\//,
  // The types, constants and small functions that clients share with nodes.
  /^src\/(common|protocol)\//,
  /^src\/store\/(?!(chain_state|store|\w*writer)\.ts)/,
  /^src\/machine\/(run\/call|migrations\/call_changes)\.ts$/,
  /^src\/node\/ports\.ts$/,
  /^src\/server\/http\/\w*json\.ts$/,
  /^@std\/(cli\/parse-args|path\/posix\/.+)$/,
];
const MAX_MODULES = 120;

function resolve(specifier: string, importer: string): string {
  return specifier.startsWith(".") ? new URL(specifier, `file:///${importer}`).pathname.slice(1) : specifier;
}

/** Returns the files that the loaders of a command and its subcommand import. */
function filesOf(command: string): string[] {
  let path = "src/cli/commands.ts";
  return command.split(" ").map((word) => {
    const [, specifier] = new RegExp(` ${word}: \\(\\) => import\\("(.+?)"`).exec(read(path).text)!;
    return path = resolve(specifier!, path);
  });
}

/** Returns each module that the files load, with its first importer. */
function modulesOf(files: readonly string[]): Map<string, string> {
  const importers = new Map(files.map((path) => [path, "the command"]));
  for (const path of importers.keys()) {
    for (const specifier of path.endsWith(".ts") ? eagerImportsOf(read(path).text) : []) {
      const target = resolve(specifier, path);
      if (!importers.has(target)) importers.set(target, path);
    }
  }
  return importers;
}

for (const name of COMMANDS) {
  systemTest(`paxos ${name} loads the client, but no server code and no Node.js module`, () => {
    const modules = modulesOf(["main.ts", ...filesOf(name)]);
    assert(modules.has("src/client/transport/exchange.ts"));
    const unwanted = [...modules].filter(([path]) => !ALLOWED.some((pattern) => pattern.test(path)));
    assertEquals(unwanted.map(([path, importer]) => `${importer} imports ${path}`), []);
    assert(modules.size <= MAX_MODULES, `${modules.size} modules: use import() for those that are rarely needed`);
  });
}
