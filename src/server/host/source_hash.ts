import { resolve } from "node:path";
import { fnv1a } from "../../node/state/hash.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";

const RELATIVE_IMPORT = /\b(?:from|import|require)\s*\(?\s*["'](\.\.?\/[^"']+)["']/g;
/** CommonJS lets a path omit these. */
const ENDINGS = ["", ".js", "/index.js"];

/** Returns the absolute paths that `source`, a part of `file`, imports by relative paths. */
export function relativeImports(source: string, file: string): string[] {
  return [...source.matchAll(RELATIVE_IMPORT)].map(([, specifier]) => resolve(file, "..", specifier!));
}

/** Hashes a file and all that it imports by relative paths, as far as they can be read. */
export function sourceHash(path: string): number {
  const files = new Set(ENDINGS.map((ending) => path + ending));
  let hash = 0;
  for (const file of files) {
    const bytes = ignoreErrors(() => serverPlatform.mayRead(file) && serverPlatform.files.readFileSync(file));
    if (!bytes) continue;
    const source = new TextDecoder().decode(bytes);
    hash = fnv1a(`${hash} ${source}`);
    for (const imported of relativeImports(source, file)) for (const ending of ENDINGS) files.add(imported + ending);
  }
  return hash;
}
