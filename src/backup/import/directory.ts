// Reads a directory: the path of each file is a key, and its bytes are the value.
import { join } from "node:path";
import { explained, readBytes } from "../../system/config/text_file.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { MAX_UPDATE_BYTES } from "../../store/limits.ts";
import type { OnProgress } from "../item.ts";
import type { Collector } from "./collector.ts";

/**
 * Names of files that version control, editors and file managers leave behind, or that Kubernetes puts beside a
 * ConfigMap's files.
 */
const IGNORED_NAME = /^\.|~$|^#.*#$|^~\$|^(Thumbs\.db|desktop\.ini|__MACOSX)$|:Zone\.Identifier$/i;

/** Follows symbolic links. */
export function readDirectory(root: string, keys: Collector, onProgress?: OnProgress): void {
  let count = 0;
  const attempt = <T>(path: string, run: (path: string) => T): T =>
    explained(path, "Correct that, or move it out of the directory", () => run(path));
  const visit = (directory: string, prefix: string, parents: readonly string[]): void => {
    const real = attempt(directory, Deno.realPathSync);
    if (parents.includes(real)) keys.refuse(0, `${directory} is a link to a directory that contains it: remove it`);
    for (const name of attempt(directory, (path) => Array.from(Deno.readDirSync(path), ({ name }) => name)).sort()) {
      const path = join(directory, name);
      const key = prefix + name;
      if (IGNORED_NAME.test(name)) {
        keys.warn(0, `${key} is left out, because it is hidden or temporary`);
        continue;
      }
      // The runtime replaces invalid bytes in a name with U+FFFD.
      if (name.includes("\ufffd")) keys.refuse(0, `the name of ${key} is not UTF-8: rename it`);
      const { isFile, isDirectory, size } = attempt(path, Deno.statSync);
      if (isDirectory) visit(path, `${key}/`, [...parents, real]);
      else if (!isFile) keys.refuse(0, `${key} is a pipe, socket or device: move it out of the directory`);
      else keys.add(0, key, attempt(path, () => readBytes(path, Math.min(size + 4096, MAX_UPDATE_BYTES))));
      onProgress?.("reading files", ++count, null);
    }
  };
  visit(root, "", []);
}

/** Returns `false` on any error. The caller then reads the path as a file, which reports the error. */
export function isDirectory(path: string): boolean {
  return ignoreErrors(() => Deno.statSync(path).isDirectory) ?? false;
}
