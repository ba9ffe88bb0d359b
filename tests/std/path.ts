import * as std from "@std/path";

export const dirname: (path: string | URL) => string = std.dirname;
export const fromFileUrl: (url: string | URL) => string = std.fromFileUrl;
export const relative: (start: string, end: string) => string = std.relative;
export const resolve: (...parts: string[]) => string = std.resolve;
export const toFileUrl: (path: string) => URL = std.toFileUrl;
