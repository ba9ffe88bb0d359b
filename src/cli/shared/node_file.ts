// Handles `--node FILE.ts` and `--master`.
import { defineMachine } from "../../machine/machine.ts";
import { FollowingNode, MasterNode } from "../../mod.ts";
import type { StateMachine } from "../../state/state_machine.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import type { Composition } from "../../server/server.ts";

/** Loads the node class or state machine that the file exports. Without a file, returns the default node. */
export async function loadComposition(path: string | undefined, master: boolean): Promise<Composition> {
  const nodeClass = master ? MasterNode : FollowingNode;
  if (path === undefined) return { nodeClass };
  let module: { readonly default?: unknown };
  try {
    const { pathToFileURL } = await import("node:url");
    module = await import(pathToFileURL(path).href);
  } catch (error) {
    throw new ConfigurationError(
      `Cannot load ${path}: ${error instanceof Error ? error.message : error}. ` +
        "Name a TypeScript file whose default export is a state machine or a node class.",
      { cause: error },
    );
  }
  const exported = module.default;
  if (hasMethods(exported, ["step", "takeEffects", "save", "restore"])) {
    return { nodeClass: exported as Composition["nodeClass"] };
  }
  try {
    const Machine = (isDefinition(exported) ? defineMachine(exported) : exported) as new () => StateMachine;
    const missing = ["apply", "read", "save", "restore"].filter((name) => !(name in new Machine()));
    if (missing.length === 0) return { nodeClass, createMachine: () => new Machine() };
  } catch (error) {
    if (isDefinition(exported) || hasMethods(exported, ["apply"])) {
      const reason = error instanceof Error ? error.message : error;
      throw new ConfigurationError(`Cannot create the state machine of ${path}: ${reason}.`, { cause: error });
    }
  }
  throw new ConfigurationError(
    `The default export of ${path} is neither a state machine (a class with apply, read, save and restore) ` +
      "nor a node class (as in: export default class MyNode extends Resolution(...) {}). " +
      "A minimal state machine: export default { name, initial, commands }.",
  );
}

function hasMethods(value: unknown, names: readonly string[]): boolean {
  const prototype = typeof value === "function" ? value.prototype : null;
  return typeof prototype === "object" && prototype !== null && names.every((name) => name in prototype);
}

/** A plain definition needs no imports, so it works where the library is not installed. */
function isDefinition(value: unknown): value is Parameters<typeof defineMachine>[0] {
  return typeof value === "object" && value !== null && "name" in value && "initial" in value && "commands" in value;
}
