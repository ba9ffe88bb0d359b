// Finds a Node.js that can run a node, and sets up projects that use the npm package.
import { delimiter } from "node:path";
import * as packages from "../../src/release/packages.ts";
import type { Requirement } from "../permissions.ts";

/** Returns the first `node` on the PATH of version 26 or later. CI may append one from conda-forge. */
export function findNodeJs(): string | undefined {
  return (Deno.env.get("PATH") ?? "").split(delimiter).map((directory) => `${directory}/node`).find((path) => {
    try {
      return new Deno.Command(path, { args: ["-e", "process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)"] })
        .outputSync().success;
    } catch {
      return false;
    }
  });
}

export const NODE_JS: Requirement = { name: "Node.js 26", isMet: () => findNodeJs() !== undefined };

/** The module with which a release builds its packages. */
export type Packager = typeof packages;

/** Makes a directory a project with @paxos/client, which is built from the last commit. */
export function installPackage(directory: string, { buildPackages, PACKAGES }: Packager = packages): void {
  buildPackages(directory);
  Deno.writeTextFileSync(`${directory}/package.json`, '{ "type": "module" }');
  const args = ["install", "--offline", "--no-audit", `./${PACKAGES.client}`];
  const { success, stderr } = new Deno.Command("npm", { args, cwd: directory }).outputSync();
  if (!success) throw new Error(`npm ${args.join(" ")} failed: ${new TextDecoder().decode(stderr)}`);
}
