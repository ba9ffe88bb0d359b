// The rules of the source tree, as functions from files to complaints.
import { importsOf, type Token, tokensOf } from "../support/source.ts";

/** Files by their path from the root of the project. */
export type Files = ReadonlyMap<string, string>;

const CONSENSUS = ["paxos", "node", "service", "strategies", "mod.ts", "wire"];
/** The layers that use the operating system and that servers and clients share. */
const SYSTEM = ["platform", "net", "security", "config"];

/** What each layer may import besides itself. */
const LAYERS: Readonly<Record<string, readonly string[]>> = {
  paxos: [],
  node: ["paxos"],
  service: ["paxos", "node"],
  strategies: ["paxos", "node"],
  "deprecated.ts": ["node"],
  "mod.ts": ["paxos", "node", "service", "strategies", "deprecated.ts"],
  wire: ["paxos", "node"],
  machine: ["node"],
  platform: ["node"],
  net: ["platform"],
  security: ["node", "wire", "platform"],
  config: ["node", "platform", "net"],
  storage: ["paxos", "node", "platform"],
  server: [...CONSENSUS, ...SYSTEM, "storage", "version.ts"],
  client: ["paxos", "node", "wire", "machine", "deprecated.ts", ...SYSTEM],
  http: [...CONSENSUS, ...SYSTEM, "server", "client", "version.ts"],
  sim: [...CONSENSUS, "machine"],
  // The model checker uses the simulator's reports and planted bugs.
  check: [...CONSENSUS, "machine", "sim"],
  lab: [...CONSENSUS, "machine", "sim", "check"],
  "version.ts": [],
  cli: [...CONSENSUS, ...SYSTEM, "storage", "server", "client", "http", "sim", "machine", "check", "lab", "version.ts"],
  "main.ts": ["cli"],
  // What makes the executables; no part of them.
  release: ["cli", "lab", "version.ts"],
};

/** The layers that know nothing of a runtime: no files, no clock, no chance, no waiting. */
export const PURE: readonly string[] = [
  "paxos",
  "node",
  "service",
  "strategies",
  "mod.ts",
  "wire",
  "sim",
  "machine",
  "check",
];

/** The packages that the program uses, each in the one file that wraps it: they have no types under the tasks' import map. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  "src/cli/shared/arguments.ts": ["@std/cli/parse-args"],
  "src/config/json_document.ts": ["@std/jsonc/parse"],
  "src/platform/paths.ts": ["@std/path/posix", "@std/path/windows"],
};

/** A longer file may have more than one job. */
const MANY_LINES = 300;

/** In `src/service` these two alone know the whole chain. The others see what `chain_view.ts` shows them. */
const CHAIN_KNOWERS: readonly string[] = ["src/service/chain_view.ts", "src/service/replicated_value.ts"];
/** The core of the algorithm is what a stranger reads first: so many lines it may have, without comments and empty ones. */
const MOST_CORE_LINES = 250;

/** `src/paxos/learner.ts` is in layer `paxos`, `src/mod.ts` in `mod.ts`. */
export function layerOf(path: string): string {
  return path.replace(/^src\//, "").split("/")[0]!;
}

/** All that is wrong with the files, as `path:line: what`. */
export function complaints(files: Files): string[] {
  const found: string[] = [];
  const places: string[] = [];
  for (const [path, source] of files) {
    const tokens = tokensOf(source);
    const tell = (line: number, what: string): number => found.push(`${path}:${line}: ${what}`);
    if (!(layerOf(path) in LAYERS)) tell(1, `no layer is called ${layerOf(path)}: give it its place`);
    for (const { text, line } of importsOf(tokens)) {
      const trouble = importTrouble(path, text);
      if (trouble !== null) tell(line, trouble);
    }
    for (const [i, token] of tokens.entries()) {
      const trouble = wordTrouble(path, token, tokens[i - 1], tokens[i - 2]);
      if (trouble !== null) tell(token.line, trouble);
      if (token.text === "any" && tokens[i - 1]?.text !== ".") places.push(`${path}:${token.line}`);
    }
  }
  found.push(...circles(files));
  const core = [...files].filter(([path]) => layerOf(path) === "paxos");
  const coreLines = core.reduce((sum, [, source]) => sum + new Set(tokensOf(source).map(({ line }) => line)).size, 0);
  if (coreLines > MOST_CORE_LINES) {
    found.push(`src/paxos: it has ${coreLines} lines of code, and ${MOST_CORE_LINES} is the most`);
  }
  if (places.length > 1) {
    found.push(...places.map((place) => `${place}: one of ${places.length} any, and one is the most`));
  }
  return found;
}

/** What to look at, though nothing is wrong: long files, as `path: what`. */
export function warnings(files: Files): string[] {
  return [...files].flatMap(([path, source]) => {
    const lines = source.trimEnd().split("\n").length;
    return lines > MANY_LINES ? [`${path}: it has ${lines} lines: does it have one job?`] : [];
  });
}

/** The files that reach themselves through their imports, each with the way. Imports of types count: who reads one file reads them all. */
function circles(files: Files): string[] {
  const imports = new Map([...files].map(([path, source]) => [path, targetsOf(path, source)]));
  return [...files.keys()].flatMap((start) => {
    /** From which file each one was reached. */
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
    const way = [start];
    do way.unshift(reachedFrom.get(way[0]!)!); while (way[0] !== start);
    return [`${start}:1: it imports itself: ${way.join(" > ")}`];
  });
}

function targetsOf(path: string, source: string): string[] {
  const specifiers = importsOf(tokensOf(source)).map(({ text }) => text).filter((text) => text.startsWith("."));
  return specifiers.map((specifier) => new URL(specifier, `file:///${path}`).pathname.slice(1));
}

function importTrouble(path: string, specifier: string): string | null {
  if (specifier.startsWith("node:")) {
    return [...SYSTEM, "storage", "server", "cli"].includes(layerOf(path))
      ? null
      : `it imports ${specifier}, which only the system layers and the command line may use`;
  }
  if (!specifier.startsWith(".")) {
    return PACKAGES[path]?.includes(specifier) ? null : `it imports ${specifier}, which is wrapped elsewhere`;
  }
  const target = new URL(specifier, `file:///${path}`).pathname.slice(1);
  const [from, to] = [layerOf(path), layerOf(target)];
  if (from === "service" && target === "src/node/chain.ts" && !CHAIN_KNOWERS.includes(path)) {
    return "it imports the whole chain: use ChainView";
  }
  if (from === to || LAYERS[from]?.includes(to)) return null;
  return `${from} must not import ${to} (${specifier})`;
}

function wordTrouble(path: string, { text }: Token, before?: Token, beforeThat?: Token): string | null {
  const layer = layerOf(path);
  if (PURE.includes(layer)) {
    if (["async", "await", "Date"].includes(text)) return `${text} in a pure layer`;
    if (text === "random" && before?.text === "." && beforeThat?.text === "Math") return "Math.random in a pure layer";
    if (text === "globalThis") return "globalThis in a pure layer";
  }
  if (layer === "lab" && text === "Deno") return "Deno in the lab, which runs in a browser";
  if (path.startsWith("src/lab/model/")) {
    if (["Date", "document", "window"].includes(text)) return `${text} in the lab's model`;
    if (text === "random" && before?.text === "." && beforeThat?.text === "Math") {
      return "Math.random in the lab's model";
    }
  }
  const isBugSwitch = /bug/i.test(text) && /^[\w$#]+$/.test(text) && !["sim", "check", "lab", "cli"].includes(layer);
  return isBugSwitch ? `${text}: planted bugs are subclasses in src/sim/bugs, and nothing here knows of them` : null;
}
