// Reads the recordings. Each folder here holds one, named after its version or, before 0.4, its commit.
import { hasPermissions } from "../permissions.ts";
import { PREVIOUS_RELEASE } from "../support/releases.ts";

export const here: URL = new URL("./", import.meta.url);

/** Returns the releases whose recordings have this file or folder. */
export function releasesWith(file: string): string[] {
  if (!hasPermissions) return [];
  return namesIn("").filter((name) => !/\.(ts|json)$/.test(name) && namesIn(`${name}/`).includes(file));
}

/** Returns whether this is a recording of the newest release. */
export function isNewest(release: string): boolean {
  return release.startsWith(`${PREVIOUS_RELEASE}.`);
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
