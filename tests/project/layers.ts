// Structural rules for the source tree: layering, purity and import cycles.
import { eagerImportsOf, importsOf, type Token, tokensOf } from "../support/source.ts";

/** File contents by path from the repository root. */
export type Files = ReadonlyMap<string, string>;
/** The files that each file imports. */
type Imports = Map<string, readonly string[]>;

/** The folders of `src`, each of which imports only from those before it. `mod.ts` composes the shipped nodes. */
const LAYERS: readonly string[] = [
  ...["version.ts", "paxos/instance", "paxos/core.ts", "paxos/chain", "paxos/strategies", "paxos/example.ts"],
  ...["common", "store", "protocol", "machine", "node", "mod.ts"],
  ...["system/platform", "system/net", "system/security", "system/config", "system/storage", "system/processes"],
  ...["client", "backup"],
  ...["server/host", "server/user_code", "server/http", "server/credentials", "server/consul", "server/logs"],
  ...["server/ui", "embed", "sim", "learn/exercises", "learn/lab", "cli", "release", "main.ts"],
];

/** The top-level folders, in the same order. */
export const GROUPS: readonly string[] = [...new Set(LAYERS.map((layer) => layer.split("/")[0]!))];

/** The deterministic layers: no I/O, clock, randomness or await. They import only each other. */
export const PURE: readonly string[] = [
  ...["paxos/instance", "paxos/core.ts", "paxos/chain", "paxos/strategies"],
  ...["common", "store", "protocol", "machine", "node", "mod.ts", "sim", "learn/exercises"],
];

/** Imports that the order allows, but that would tie two parts together. The paths are relative to `src`. */
const FORBIDDEN: readonly (readonly [from: RegExp, to: RegExp, reason: string])[] = [
  [/^node\/strategies\//, /^node\/execution\//, "a strategy only decides when messages are sent"],
  [/^node\/(?!strategies\/)/, /^(paxos|node)\/strategies\//, "strategies must stay swappable"],
  [/^client\/(?!diagnosis\/)/, /^(node\/|mod\.ts|system\/storage\/)/, "the client knows only the protocol"],
  [/^server\/(host|logs)\//, /^(client|backup)\//, "a node runs without the client"],
  [
    /^server\/(http\/(?!node_view\.ts)|consul\/|credentials\/|ui\/)/,
    /^(node\/|mod\.ts|server\/host\/(?!(log|messenger)\.ts))/,
    "use NodeView",
  ],
  [/^learn\/lab\//, /^(system|client|backup|embed|server(?!\/ui))\//, "the lab runs in a browser"],
  [/^main\.ts$/, /^(?!cli\/)/, "it only starts the command line"],
];

/** Users bundle these entry points into their programs, so they must not load the node. */
const WITHOUT_NODE = ["src/client/client.ts", "src/machine/machine.ts"];
/** All of the node but its default settings and its clock, which the configuration and the platform need. */
const NODE = /^src\/(mod\.ts|node\/(?!(ports|clock)\.ts))/;

/** The files that may import `node:` modules. Of HTTP, these are the ones that handle sockets and files. */
const USES_NODE_MODULES =
  /^src\/(system|backup|cli|server\/(host|user_code|credentials|logs|http\/(connections|page_sources)))\b/;

/** Each package is imported by one typed wrapper, because the npm copy of the standard library has no types. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  "src/backup/import/yaml_parser.ts": ["npm:js-yaml@5.6.1"],
  "src/cli/shared/arguments.ts": ["@std/cli/parse-args"],
  // The starter files are copied into a user's project.
  "src/learn/exercises/starters/1_acceptor.ts": ["@paxos/paxos/core"],
  "src/learn/exercises/starters/2_resolution.ts": ["@paxos/paxos"],
  "src/learn/exercises/starters/3_synchronization.ts": ["@paxos/paxos"],
  "src/learn/exercises/starters/4_skipping.ts": ["@paxos/paxos", "@paxos/paxos/core"],
  "src/learn/exercises/starters/5_lease.ts": ["@paxos/paxos"],
  "src/learn/exercises/starters/6_counting.ts": ["@paxos/paxos/core"],
  "src/learn/lab/page/my_strategy.ts": ["@paxos/paxos"],
  "src/system/platform/paths.ts": [
    "@std/path/posix/dirname",
    "@std/path/posix/from-file-url",
    "@std/path/posix/is-absolute",
    "@std/path/posix/join",
    "@std/path/windows",
  ],
};

const NAME = /^[\w$#]+$/;

/** A longer file may have more than one job. Comments and blank lines do not count, so that nobody squeezes them. */
const LONG_FILE_LINES = 250;

/** Keeps src/paxos/instance short enough to read first. Comments and blank lines do not count. */
const MAX_CORE_LINES = 250;

/** The entry points of the npm package. What they import must also run on Node.js. */
const PORTABLE_ENTRIES = ["src/client/client.ts", "src/machine/machine.ts", "src/embed/run_node.ts"];
const REPLACED_IN_PACKAGE = "src/server/http/ui_files.ts";
/** The files that call Deno for the others. */
const DENO_PLATFORM = [
  "src/system/platform/platform.ts",
  "src/system/platform/server_platform.ts",
  "src/system/platform/deno_streams.ts",
];
/** The members of `Deno` that exist only as types. */
const DENO_TYPES = ["Addr", "NetAddr", "DatagramConn", "FileInfo", "OpenOptions", "FsFile", "SeekMode"];
/** Features that Deno has and Node.js 22 lacks. */
const NEWER_THAN_NODE = /^(using|(Async)?DisposableStack|SuppressedError|Temporal|Float16Array|reportError)$/;
const NEWER_METHODS = /^((to|from|setFrom)(Hex|Base64)|try|escape|isError|sumPrecise|getOrInsert(Computed)?)$/;
/** It tests for the methods before it calls them. */
const HAS_FALLBACK = "src/client/kv/encoding.ts";
/** An embedded node leaves signals, uncaught errors, globals and the exit to the application. */
const PROCESS_CONTROL = /^(exit|exitCode|abort|kill|on|once|addListener|prependListener|chdir|umask)$/;

/** `src/paxos/instance/learner.ts` is in layer `paxos/instance`, `src/cli/kv/put.ts` in `cli`. */
export function layerOf(path: string): string {
  const [group, part] = path.replace(/^src\//, "").split("/");
  return LAYERS.includes(`${group}/${part}`) ? `${group}/${part}` : group!;
}

/** Returns every rule violation, as `path:line: message`. */
export function violations(files: Files): string[] {
  const found: string[] = [];
  const anyUses: string[] = [];
  const imports: Imports = new Map();
  for (const [path, source] of files) {
    const tokens = tokensOf(source);
    const specifiers = importsOf(tokens);
    imports.set(path, targetsOf(path, specifiers.map(({ text }) => text)));
    const report = (line: number, what: string): number => found.push(`${path}:${line}: ${what}`);
    const layer = layerOf(path);
    if (!LAYERS.includes(layer)) report(1, `unknown layer ${layer}: add it to LAYERS`);
    for (const { text, line } of specifiers) {
      const violation = checkImport(path, text);
      if (violation !== null) report(line, violation);
    }
    for (const [i, token] of tokens.entries()) {
      if (!NAME.test(token.text)) continue;
      const violation = checkToken(path, layer, token, tokens[i - 1], tokens[i - 2]);
      if (violation !== null) report(token.line, violation);
      if (token.text === "any" && tokens[i - 1]?.text !== ".") anyUses.push(`${path}:${token.line}`);
    }
  }
  found.push(...cycles(imports), ...unportable(files, imports), ...nodeLoaders(files));
  const core = [...files].filter(([path]) => ["paxos/instance", "paxos/core.ts"].includes(layerOf(path)));
  const coreLines = core.reduce((sum, [, source]) => sum + new Set(tokensOf(source).map(({ line }) => line)).size, 0);
  if (coreLines > MAX_CORE_LINES) {
    found.push(`src/paxos/instance: it has ${coreLines} lines of code; the limit is ${MAX_CORE_LINES}`);
  }
  if (anyUses.length > 1) {
    found.push(...anyUses.map((place) => `${place}: one of ${anyUses.length} uses of any; only one is allowed`));
  }
  return found;
}

/** Returns a warning for each long file. */
export function warnings(files: Files): string[] {
  return [...files].flatMap(([path, source]) => {
    const lines = source.split("\n").filter((line) => !/^\s*(\/\/|\/?\*|$)/.test(line)).length;
    return lines > LONG_FILE_LINES ? [`${path}: it has ${lines} lines of code: does it have one job?`] : [];
  });
}

/** Reports the import cycle of each file that is in one. Type imports count, since a reader must follow them too. */
function cycles(imports: Imports): string[] {
  return [...imports.keys()].flatMap((start) => {
    /** Predecessors in the breadth-first search. */
    const reachedFrom = new Map<string, string>();
    const queue = [start];
    for (const path of queue) {
      for (const target of imports.get(path) ?? []) {
        if (reachedFrom.has(target)) continue;
        reachedFrom.set(target, path);
        queue.push(target);
      }
    }
    if (!reachedFrom.has(start)) return [];
    const cycle = [start];
    do cycle.unshift(reachedFrom.get(cycle[0]!)!); while (cycle[0] !== start);
    return [`${start}:1: import cycle: ${cycle.join(" > ")}`];
  });
}

/** Reports what would fail on Node.js, or take the process from the application, in the files of the npm package. */
function unportable(files: Files, imports: Imports): string[] {
  const reached = new Set(PORTABLE_ENTRIES);
  for (const path of reached) {
    for (const target of imports.get(path) ?? []) if (target !== REPLACED_IN_PACKAGE) reached.add(target);
  }
  return [...reached].flatMap((path) => {
    const tokens = tokensOf(files.get(path) ?? "");
    return tokens.flatMap(({ text, line }, i) => {
      const before = tokens[i - 1]?.text;
      const member = tokens[i + 1]?.text === "." ? tokens[i + 2]!.text : "";
      const next = tokens[i + 3]?.text;
      const isType = DENO_TYPES.includes(member) && next !== "." && before !== "instanceof";
      const problem = text === "Deno" && !isType && !DENO_PLATFORM.includes(path)
        ? "it uses Deno, but also runs on Node.js: go through the platform"
        : NEWER_THAN_NODE.test(text) || (before === "." && NEWER_METHODS.test(text) && path !== HAS_FALLBACK)
        ? `it uses ${text}, which Node.js 22 lacks`
        : (text === "process" && PROCESS_CONTROL.test(member)) || (text === "globalThis" && before !== "in") ||
            (text === "addEventListener" && before !== ".") || text === "addSignalListener"
        ? `it uses ${text}, but the process belongs to the application`
        : null;
      return problem === null ? [] : [`${path}:${line}: ${problem}`];
    });
  });
}

/** Reports the imports through which an entry point for users' programs loads the node. */
function nodeLoaders(files: Files): string[] {
  const found: string[] = [];
  const loaded = new Set(WITHOUT_NODE);
  for (const path of loaded) {
    for (const target of targetsOf(path, eagerImportsOf(files.get(path) ?? ""))) {
      if (NODE.test(target)) found.push(`${path}:1: it loads ${target} into users' programs`);
      else loaded.add(target);
    }
  }
  return found;
}

function targetsOf(path: string, specifiers: readonly string[]): string[] {
  const relative = specifiers.filter((specifier) => specifier.startsWith("."));
  return relative.map((specifier) => new URL(specifier, `file:///${path}`).pathname.slice(1));
}

function checkImport(path: string, specifier: string): string | null {
  if (specifier.startsWith("node:")) {
    return USES_NODE_MODULES.test(path)
      ? null
      : `it imports ${specifier}, which only the system layers and the command line may use`;
  }
  const [target] = targetsOf(path, [specifier]);
  if (target === undefined) {
    return PACKAGES[path]?.includes(specifier) ? null : `it imports ${specifier}, which is wrapped elsewhere`;
  }
  const from = layerOf(path);
  const to = layerOf(target);
  const isEarlier = LAYERS.slice(0, LAYERS.indexOf(from) + 1).includes(to);
  if (!isEarlier || (PURE.includes(from) && !PURE.includes(to))) return `${from} must not import ${to} (${specifier})`;
  const [source, imported] = [path, target].map((file) => file.replace(/^src\//, ""));
  const rule = FORBIDDEN.find(([from, to]) => from.test(source!) && to.test(imported!));
  return rule === undefined ? null : `it must not import ${target}: ${rule[2]}`;
}

function checkToken(path: string, layer: string, { text }: Token, before?: Token, beforeThat?: Token): string | null {
  if (PURE.includes(layer)) {
    if (["async", "await", "Date", "Temporal"].includes(text)) return `${text} in a pure layer`;
    if (text === "random" && before?.text === "." && beforeThat?.text === "Math") return "Math.random in a pure layer";
    if (text === "globalThis") return "globalThis in a pure layer";
  }
  if (["learn/lab", "server/ui"].includes(layer) && text === "Deno") return "Deno in code that runs in a browser";
  if (path.startsWith("src/learn/lab/model/")) {
    if (["Date", "Temporal", "document", "window"].includes(text)) return `${text} in the lab's model`;
    if (text === "random" && before?.text === "." && beforeThat?.text === "Math") {
      return "Math.random in the lab's model";
    }
  }
  const isBugSwitch = /bug/i.test(text) && !["sim", "learn/lab", "cli"].includes(layer);
  return isBugSwitch ? `${text}: planted bugs belong in src/sim/bugs, as subclasses` : null;
}
