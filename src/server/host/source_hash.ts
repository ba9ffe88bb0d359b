import { dirname, resolve } from "node:path";
import { fnv1a } from "../../common/hash.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";

const RELATIVE_IMPORT = /\b(?:from|import|require)\s*\(?\s*["'](\.\.?\/[^"']+)["']/g;
const PRIVATE_IMPORT = /\b(?:from|import|require)\s*\(?\s*["'](#[^"']+)["']/g;
/** CommonJS lets a path omit these. */
const ENDINGS = ["", ".js", ".json", "/index.js"];

/** Returns the absolute paths that `source`, a part of `file`, imports by relative paths. */
export function relativeImports(source: string, file: string): string[] {
  return [...source.matchAll(RELATIVE_IMPORT)].map(([, specifier]) => resolve(file, "..", specifier!));
}

/** Hashes a file and all that it imports by relative paths or as `#name`, as far as they can be read. */
export function sourceHash(path: string): number {
  const files = new Set(ENDINGS.map((ending) => path + ending));
  let hash = 0;
  for (const file of files) {
    const source = readText(file);
    if (source === null) continue;
    hash = fnv1a(`${hash} ${source}`);
    for (const imported of relativeImports(source, file)) for (const ending of ENDINGS) files.add(imported + ending);
    for (const [, name] of source.matchAll(PRIVATE_IMPORT)) {
      for (const target of ignoreErrors(() => privateFiles(name!, resolve(file, ".."))) ?? []) files.add(target);
    }
  }
  return hash;
}

/** Returns the files to which the nearest package.json may map `#name`, under any condition. */
function privateFiles(name: string, folder: string): string[] {
  const text = readText(resolve(folder, "package.json"));
  if (text === null) return dirname(folder) === folder ? [] : privateFiles(name, dirname(folder));
  return Object.entries(JSON.parse(text).imports ?? {}).flatMap(([key, targets]) => {
    const [start = "", end] = key.split("*");
    if (end === undefined ? name !== key : !name.startsWith(start) || !name.endsWith(end)) return [];
    const wildcard = name.slice(start.length, name.length - (end?.length ?? 0));
    const paths = JSON.stringify(targets).match(/(?<=")\.\/[^"]+/g) ?? [];
    return paths.map((path) => resolve(folder, path.split("*").join(wildcard)));
  });
}

function readText(file: string): string | null {
  const bytes = ignoreErrors(() => serverPlatform.mayRead(file) && serverPlatform.files.readFileSync(file));
  return bytes ? new TextDecoder().decode(bytes) : null;
}
