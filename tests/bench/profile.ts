// Profiles nodes that run profiled_node.ts. The samples are of the main thread's busy time, which includes waiting for
// a sync.
import type { Profiler } from "node:inspector";
import { tmpdir } from "node:os";
import { until } from "../support/until.ts";

const SHOWN_FUNCTIONS = 10;

export function profilePath(pid: number): string {
  return `${tmpdir()}/paxos-${pid}.cpuprofile`;
}

/** Starts or stops the profiler of a node, and returns what it has sampled. */
async function toggle(pid: number): Promise<Profiler.ProfileNode[]> {
  const path = profilePath(pid);
  Deno.kill(pid, "SIGUSR2");
  const text = await until(`process ${pid} writes ${path}`, () => Deno.readTextFile(path), { retryErrors: true });
  await Deno.remove(path);
  return JSON.parse(text).nodes;
}

/** Adds up the self time of functions over several nodes and rounds. */
export class Profile {
  readonly #samples = new Map<string, number>();

  async record<T>(pids: readonly number[], work: () => Promise<T>): Promise<T> {
    await Promise.all(pids.map(toggle));
    const result = await work();
    for (const { callFrame, hitCount = 0 } of (await Promise.all(pids.map(toggle))).flat()) {
      const name = `${callFrame.functionName} ${callFrame.url.split("/").at(-1)}`.trim();
      if (name !== "(idle)") this.#samples.set(name, (this.#samples.get(name) ?? 0) + hitCount);
    }
    return result;
  }

  toString(): string {
    const sorted = [...this.#samples].sort((a, b) => b[1] - a[1]);
    const total = sorted.reduce((sum, [, count]) => sum + count, 0);
    return sorted.slice(0, SHOWN_FUNCTIONS)
      .map(([name, count]) => `${(100 * count / total).toFixed(1).padStart(6)}% ${name}`).join("\n");
  }
}
