// The only file that uses @std/path. Its types are written by hand, because the tasks use an untyped copy of the package.

import { platform } from "./platform.ts";

// The package root also selects by OS, but it loads a Node module that adds half to a command's run time.
const std = platform.os === "windows" ? await import("@std/path/windows") : await import("@std/path/posix");

export const join: (...parts: string[]) => string = std.join;
/** Returns the directory of a path; `.` for a file name alone. */
export const dirname: (path: string) => string = std.dirname;
export const isAbsolute: (path: string) => boolean = std.isAbsolute;
export const fromFileUrl: (url: URL | string) => string = std.fromFileUrl;
