// Installs the package of each version in a project for Node.js, together with the benchmark's programs.
import { execFileSync } from "node:child_process";
import { cpSync, existsSync } from "node:fs";
import { fromFileUrl, resolve, toFileUrl } from "@std/path";
import { createNodeJsProject, packagerOf } from "../../torture/node_js_project.ts";
import { programOf } from "../versions.ts";

/** Passes the directory on to the private network, in which Deno could not fetch its bundler. */
const INSTALLED = "PAXOS_BENCH_PROJECTS";

const PROGRAMS = { "process.js": "process.ts", "shop.js": "machine.ts", "mail.js": "../actions/machine.ts" };

export interface Project {
  readonly heading: string;
  readonly directory: string;
}

/** Returns the projects of the other versions, and then that of the last commit. They last until the program ends. */
export async function projectsOf(against: readonly string[]): Promise<Project[]> {
  const installed = Deno.env.get(INSTALLED);
  const root = installed ?? Deno.makeTempDirSync({ prefix: "paxos-bench-" });
  const projects = [...against, "`paxos`"].map((heading, i) => ({ heading, directory: resolve(root, `${i}`) }));
  if (installed !== undefined) return projects;
  Deno.env.set(INSTALLED, root);
  addEventListener("unload", () => Deno.removeSync(root, { recursive: true }));
  const modules = Object.entries(PROGRAMS).map(([name, source]) => bundle(source, resolve(root, name)));
  for (const [i, { heading, directory }] of projects.entries()) {
    await using stack = new AsyncDisposableStack();
    Deno.mkdirSync(directory);
    if (i === against.length) createNodeJsProject(directory, modules);
    else createNodeJsProject(directory, modules, await packagerOf(await sourceOf(heading, `${directory}.src`, stack)));
  }
  return projects;
}

/** Includes the client of PostgreSQL, but not paxos. Returns the URL of the output. */
function bundle(source: string, output: string): string {
  const path = (relative: string) => fromFileUrl(import.meta.resolve(`./${relative}`));
  const flags = ["--quiet", `--import-map=${path("../../../src/npm_import_map.json")}`, "--external=@paxos/*"];
  execFileSync(Deno.execPath(), ["bundle", ...flags, `--output=${output}`, path(source)]);
  return toFileUrl(output).href;
}

/** A folder that is no repository is copied, because `packagerOf` would make it one. */
async function sourceOf(version: string, copy: string, stack: AsyncDisposableStack): Promise<URL> {
  const source = new URL(".", await programOf(version, stack));
  if (existsSync(new URL(".git", source))) return source;
  cpSync(source, copy, { recursive: true });
  return toFileUrl(`${copy}/`);
}
