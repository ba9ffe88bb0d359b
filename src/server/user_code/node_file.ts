// Handles `--node FILE.ts` and `--master`.
import { machine } from "../../machine/machine.ts";
import { FollowingNode, MasterNode } from "../../mod.ts";
import { checkedProgramOf, type Replicable } from "../../machine/program.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import type { Composition } from "../host/server.ts";

/** Loads the node class or state machine that the file exports. Without a file, returns the default node. */
export async function loadComposition(path: string | undefined, master: boolean): Promise<Composition> {
  const nodeClass = master ? MasterNode : FollowingNode;
  if (path === undefined) return { nodeClass };
  // Imported lazily, so that a node without such a file spends no memory on it.
  const { importUserFile, userFileError } = await import("./user_file.ts");
  const { default: exported } = await importUserFile(path);
  if (hasMethods(exported, ["step", "takeEffects", "save", "restore"])) {
    // `instanceof` would also refuse a bundle that has its own copy of this release.
    if (Object(exported).protocolVersion !== nodeClass.protocolVersion) {
      throw new ConfigurationError(
        `The node class of ${path} does not extend ReplicatedValue of this release, so it cannot run here: ` +
          "compose it from the classes of @paxos/paxos, and if the file is a bundle, make it again.",
      );
    }
    return { nodeClass: exported as Composition["nodeClass"] };
  }
  if (isDefinition(exported) || isMachineClass(exported)) {
    try {
      const Machine = (isDefinition(exported) ? machine(exported) : exported) as new () => Replicable;
      checkedProgramOf(new Machine());
      return { nodeClass, createMachine: () => new Machine() };
    } catch (error) {
      throw userFileError(new Error("cannot create the state machine", { cause: error }), path);
    }
  }
  if (exported === undefined) {
    throw new ConfigurationError(
      `${path}: no default export. Put "export default" before your class or state machine.`,
    );
  }
  throw new ConfigurationError(
    `The default export of ${path} is neither a state machine ` +
      "nor a node class (as in: export default class MyNode extends Resolution(...) {}). " +
      "A minimal state machine: export default machine({ name, collections, commands }).",
  );
}

/**
 * Returns a plain error with the file and line if the code at `path` was involved in this one, and otherwise the error
 * itself.
 */
export async function blameNodeFile(error: unknown, path: string | undefined, exitCode?: number): Promise<unknown> {
  return path === undefined ? error : (await import("./user_file.ts")).blameUserFile(error, path, exitCode);
}

function hasMethods(value: unknown, names: readonly string[]): boolean {
  const prototype = typeof value === "function" ? value.prototype : null;
  return typeof prototype === "object" && prototype !== null && names.every((name) => name in prototype);
}

/** A class with `apply` counts whatever has made it, so that `checkedProgramOf` says how to port it. */
function isMachineClass(value: unknown): boolean {
  return hasMethods(value, ["apply"]);
}

/** Recognizes the options of `machine`. A file that exports them needs no imports, so it works without the library. */
function isDefinition(value: unknown): value is Parameters<typeof machine>[0] {
  return typeof value === "object" && value !== null && "name" in value && "commands" in value;
}
