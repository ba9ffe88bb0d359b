// The programs that the nodes of upgrade.ts run, before and after their upgrade.
import { join } from "node:path";
import { fromFileUrl } from "@std/path";
import type { Program } from "../support/paxos_process.ts";
import { createNodeJsProject, EMBEDDED_NODE, packagerOf, requireNodeJs } from "./node_js_project.ts";

interface Installation {
  /** `undefined` is the `paxos` of this checkout. */
  readonly program: Program | undefined;
  /** Holds the files of the state machines. */
  readonly directory: string;
}

type Installations = Readonly<Record<"old" | "new", Installation>>;

const MACHINES = ["./journal.ts", "./timed_journal.ts", "./indexed_journal.ts", "./action_journal.ts"].map((path) =>
  import.meta.resolve(path)
);

/** A state machine must get its library from the old release too, which takes that release's import map. */
export function onDeno(old: URL, hasMachine: boolean): Installations {
  const directory = import.meta.dirname!;
  return {
    old: { program: hasMachine ? withOwnLibrary(old) : new URL("main.ts", old).href, directory },
    new: { program: undefined, directory },
  };
}

/** Installs the old release's own package in a project under `old`, and that of the last commit in `directory`. */
export async function installOnNodeJs(old: URL, directory: string): Promise<Installations> {
  const command = requireNodeJs();
  const packager = await packagerOf(old);
  const oldDirectory = fromFileUrl(new URL("project", old));
  const modules = [EMBEDDED_NODE, ...MACHINES];
  Deno.mkdirSync(oldDirectory);
  createNodeJsProject(oldDirectory, modules, packager);
  createNodeJsProject(directory, modules);
  const installedIn = (directory: string): Installation => ({
    program: { command, args: [join(directory, "embedded_node.ts")] },
    directory,
  });
  return { old: installedIn(oldDirectory), new: installedIn(directory) };
}

/** Returns Deno's arguments that run a release with its own import map. */
export function withOwnLibrary(release: URL): string[] {
  const main = new URL("main.ts", release).href;
  const map = new URL("src/npm_import_map.json", release).href;
  return ["run", "-A", "--quiet", "--no-check", "--unstable-net", `--import-map=${map}`, main];
}
