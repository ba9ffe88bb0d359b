// Points the imports of a release's tests at today's source, where internal names may have moved.
import { basename } from "@std/path/posix";

export interface Source {
  /** The text of each module, by its path from the repository root. */
  readonly modules: ReadonlyMap<string, string>;
  /** Today's path of each entry point, by its path in the release. */
  readonly entryPoints: ReadonlyMap<string, string>;
  /** Maps `PATH#NAME` in the release to `PATH#NAME` today. */
  readonly renamed: Readonly<Record<string, string>>;
}

const REFERENCE = /(?:^import \{([^}]*)\} from )?"((?:\.\.\/)+)(src\/[\w/]+\.ts)"/gm;

/**
 * Rewrites one test module. An internal name that cannot be found loses its import, so that only the tests that use it
 * fail, with a ReferenceError. Public names are not searched for: their entry point must still export them.
 */
export function relink(text: string, source: Source, onMissing: (name: string) => void): string {
  return text.replace(REFERENCE, (reference, list: string | undefined, up: string, path: string) => {
    const entryPoint = source.entryPoints.get(path);
    if (entryPoint !== undefined || list === undefined) {
      return reference.replace(path, entryPoint ?? sameFile(path, [...source.modules.keys()]) ?? path);
    }
    const items = list.split(",").map((item) => item.trim()).filter((item) => item !== "" && !item.startsWith("type "));
    const imports = items.flatMap((item) => {
      const [name, alias = name] = item.split(" as ");
      const found = source.renamed[`${path}#${name}`]?.split("#") ?? [exporterOf(name!, path, source), name];
      if (found[0] !== undefined) return [`import { ${found[1]} as ${alias} } from "${up}${found[0]}"`];
      onMissing(`${path}#${name}`);
      return [];
    });
    // Stack traces keep the line numbers of the release.
    return imports.join("; ") + reference.replace(/[^\n]/g, "");
  });
}

function exporterOf(name: string, oldPath: string, { modules }: Source): string | undefined {
  const matching = (pattern: string) => {
    const exported = new RegExp(`^export ${pattern}`, "m");
    return [...modules].filter(([, text]) => text.includes(name) && exported.test(text)).map(([path]) => path);
  };
  const declaring = matching(`(?:async |abstract )?(?:function\\*?|class|const|let|enum) ${name}\\b`);
  const listing = matching(`\\{[^}]*\\b${name}\\s*[,}]`);
  return sameFile(oldPath, [...declaring, ...listing]) ?? only(declaring);
}

/** Among files of the same name, prefers the one whose path has the most of the old folders. */
function sameFile(oldPath: string, paths: readonly string[]): string | undefined {
  if (paths.includes(oldPath)) return oldPath;
  const namesakes = [...new Set(paths)].filter((path) => basename(path) === basename(oldPath));
  const shared = (path: string) => oldPath.split("/").filter((part) => path.split("/").includes(part)).length;
  const most = Math.max(...namesakes.map(shared));
  return only(namesakes.filter((path) => shared(path) === most));
}

function only(paths: readonly string[]): string | undefined {
  return paths.length === 1 ? paths[0] : undefined;
}
