// Handles `--node FILE.ts` and `--master`.
import { defineMachine, machine } from "../../machine/machine.ts";
import { FollowingNode, MasterNode } from "../../mod.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";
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
    return { nodeClass: exported as Composition["nodeClass"] };
  }
  try {
    const Machine = (isDefinition(exported) ? machineFrom(exported) : exported) as new () => StateMachine;
    const missing = ["apply", "read", "save", "restore"].filter((name) => !(name in new Machine()));
    if (missing.length === 0) return { nodeClass, createMachine: () => new Machine() };
  } catch (error) {
    if (isDefinition(exported) || hasMethods(exported, ["apply"])) {
      throw userFileError(new Error("cannot create the state machine", { cause: error }), path);
    }
  }
  if (exported === undefined) {
    throw new ConfigurationError(
      `${path}: no default export. Put "export default" before your class or state machine.`,
    );
  }
  throw new ConfigurationError(
    `The default export of ${path} is neither a state machine (a class with apply, read, save and restore) ` +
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

/** `defineMachine` would ignore the `versions` of `machine`, and leave old items to new code. */
function machineFrom(definition: Parameters<typeof defineMachine>[0]): unknown {
  const hasVersions = Object.values(Object(Object(definition).versions)).some((entry) =>
    "calls" in Object(entry) || [Object(entry).data].flat().some(isStep)
  );
  return hasVersions ? machine(definition as never) : defineMachine(definition);
}

function isStep(value: unknown): boolean {
  return typeof value === "function" || typeof Object(value).run === "function";
}

/**
 * Recognizes a plain object for `defineMachine`. A file that exports one needs no imports, so it works without the
 * library.
 */
function isDefinition(value: unknown): value is Parameters<typeof defineMachine>[0] {
  return typeof value === "object" && value !== null && "name" in value && "commands" in value &&
    ("initial" in value || "collections" in value);
}
