import * as std from "@std/path/windows";

export const dirname: (path: string | URL) => string = std.dirname;
export const fromFileUrl: (url: string | URL) => string = std.fromFileUrl;
export const isAbsolute: (path: string) => boolean = std.isAbsolute;
export const join: (first?: string | URL, ...rest: string[]) => string = std.join;
