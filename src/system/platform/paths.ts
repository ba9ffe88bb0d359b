// The only file that uses @std/path.
//
// Every command loads this file. The package root would add a Node module, and `@std/path/posix` three times as many
// files.
import { dirname as posixDirname } from "@std/path/posix/dirname";
import { fromFileUrl as posixFromFileUrl } from "@std/path/posix/from-file-url";
import { isAbsolute as posixIsAbsolute } from "@std/path/posix/is-absolute";
import { join as posixJoin } from "@std/path/posix/join";
import { platform } from "./platform.ts";

const hostPaths = platform.os === "windows"
  ? await import("@std/path/windows")
  : { dirname: posixDirname, fromFileUrl: posixFromFileUrl, isAbsolute: posixIsAbsolute, join: posixJoin };

export const join: (...parts: string[]) => string = hostPaths.join;
/** Returns the directory of a path; `.` for a file name alone. */
export const dirname: (path: string) => string = hostPaths.dirname;
export const isAbsolute: (path: string) => boolean = hostPaths.isAbsolute;
export const fromFileUrl: (url: URL | string) => string = hostPaths.fromFileUrl;
