// On Linux, a subreaper becomes the parent of its orphaned descendants, so that none of them can hide. See prctl(2).
import { ignoreErrors } from "../platform/errors.ts";
import type { KnownProcesses } from "./lineage.ts";
import { parseStat } from "./process_list.ts";

const PR_SET_CHILD_SUBREAPER = 36;
const P_ALL = 0;
const WNOHANG = 1;
const WEXITED = 4;
const WNOWAIT = 0x1000000;
const O_RDONLY = 0;
/** The size of `siginfo_t`, in 32-bit words. */
const SIGINFO_WORDS = 32;
/** The position of `si_pid` in `siginfo_t` on 64-bit systems, in 32-bit words. */
const SI_PID = 4;

const FUNCTIONS = {
  prctl: { parameters: ["i32", "u64", "u64", "u64", "u64"], result: "i32" },
  waitid: { parameters: ["i32", "u32", "buffer", "i32"], result: "i32" },
  waitpid: { parameters: ["i32", "pointer", "i32"], result: "i32" },
  getsid: { parameters: ["i32"], result: "i32" },
  open: { parameters: ["buffer", "i32"], result: "i32" },
  read: { parameters: ["i32", "buffer", "usize"], result: "isize" },
  close: { parameters: ["i32"], result: "i32" },
} as const;

type Libc = Deno.DynamicLibrary<typeof FUNCTIONS>["symbols"];

export class Subreaper {
  readonly #info: Int32Array<ArrayBuffer> = new Int32Array(SIGINFO_WORDS);
  readonly #buffer: Uint8Array<ArrayBuffer> = new Uint8Array(4096);
  /** The children that `newDaemons` has returned, for as long as they exist. */
  #daemons: Set<number> = new Set();

  private constructor(private readonly libc: Libc) {}

  /** Makes this process a subreaper, or returns `null` where that is impossible. */
  static start(): Subreaper | null {
    const libc = openLibc();
    return libc?.prctl(PR_SET_CHILD_SUBREAPER, 1n, 0n, 0n, 0n) === 0 ? new Subreaper(libc) : null;
  }

  /**
   * Reaps the orphans that have exited, and returns whether any child is left. It leaves the given children alone,
   * because Deno awaits their exit codes.
   */
  reap(awaited: ReadonlySet<number>): boolean {
    while (this.libc.waitid(P_ALL, 0, this.#info.fill(0), WEXITED | WNOHANG | WNOWAIT) === 0) {
      const pid = this.#info[SI_PID]!;
      if (pid === 0 || awaited.has(pid) || this.libc.waitpid(pid, null, WNOHANG) !== pid) return true;
    }
    return false;
  }

  /** Returns the children in other sessions, each only once. Unlike a scan, this costs no more on a busy host. */
  newDaemons(): KnownProcesses {
    const session = this.libc.getsid(0);
    // Orphans go to the main thread. The /proc of another PID namespace has no such file.
    const children = this.#read(`/proc/self/task/${Deno.pid}/children`).match(/\d+/g)?.map(Number) ?? [];
    const daemons = children.filter((pid) => !this.#daemons.has(pid) && this.libc.getsid(pid) !== session)
      .flatMap((pid) => parseStat(this.#read(`/proc/${pid}/stat`)));
    this.#daemons = new Set([...children.filter((pid) => this.#daemons.has(pid)), ...daemons.map(({ pid }) => pid)]);
    return daemons.map(({ pid, started }) => [pid, started]);
  }

  /** Returns an empty string if the file cannot be read. Deno's own functions open /proc only with --allow-all. */
  #read(path: string): string {
    const file = this.libc.open(new TextEncoder().encode(`${path}\0`), O_RDONLY);
    if (file < 0) return "";
    for (let text = "";;) {
      const length = Number(this.libc.read(file, this.#buffer, BigInt(this.#buffer.length)));
      if (length <= 0) {
        this.libc.close(file);
        return text;
      }
      text += new TextDecoder().decode(this.#buffer.subarray(0, length));
    }
  }
}

function openLibc(): Libc | null {
  // The permission may be missing, or the C library may have another name.
  return Deno.build.os === "linux" ? ignoreErrors(() => Deno.dlopen("libc.so.6", FUNCTIONS).symbols) : null;
}
