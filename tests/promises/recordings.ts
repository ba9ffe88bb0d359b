// Reads the recordings. Each folder here holds one, named after its version or its commit.
import { hasPermissions } from "../permissions.ts";

export const here: URL = new URL("./", import.meta.url);

/** Returns the releases whose recordings have this file or folder. */
export function releasesWith(file: string): string[] {
  if (!hasPermissions) return [];
  return namesIn("").filter((name) => !/\.(ts|json)$/.test(name) && namesIn(`${name}/`).includes(file));
}

/** Returns the paths of all recorded state directories, such as `VERSION/killed`. */
export function stateRecordings(): string[] {
  if (!hasPermissions) return [];
  const foldersIn = (path: string) =>
    namesIn(path).filter((name) => Deno.statSync(new URL(path + name, here)).isDirectory);
  return foldersIn("").flatMap((release) =>
    foldersIn(`${release}/`).filter((name) => name !== "programs").map((name) => `${release}/${name}`)
  );
}

export function read<T>(release: string, file: string): T {
  return JSON.parse(Deno.readTextFileSync(new URL(`${release}/${file}`, here)));
}

export function namesIn(folder: string): string[] {
  return [...Deno.readDirSync(new URL(folder, here))].map(({ name }) => name).sort();
}

export function copy(from: URL, to: string): void {
  Deno.mkdirSync(to, { recursive: true });
  for (const { name, isDirectory } of Deno.readDirSync(from)) {
    if (isDirectory) copy(new URL(`${name}/`, from), `${to}/${name}`);
    else Deno.copyFileSync(new URL(name, from), `${to}/${name}`);
  }
}
