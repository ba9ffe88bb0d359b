import * as std from "@std/path/posix/join";

export const join: (first?: string | URL, ...rest: string[]) => string = std.join;
