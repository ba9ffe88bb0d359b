// The only file that uses @std/path. Its types are written by hand, because the tasks use an untyped copy of the package.

import { platform } from "./platform.ts";

// The package would choose between the two itself, but it would load a module of Node that takes as long as half a command.
const std = platform.os === "windows" ? await import("@std/path/windows") : await import("@std/path/posix");

/** Joins the parts of a path. */
export const join: (...parts: string[]) => string = std.join;
/** Returns the directory of a path; `.` for a file name alone. */
export const dirname: (path: string) => string = std.dirname;
export const isAbsolute: (path: string) => boolean = std.isAbsolute;
export const fromFileUrl: (url: URL | string) => string = std.fromFileUrl;
