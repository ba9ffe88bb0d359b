// Resolves a bare specifier, such as "zod", in the project of the file that imports it. Deno offers only the resolver
// of `require` for another project, and that one reads neither deno.json nor the "import" condition of a package.
import { createRequire, findPackageJSON, isBuiltin } from "node:module";
import { pathToFileURL } from "node:url";
import { parseJson } from "../../system/config/json_document.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";

type Imports = Readonly<Record<string, string>>;

/** The part of a deno.json that maps imports. */
interface ImportMap {
  readonly imports?: Imports;
  readonly scopes?: Readonly<Record<string, Imports>>;
  readonly importMap?: string;
}

/** Returns the URL that the module at the URL `parent` means by `specifier`; `null` if its project has none. */
export function resolveInProject(specifier: string, parent: string, conditions: readonly string[]): string | null {
  if (isBuiltin(specifier)) return specifier.replace(/^(node:)?/, "node:");
  return (parent.includes("/node_modules/") ? null : fromDenoJson(specifier, parent, new URL(".", parent))) ??
    ignoreErrors(() => fromPackageJson(specifier, parent, conditions)) ??
    ignoreErrors(() => pathToFileURL(createRequire(parent).resolve(specifier)).href);
}

/** Also searches the folders above, because a member of a workspace inherits the imports of its root. */
function fromDenoJson(specifier: string, parent: string, folder: URL): string | null {
  const above = new URL("..", folder);
  return fromImportMap(specifier, parent, new URL("deno.json", folder)) ??
    fromImportMap(specifier, parent, new URL("deno.jsonc", folder)) ??
    (above.href === folder.href ? null : fromDenoJson(specifier, parent, above));
}

function fromImportMap(specifier: string, parent: string, file: URL): string | null {
  const text = ignoreErrors(() => Deno.readTextFileSync(file));
  if (!text) return null;
  const { imports, scopes = {}, importMap } = parseJson(text, file.pathname).value as ImportMap;
  if (!imports && importMap) return fromImportMap(specifier, parent, new URL(importMap, file));
  const inScope = longestFirst(scopes).filter(([scope]) => parent.startsWith(new URL(scope, file).href));
  for (const [key, target] of [...inScope.map(([, map]) => map), imports ?? {}].flatMap(longestFirst)) {
    const prefix = key.endsWith("/") || !/^(npm|jsr):/.test(target) ? key : `${key}/`;
    if (specifier === key || prefix.endsWith("/") && specifier.startsWith(prefix)) {
      return new URL(target + specifier.slice(key.length), file).href;
    }
  }
  return null;
}

/** Looks up the "exports" of the named package or, for "#name", the "imports" of the parent's own package. */
export function fromPackageJson(specifier: string, parent: string, conditions: readonly string[]): string | null {
  const isPrivate = specifier.startsWith("#");
  // pnpm links each package, and keeps its dependencies beside the link's target.
  const file = pathToFileURL(Deno.realPathSync(findPackageJSON(isPrivate ? parent : specifier, parent)!));
  const { imports = {}, exports = {} } = JSON.parse(Deno.readTextFileSync(file));
  const subpaths = Object.keys(exports)[0]?.startsWith(".") ? exports : { ".": exports };
  const subpath = isPrivate ? specifier : specifier.replace(/^(@[^/]+\/)?[^/]+/, ".");
  for (const [key, targets] of longestFirst(isPrivate ? imports : subpaths)) {
    const match = new RegExp(`^${key.split("*").map(RegExp.escape).join("(.+)")}$`).exec(subpath);
    if (match === null) continue;
    const target = chooseTarget(targets, conditions)?.split("*").join(match[1]);
    if (target === undefined) return null;
    return target.startsWith("./") ? new URL(target, file).href : resolveInProject(target, file.href, conditions);
  }
  return null;
}

function chooseTarget(targets: unknown, conditions: readonly string[]): string | undefined {
  if (typeof targets === "string") return targets;
  return Object.entries(targets ?? {})
    .filter(([condition]) => Array.isArray(targets) || condition === "default" || conditions.includes(condition))
    .map(([, nested]) => chooseTarget(nested, conditions))
    .find((target) => target !== undefined);
}

/** Orders entries by the length of their keys, first without what follows a wildcard. */
function longestFirst<T>(map: Readonly<Record<string, T>>): [string, T][] {
  const prefixLength = (key: string) => key.split("*")[0]!.length;
  return Object.entries(map).sort(([a], [b]) => prefixLength(b) - prefixLength(a) || b.length - a.length);
}
