import * as std from "@std/path/posix/is-absolute";

export const isAbsolute: (path: string) => boolean = std.isAbsolute;
