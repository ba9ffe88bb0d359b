// Limits the bandwidth of real processes with tc. Requires root.
import { until } from "../support/until.ts";
import { denoRun, NAMESPACES, runOrThrow } from "./hosts.ts";

const IS_PRIVATE = "PAXOS_PRIVATE_NETWORK";
export const DEFAULT_QUEUE_MS = 100;

/**
 * Restarts this program in a network of its own, which ends with it, as do all its processes. Returns only in there.
 * With `removesTemporaryFiles`, it also gets a TMPDIR that ends with it. `prepare` runs once, while there is a network.
 */
export async function enterPrivateNetwork(
  { removesTemporaryFiles = false, prepare = async () => {} } = {},
): Promise<void> {
  if (Deno.env.has(IS_PRIVATE)) {
    // `Hosts` keeps files here, which an interrupted run would leave behind.
    for (const directory of ["/run/netns", "/etc/netns"]) {
      Deno.mkdirSync(directory, { recursive: true });
      await runOrThrow("mount", "-t", "tmpfs", "tmpfs", directory);
    }
    return void await runOrThrow("ip", "link", "set", "lo", "up");
  }
  if (!NAMESPACES.isMet()) {
    console.error(`This run needs ${NAMESPACES.name}.`);
    Deno.exit(2);
  }
  await prepare();
  const directory = removesTemporaryFiles ? Deno.makeTempDirSync({ prefix: "paxos-private-" }) : undefined;
  const child = new Deno.Command("unshare", {
    args: ["--net", "--pid", "--mount-proc", "--kill-child", ...denoRun(Deno.mainModule), ...Deno.args],
    env: { [IS_PRIVATE]: "1", ...directory && { TMPDIR: directory } },
  }).spawn();
  const kill = () => {
    try {
      child.kill("SIGKILL");
    } catch {
      // Already exited. Ctrl-C arrives both from the terminal and from the task runner.
    }
  };
  // unshare ignores these signals while it waits.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) Deno.addSignalListener(signal, kill);
  const { code } = await child.status;
  // After a signal, the processes outlive unshare by a moment, and may still create files.
  if (directory) {
    await until(`${directory} is removed`, () => Deno.remove(directory, { recursive: true }).then(() => true), {
      retryErrors: true,
    });
  }
  Deno.exit(code);
}

/**
 * Returns the commands that give a device the classes 1:1 to 1:`count`, each with that rate and a finite queue. Other
 * traffic is not limited.
 */
export function shapingCommands(device: string, count: number, megabits: number, queueMs: number): string[] {
  const queueBytes = Math.ceil(megabits * 125 * queueMs);
  return [
    // Otherwise TCP hands the queue packets of 64 kB.
    `ip link set ${device} mtu 1500 gso_max_segs 1`,
    `tc qdisc add dev ${device} root handle 1: htb`,
    ...Array.from({ length: count }, (_, index) => [
      `tc class add dev ${device} parent 1: classid 1:${
        index + 1
      } htb rate ${megabits}mbit burst 8k cburst 8k quantum 1500`,
      `tc qdisc add dev ${device} parent 1:${index + 1} bfifo limit ${queueBytes}`,
    ]).flat(),
    "nft add table ip shaping",
    "nft 'add chain ip shaping out { type filter hook output priority 0; }'",
  ];
}
