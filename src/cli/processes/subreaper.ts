// On Linux, a subreaper becomes the parent of its orphaned descendants, so that none of them can hide. See prctl(2).

const PR_SET_CHILD_SUBREAPER = 36;
const [P_ALL, WNOHANG, WEXITED, WNOWAIT] = [0, 1, 4, 0x1000000];
/** The size of `siginfo_t` and the position of its `si_pid` on 64-bit systems, in 32-bit words. */
const [SIGINFO_WORDS, SI_PID] = [32, 4];

const FUNCTIONS = {
  prctl: { parameters: ["i32", "u64", "u64", "u64", "u64"], result: "i32" },
  waitid: { parameters: ["i32", "u32", "buffer", "i32"], result: "i32" },
  waitpid: { parameters: ["i32", "pointer", "i32"], result: "i32" },
} as const;

/**
 * Makes this process a subreaper where that is possible. Returns a function that reaps the orphans that have exited.
 * It leaves the given children alone, because Deno awaits their exit codes, and returns whether any child is left.
 */
export function adoptOrphans(): (awaited: ReadonlySet<number>) => boolean {
  const libc = openLibc();
  if (libc?.symbols.prctl(PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n) !== 0) return () => false;
  const info = new Int32Array(SIGINFO_WORDS);
  return (awaited) => {
    while (libc.symbols.waitid(P_ALL, 0, info.fill(0), WEXITED | WNOHANG | WNOWAIT) === 0) {
      const pid = info[SI_PID]!;
      if (pid === 0 || awaited.has(pid) || libc.symbols.waitpid(pid, null, WNOHANG) !== pid) return true;
    }
    return false;
  };
}

function openLibc(): Deno.DynamicLibrary<typeof FUNCTIONS> | null {
  try {
    return Deno.build.os === "linux" ? Deno.dlopen("libc.so.6", FUNCTIONS) : null;
  } catch {
    // The permission is missing, or the C library has another name.
    return null;
  }
}
