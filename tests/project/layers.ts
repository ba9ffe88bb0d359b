// Structural rules for the source tree: layering, purity and import cycles.
import { eagerImportsOf, importsOf, type Token, tokensOf } from "../support/source.ts";
import { bypassesRuntime, mayImportMachine } from "./runtime_boundary.ts";

/** File contents by path from the repository root. */
export type Files = ReadonlyMap<string, string>;
/** The files that each file imports. */
type Imports = Map<string, readonly string[]>;

/** The folders of `src`, each of which imports only from those before it. `mod.ts` composes the shipped nodes. */
export const GROUPS: readonly string[] = [
  ...["version.ts", "paxos", "common", "store", "protocol", "machine", "node", "mod.ts"],
  ...["system", "client", "backup", "server", "embed", "sim", "learn", "cli", "release", "main.ts"],
];

const INSTANCE = "paxos/instance";
const CHAIN = "paxos/chain";
const STRATEGIES = "paxos/strategies";
const WIRE = "protocol/wire";
const PLATFORM = "system/platform";
const NET = "system/net";
const SECURITY = "system/security";
const CONFIG = "system/config";
const STORAGE = "system/storage";
const JOBS = "client/jobs";
const HOST = "server/host";
const HTTP = "server/http";

/** What nodes and clients exchange. */
const DATA = ["common", "store", "protocol"];
/** The node and the layers whose types appear in its interface. */
const NODE = [CHAIN, ...DATA, "machine", "node"];
const COMPOSED = [INSTANCE, STRATEGIES, ...NODE, "node/strategies"];
const CONSENSUS = [...COMPOSED, "mod.ts", WIRE, "node/flow"];
/** The layers that use the operating system and that servers and clients share. */
const SYSTEM = [PLATFORM, NET, SECURITY, CONFIG];

/** What each layer may import besides itself. A file belongs to the innermost folder that is listed here. */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  "version.ts": [],
  [INSTANCE]: [],
  "paxos/core.ts": [INSTANCE],
  [CHAIN]: [INSTANCE],
  [STRATEGIES]: [INSTANCE, CHAIN],
  "paxos/example.ts": [INSTANCE, CHAIN, STRATEGIES],
  // These two need the chain for `invariant`.
  "common": [CHAIN],
  "store": [CHAIN, "common"],
  "protocol": [INSTANCE, CHAIN, "common", "store"],
  [WIRE]: [INSTANCE, ...DATA],
  "machine": [INSTANCE, CHAIN, ...DATA],
  "node": [INSTANCE, CHAIN, ...DATA, WIRE, "machine"],
  "node/strategies": [INSTANCE, STRATEGIES, ...NODE],
  "node/flow": [...NODE, WIRE],
  "mod.ts": [...COMPOSED, "paxos/core.ts"],
  [PLATFORM]: NODE,
  [NET]: [PLATFORM],
  [SECURITY]: [...NODE, WIRE, PLATFORM],
  [CONFIG]: [...NODE, PLATFORM, NET],
  [STORAGE]: [INSTANCE, ...NODE, WIRE, PLATFORM],
  "system/processes": [PLATFORM],
  "client": [INSTANCE, ...DATA, WIRE, "machine", ...SYSTEM],
  [JOBS]: [PLATFORM, "client"],
  "client/diagnosis": [...DATA, "node", ...SYSTEM, "client"],
  "backup": [...NODE, WIRE, PLATFORM, CONFIG, STORAGE, "client", JOBS],
  [HOST]: [...CONSENSUS, ...SYSTEM, STORAGE, "version.ts"],
  "server/user_code": ["common", "store", "machine", "mod.ts", PLATFORM, CONFIG, HOST],
  [HTTP]: [INSTANCE, ...DATA, WIRE, "machine", "node", ...SYSTEM, HOST, "client", JOBS, "version.ts"],
  "server/credentials": ["protocol", ...SYSTEM, HTTP],
  "server/consul": [...DATA, WIRE, NET, SECURITY, "client", HTTP, "version.ts"],
  "server/logs": [...DATA, "machine", "node", PLATFORM, HOST, HTTP],
  "server/ui": [...DATA, "machine", PLATFORM, "client", JOBS],
  // Of HTTP, it uses the routes. The server of `serve` would fail the check for Node.js.
  "embed": [
    ...["common", "store", "machine", "node", "mod.ts", ...SYSTEM, STORAGE],
    ...["client", "backup", HOST, HTTP, "server/credentials"],
  ],
  "sim": CONSENSUS,
  // The model checker uses the simulator's reports and planted bugs.
  "sim/model_checker": [...CONSENSUS, "sim"],
  // The exercises extend the standalone chain. They borrow the simulator's random numbers and event queue.
  "learn/exercises": [INSTANCE, CHAIN, STRATEGIES, "machine", "node/strategies", "sim"],
  "learn/lab": [...CONSENSUS, "server/ui", "sim", "sim/model_checker", "learn/exercises"],
  "cli": [
    ...[...CONSENSUS, ...SYSTEM, STORAGE, "system/processes", "client", JOBS, "client/diagnosis", "backup"],
    ...[HOST, "server/user_code", HTTP, "server/credentials", "server/consul", "server/logs"],
    ...["sim", "sim/model_checker", "learn/exercises", "learn/lab", "version.ts"],
  ],
  // Build scripts, which are not shipped.
  "release": [PLATFORM, HTTP, "cli", "learn/lab", "version.ts"],
  "main.ts": ["cli"],
};

/** The deterministic layers: no I/O, clock, randomness or await. */
export const PURE: readonly string[] = [...CONSENSUS, "paxos/core.ts", "sim", "sim/model_checker", "learn/exercises"];

/** Imports that the layers allow, but that would tie two parts together. The paths are relative to `src`. */
const FORBIDDEN: readonly (readonly [from: RegExp, to: RegExp, reason: string])[] = [
  [/^node\/(strategies|flow)\//, /^node\/(execution|status)\//, "it only decides when messages are sent"],
  [
    /^(node\/(membership|replication|log)|system|backup|embed)\//,
    /^node\/(execution|status)\//,
    "it works without the parts that serve clients",
  ],
  [/^node\/(execution|status)\//, /^node\/replicated_value\.ts/, "use ServingNode"],
  // A decision is remembered, and a vote is saved, as the text that its entry already has.
  [/^node\/(?!flow\/|replication\/decisions\.ts|log\/records\.ts)/, /^protocol\/wire\//, "the host encodes messages"],
  [/^client\/diagnosis\//, /^node\/(?!status\/)/, "it needs only the wording of findings"],
  [/^server\/http\/(?!node_view\.ts)/, /^(node\/|server\/host\/(?!(log|messenger)\.ts))/, "use NodeView"],
];

/** Users bundle these entry points into their programs, so they must not load the node. */
const WITHOUT_NODE = ["src/client/client.ts", "src/machine/machine.ts"];
/** All of the node but its default settings and its clock, which the configuration and the platform need. */
const NODE_FILES = /^src\/(mod\.ts|node\/(?!(ports|clock)\.ts))/;

/** The files that may import `node:` modules. Of HTTP, these are the ones that handle sockets and files. */
const USES_NODE_MODULES =
  /^src\/(system|backup|cli|server\/(host|user_code|credentials|logs|http\/(connections|page_sources)))\b/;

/** Each package is imported by one file, so that it is easy to replace. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  "src/backup/import/yaml_parser.ts": ["npm:js-yaml@5.7.1"],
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
/** Features that Deno has and Node.js 26 lacks. */
const MISSING_IN_NODE = /^(reportError|sumPrecise)$/;
/** An embedded node leaves signals, uncaught errors, globals and the exit to the application. */
/** It listens for uncaught errors, but acts only on those that the node has thrown and logged. */
const HANDLES_OWN_ERRORS = "src/system/platform/survivable_errors.ts";

const PROCESS_CONTROL = /^(exit|exitCode|abort|kill|on|once|addListener|prependListener|chdir|umask)$/;

/** `src/paxos/instance/learner.ts` is in layer `paxos/instance`, `src/cli/kv/put.ts` in `cli`. */
export function layerOf(path: string): string {
  const [group, part] = path.replace(/^src\//, "").split("/");
  return `${group}/${part}` in LAYERS ? `${group}/${part}` : group!;
}

/** Returns the layers that may import from a later group, or from a later layer of their own. */
export function misordered(): string[] {
  const layers = Object.keys(LAYERS);
  const rank = (layer: string) => GROUPS.indexOf(layer.split("/")[0]!) * layers.length + layers.indexOf(layer);
  return layers.filter((layer) => rank(layer) < 0 || LAYERS[layer]!.some((imported) => rank(imported) >= rank(layer)));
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
    if (!(layer in LAYERS)) report(1, `unknown layer ${layer}: add it to LAYERS`);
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
        : text === "using"
        ? "it has a using declaration, which Next.js with webpack cannot parse in a package"
        : MISSING_IN_NODE.test(text)
        ? `it uses ${text}, which Node.js 26 lacks`
        : path === HANDLES_OWN_ERRORS && (text === "addEventListener" || /^(on|once)$/.test(member))
        ? null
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
      if (NODE_FILES.test(target)) found.push(`${path}:1: it loads ${target} into users' programs`);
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
  if (from !== to && !LAYERS[from]?.includes(to)) return `${from} must not import ${to} (${specifier})`;
  if (!mayImportMachine(path, target)) return `it imports ${target}: use the runtime`;
  const [source, imported] = [path, target].map((file) => file.replace(/^src\//, ""));
  const rule = FORBIDDEN.find(([from, to]) => from.test(source!) && to.test(imported!));
  return rule === undefined ? null : `it must not import ${target}: ${rule[2]}`;
}

function checkToken(path: string, layer: string, { text }: Token, before?: Token, beforeThat?: Token): string | null {
  const owner = before?.text === "." ? beforeThat?.text : undefined;
  if (bypassesRuntime(path, text, owner)) return `it uses ${text}: ask the runtime`;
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
  const isBugSwitch = /bug/i.test(text) && !["sim", "sim/model_checker", "learn/lab", "cli"].includes(layer);
  return isBugSwitch ? `${text}: planted bugs belong in src/sim/bugs, as subclasses` : null;
}
