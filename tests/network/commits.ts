import { denoRun, type HostProcess, type Hosts } from "./hosts.ts";
import { CLIENT } from "./multi_host_cluster.ts";
import type { Commits } from "./writer.ts";

/** Measures `count` writes from the client host. `target` is a configuration file or `etcd`. */
export async function measureCommits(
  hosts: Hosts,
  target: string,
  servers: Iterable<HostProcess>,
  count: number,
): Promise<Commits> {
  const pids = [...servers].map(({ child }) => `${child.pid}`);
  const { code, stdout, stderr } = await hosts.run(CLIENT, ...denoRun("writer.ts"), target, `${count}`, ...pids);
  if (code !== 0) throw new Error(stderr);
  return JSON.parse(stdout);
}
