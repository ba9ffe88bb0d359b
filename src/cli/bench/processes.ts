// Reads the resource usage of processes on Linux.

export interface ResourceUsage {
  /** User plus system CPU time. */
  readonly cpuMs: number;
  readonly memoryBytes: number;
}

/** Linux counts a process's time in hundredths of a second. */
const TICK_MS = 10;

/** Returns each process's usage, or `null` if unavailable. Uses `cat` because Deno needs --allow-all for /proc. */
export async function resourceUsage(pids: readonly number[]): Promise<ResourceUsage[] | null> {
  if (Deno.build.os !== "linux") return null;
  const args = pids.flatMap((pid) => [`/proc/${pid}/stat`, `/proc/${pid}/status`]);
  const cat = new Deno.Command("cat", { args, stderr: "null" });
  const { success, stdout } = await cat.output().catch(() => ({ success: false, stdout: new Uint8Array() }));
  return success ? parseUsage(new TextDecoder().decode(stdout)) : null;
}

/** Parses each process's `stat` and `status`. The parenthesized name in `stat` may contain any character. */
function parseUsage(text: string): ResourceUsage[] {
  const times = [...text.matchAll(/^\d+ \(.*\) [A-Z](?: -?\d+){10} (\d+) (\d+) /gm)];
  const sizes = [...text.matchAll(/^VmRSS:\s+(\d+) kB$/gm)];
  return times.map(([, user, system], i) => ({
    cpuMs: (Number(user) + Number(system)) * TICK_MS,
    memoryBytes: Number(sizes[i]?.[1]) * 1024,
  }));
}
