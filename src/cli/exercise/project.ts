// Makes the folder of answers a project, in which an editor and `deno check` know the types without a registry.
import type { Excerpt } from "../../lab/excerpts.ts";
import { ConfigurationError, osReason } from "../../platform/errors.ts";
import { dirname, join } from "../../platform/paths.ts";
import { programName, quoted, selfCommand } from "../shared/self.ts";
import { linesOf } from "../user_code/user_sources.ts";
import { exists, LIBRARY, TYPES_DIRECTORY } from "./files.ts";

/** Copies, and no paths into the installation: an executable has none, and the folder may move to another host. */
const ENTRY_POINTS = { "": `./${TYPES_DIRECTORY}/mod.ts`, "/core": `./${TYPES_DIRECTORY}/paxos/core.ts` };

const ROLE_FILE = /\/(acceptor|proposer|learner)\.ts$/;
/** In formatted code, a method ends at the first brace with the same indentation. */
const METHOD = /^( {2}(?!constructor)\w.*\(.*\{)$[^]*?^ {2}\}/gm;

/** Never replaces a user's configuration. Returns what the user must add to it, if anything. */
export async function writeProject(directory: string): Promise<string[]> {
  const { loadExcerpts } = await import("../lab/page.ts");
  const write = (name: string, text: string) => {
    const path = join(directory, name);
    try {
      Deno.mkdirSync(dirname(path), { recursive: true });
      Deno.writeTextFileSync(path, text);
    } catch (error) {
      throw new ConfigurationError(`Cannot write ${path}: ${osReason(error)}. Name another folder with --dir.`);
    }
  };
  for (const [name, text] of typeFiles((await loadExcerpts()).types!)) write(join(TYPES_DIRECTORY, name), text);

  const entries = Object.entries(ENTRY_POINTS);
  const imports = Object.fromEntries(entries.map(([name, path]) => [`@paxos/paxos${name}`, path]));
  const paths = Object.fromEntries(entries.map(([name, path]) => [`${LIBRARY}${name}`, [path]]));
  const own = ["deno.json", "deno.jsonc", "tsconfig.json"].map((name) => join(directory, name)).filter(exists);
  if (own.length > 0) {
    const lacking = own.filter((path) => !linesOf(path).some((line) => line.includes("@paxos/paxos")));
    return lacking.map((path) => {
      const addition = path.endsWith("tsconfig.json") ? { compilerOptions: { paths } } : { imports };
      return `For types in an editor, add this to ${path}: ${JSON.stringify(addition)}`;
    });
  }
  const json = (data: object) => `${JSON.stringify(data, null, 2)}\n`;
  write("deno.json", json(denoConfiguration(imports)));
  write("tsconfig.json", json(typeScriptConfiguration(paths)));
  return [];
}

function typeFiles(sources: readonly Excerpt[]): Map<string, string> {
  const files = new Map(sources.map(({ path, text }) => [
    path.replace(/^src\//, ""),
    // "Go to definition" must not lead to an answer.
    ROLE_FILE.test(path) ? text.replace(METHOD, '$1\n    throw new Error("This copy has only the types");\n  }') : text,
  ]));
  const exported = [...files.keys()].filter((path) => !path.startsWith("paxos/") || path.endsWith("/core.ts"));
  const lines = exported.map((path) => `export type * from "./${path}";\n`);
  return files.set("mod.ts", `// For editors only. Each new starter file rewrites this folder.\n${lines.join("")}`);
}

function denoConfiguration(imports: Record<string, string>): object {
  const { args } = selfCommand([], ["--allow-run"]);
  // This file hides the tasks of a checkout around it.
  const task = ["deno", ...args.filter((arg) => !arg.startsWith("--v8-flags"))].map(quoted).join(" ");
  return {
    imports,
    ...(programName() !== "paxos" && { tasks: { paxos: task } }),
    compilerOptions: { strict: true },
    fmt: { lineWidth: 120, exclude: [TYPES_DIRECTORY, "state"] },
    lint: { exclude: [TYPES_DIRECTORY], rules: { exclude: ["no-unused-vars"] } },
  };
}

/** For editors without Deno's extension. */
function typeScriptConfiguration(paths: Record<string, string[]>): object {
  const modules = { module: "esnext", moduleResolution: "bundler", allowImportingTsExtensions: true, paths };
  return { compilerOptions: { target: "esnext", strict: true, noImplicitOverride: true, noEmit: true, ...modules } };
}
