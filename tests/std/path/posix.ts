import * as std from "@std/path/posix";

export const basename: (path: string | URL, ending?: string) => string = std.basename;
