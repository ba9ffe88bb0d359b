import { ignoreErrors } from "../../system/platform/errors.ts";

const RLIMIT_CALL = { parameters: ["i32", "buffer"], result: "i32" } as const;
/** The default ceiling of Linux. The hard limit itself may be infinite. */
const MAX_FILES = 1n << 20n;

/**
 * Raises the soft limit on open files to the hard one, if possible. `deno run` does that, but the compile runtime does
 * not.
 */
export function raiseFileLimit(): void {
  const [name, RLIMIT_NOFILE] = Deno.build.os === "darwin" ? ["/usr/lib/libSystem.B.dylib", 8] : ["libc.so.6", 7];
  const libc = ignoreErrors(() => Deno.dlopen(name, { getrlimit: RLIMIT_CALL, setrlimit: RLIMIT_CALL }).symbols);
  const limits = new BigUint64Array(2);
  if (libc?.getrlimit(RLIMIT_NOFILE, limits) !== 0) return;
  const [soft = 0n, hard = 0n] = limits;
  // macOS may refuse a number below its hard limit.
  for (let wanted = hard < MAX_FILES ? hard : MAX_FILES; wanted > soft; wanted /= 2n) {
    if (libc.setrlimit(RLIMIT_NOFILE, BigUint64Array.of(wanted, hard)) === 0) return;
  }
}
