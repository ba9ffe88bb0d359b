import * as std from "@std/path/posix/from-file-url";

export const fromFileUrl: (url: string | URL) => string = std.fromFileUrl;
