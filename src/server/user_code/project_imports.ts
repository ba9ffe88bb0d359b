// Lets a user's file import the packages of its project. Deno selects its project at startup, before the file is known,
// and starting another Deno would need the permission to run programs.
import { createRequire, type LoadHookSync, registerHooks, type ResolveHookSync } from "node:module";
import { fileURLToPath } from "node:url";
import { compileFunction } from "node:vm";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { fromPackageJson, resolveInProject } from "./project_resolver.ts";

/** Imports a module, and looks in its project for each bare specifier that Deno does not know. */
export async function importInProject(url: string): Promise<Record<string, unknown>> {
  const fetched = new Set<string>();
  while (true) {
    let unfetched: string | undefined;
    const resolve: ResolveHookSync = (specifier, context, next) => {
      const target = targetOf(specifier, context, next);
      if (!/^(npm|jsr|https?):/.test(target) || fetched.has(target)) return next(target, context);
      unfetched = target;
      throw new Error(`${target} has not been fetched`);
    };
    const hooks = registerHooks({ resolve, load });
    try {
      return await import(url);
    } catch (error) {
      if (unfetched === undefined) throw error;
    } finally {
      hooks.deregister();
    }
    // Deno does not download what a hook returns, and a hook cannot wait. So fetch the package here, and try again.
    await import(unfetched);
    fetched.add(unfetched);
  }
}

/**
 * Returns the exports of a CommonJS file, as an ES module would have them; `null` for any other file. Deno recognizes
 * CommonJS only if the file's name or package.json says so.
 */
export function requireIfCommonJs(url: string): Record<string, unknown> | null {
  const path = fileURLToPath(url);
  if (!isCommonJs(Deno.readTextFileSync(path))) return null;
  const resolve: ResolveHookSync = (specifier, context, next) => next(targetOf(specifier, context, next), context);
  const hooks = registerHooks({ resolve, load });
  try {
    const exported = createRequire(url)(path);
    // Compilers mark a former ES module, and turn its default export into a property.
    return { ...exported, default: (exported?.__esModule && exported.default) || exported };
  } finally {
    hooks.deregister();
  }
}

/** As in Node.js, a file is CommonJS unless it has the syntax of a module. */
function isCommonJs(source: string): boolean {
  return ignoreErrors(() => compileFunction(source)) !== null;
}

function targetOf(...[specifier, context, next]: Parameters<ResolveHookSync>): string {
  const { parentURL, conditions } = context;
  const isBare = !/^(\.{0,2}\/|\w+:)/.test(specifier);
  if (!isBare || !parentURL?.startsWith("file:")) return specifier;
  if (conditions.includes("require")) {
    // Deno's `require` finds packages, but not those to which a "#name" leads.
    const target = specifier.startsWith("#") ? fromPackageJson(specifier, parentURL, conditions) : null;
    return target?.startsWith("file:") ? fileURLToPath(target) : specifier;
  }
  // Deno goes first, so that the file gets this program's copy of the library. It takes an unknown name for a path.
  const known = ignoreErrors(() => next(specifier, context));
  if (known !== null && known.url !== new URL(specifier, parentURL).href) return specifier;
  const target = resolveInProject(specifier, parentURL, conditions);
  if (target === null) throw new Error(`Import "${specifier}" not a dependency`);
  return target;
}

/** Wraps CommonJS, because Deno takes a .js file outside its own packages for an ES module. */
const load: LoadHookSync = (url, context, next) => {
  const loaded = next(url, context);
  // With a hook, `require` would run JSON as a script.
  if (url.endsWith(".json")) return { ...loaded, format: "json" };
  if (context.conditions.includes("require") || !/^file:.*\.c?js$/.test(url)) return loaded;
  if (!loaded.source || !isCommonJs(String(loaded.source))) return loaded;
  const path = fileURLToPath(url);
  const names = Object.keys(createRequire(url)(path) ?? {}).filter((name) => name !== "default");
  const lines = [
    'import { createRequire } from "node:module";',
    `const all = createRequire(import.meta.url)(${JSON.stringify(path)});`,
    "export default all;",
    ...names.map((name) => JSON.stringify(name))
      .map((name, index) => `const value${index} = all[${name}]; export { value${index} as ${name} };`),
  ];
  return { format: "module", source: lines.join("\n") };
};
