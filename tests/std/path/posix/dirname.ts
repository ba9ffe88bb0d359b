import * as std from "@std/path/posix/dirname";

export const dirname: (path: string | URL) => string = std.dirname;
