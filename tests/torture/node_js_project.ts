// Runs test programs on Node.js, in a project outside the checkout that has only the installed package.
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { findNodeJs, installPackage, NODE_JS, type Packager } from "../support/node_js.ts";

export const EMBEDDED_NODE: string = import.meta.resolve("./embedded_node.ts");

/** Returns the path of Node.js, or exits with code 2. */
export function requireNodeJs(): string {
  const path = findNodeJs();
  if (path !== undefined) return path;
  console.error(`error: this needs ${NODE_JS.name} or later, and the PATH has none. Add its directory to the PATH.`);
  Deno.exit(2);
}

export function versionOf(nodeJs: string): string {
  const { stdout } = new Deno.Command(nodeJs, { args: ["--print", "process.versions.node"] }).outputSync();
  return `Node.js ${new TextDecoder().decode(stdout).trim()}`;
}

/** A version builds its packages from its last commit, so this commits a copy that has only the files. */
export async function packagerOf(version: URL): Promise<Packager> {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  const steps = [["init"], ["add", "."], [...identity, "commit", "--no-gpg-sign", "--message=release"]];
  if (!existsSync(new URL(".git", version))) {
    for (const args of steps) execFileSync("git", args, { cwd: version, stdio: "pipe" });
  }
  return await import(new URL("src/release/packages.ts", version).href);
}

/**
 * Installs the package of the last commit, and copies the modules at these URLs side by side. Node.js only strips
 * types, so they must not have parameter properties.
 */
export function createNodeJsProject(directory: string, modules: readonly string[], packager?: Packager): void {
  installPackage(directory, packager);
  for (const module of modules) {
    const text = Deno.readTextFileSync(new URL(module))
      .replaceAll(/"@paxos\/paxos(\/client)?/g, '"@paxos/client')
      .replaceAll(/from "\.[^"]*\//g, 'from "./');
    Deno.writeTextFileSync(join(directory, basename(module)), text);
  }
}
