// Makes the folder of answers a project, in which an editor and `deno check` know the types without a registry.
import { dirname, join, resolve } from "node:path";
import type { Excerpt } from "../../learn/lab/excerpts.ts";
import { programName, quoted, selfCommand } from "../shared/self.ts";
import { linesOf } from "../../server/user_code/user_sources.ts";
import { exists, isDedicated, LIBRARY, TYPES_DIRECTORY, writeFile } from "./files.ts";

/**
 * These point to copies, not into the installation: an executable has no source files, and the folder may move to
 * another host.
 */
const ENTRY_POINTS = [["", `./${TYPES_DIRECTORY}/mod.ts`], ["/core", `./${TYPES_DIRECTORY}/paxos/core.ts`]];

const ROLE_FILE = /\/(acceptor|proposer|learner)\.ts$/;
/** In formatted code, a method ends at the first brace with the same indentation. */
const METHOD = /^( {2}(?!constructor)\w.*\(.*\{)$[^]*?^ {2}\}/gm;

/**
 * Writes the types and any missing configuration, without replacing or shadowing the user's own. Returns the lines to
 * print.
 */
export async function writeProject(directory: string): Promise<string[]> {
  const isNew = !exists(join(directory, TYPES_DIRECTORY));
  if (isNew && !isDedicated(directory)) {
    return ["That folder has other files, so it gets no types for an editor. For those, name an empty one with --dir."];
  }
  const { loadExcerpts } = await import("../lab/page.ts");
  const files = typeFiles((await loadExcerpts()).types!);
  for (const [name, text] of files) {
    writeFile(join(directory, TYPES_DIRECTORY, name), `// deno-lint-ignore-file\n${text}`);
  }

  const missing = Object.entries({
    ...(!hasDenoConfiguration(resolve(directory)) && { "deno.json": denoConfiguration() }),
    ...(!exists(join(directory, "tsconfig.json")) && { "tsconfig.json": typeScriptConfiguration() }),
  });
  for (const [name, data] of missing) writeFile(join(directory, name), `${JSON.stringify(data, null, 2)}\n`);
  const written = [...missing.map(([name]) => name), ...isNew ? [TYPES_DIRECTORY] : []];
  if (written.length === 0) return [];
  const outer = ["deno.json", "deno.jsonc", "tsconfig.json"].map((name) => join(directory, "..", name))
    .filter((path) => exists(path) && !usesPaxos(path));
  return [
    `Wrote ${written.join(", ")} beside it, for types in an editor.`,
    ...outer.map((path) => `Add the folder to "exclude" in ${path}, or that project's type check will fail on it.`),
  ];
}

function usesPaxos(configurationPath: string): boolean {
  return linesOf(configurationPath).some((line) => /paxos(?!-exercises)/.test(line));
}

/**
 * A file in a parent folder counts if it belongs to a checkout or to a project that uses paxos, because ours would hide
 * its tasks and imports.
 */
function hasDenoConfiguration(directory: string): boolean {
  for (let folder = directory;; folder = dirname(folder)) {
    const path = ["deno.json", "deno.jsonc"].map((name) => join(folder, name)).find(exists);
    if (path !== undefined) return folder === directory || usesPaxos(path);
    if (folder === dirname(folder)) return false;
  }
}

function typeFiles(sources: readonly Excerpt[]): Map<string, string> {
  const files = new Map(sources.map(({ path, text }) => [
    path.replace(/^src\//, ""),
    // Strip the method bodies of the three roles, so that "Go to definition" does not reveal an answer.
    ROLE_FILE.test(path) ? text.replace(METHOD, '$1\n    throw new Error("This copy has only the types");\n  }') : text,
  ]));
  const exported = [...files.keys()].filter((path) => !path.startsWith("paxos/instance/"));
  const lines = exported.map((path) => `export type * from "./${path}";\n`);
  return files.set("mod.ts", `// For editors only. Each new starter file rewrites this folder.\n${lines.join("")}`);
}

function denoConfiguration(): object {
  const { args } = selfCommand([], ["--allow-run"]);
  // Starter files from a checkout name this task.
  const task = ["deno", ...args.filter((arg) => !arg.startsWith("--v8-flags"))].map(quoted).join(" ");
  return {
    imports: Object.fromEntries(ENTRY_POINTS.map(([name, path]) => [`@paxos/paxos${name}`, path])),
    ...(programName() !== "paxos" && { tasks: { paxos: task } }),
    compilerOptions: { strict: true },
    fmt: { lineWidth: 120, exclude: [TYPES_DIRECTORY, "state"] },
    lint: { rules: { exclude: ["no-unused-vars"] } },
  };
}

/** For editors without Deno's extension. */
function typeScriptConfiguration(): object {
  const paths = Object.fromEntries(ENTRY_POINTS.map(([name, path]) => [`${LIBRARY}${name}`, [path]]));
  const modules = { module: "esnext", moduleResolution: "bundler", allowImportingTsExtensions: true, paths };
  return { compilerOptions: { target: "esnext", strict: true, noImplicitOverride: true, noEmit: true, ...modules } };
}
