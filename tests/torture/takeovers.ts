/**
 * Takeovers under `paxos elect` with real processes, between hosts with different TTLs. It needs root for `su`:
 *
 *   deno task fault takeovers [--count N] [--seed N]
 *
 * The work is wrapped in other programs and ignores SIGTERM. Both hosts keep appending to one file, which reveals an
 * overlap. Each 50 takeovers combine every wrapper with every fault, for a job and for a service.
 *
 * @module
 */
import { signalProcess } from "../../src/system/processes/process_group.ts";
import { listProcesses } from "../../src/system/processes/process_list.ts";
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { Random } from "../../src/machine/define/random.ts";
import { join } from "../../src/system/platform/paths.ts";
import { Cluster } from "../support/cluster.ts";
import { sleep, until } from "../support/until.ts";

const AT_ONCE = 5;
/** The TTLs of the holder and the standby, in seconds. */
const TTLS = [[12, 2], [10, 3], [6, 2], [20, 10], [3, 10]] as const;
/** How many lines the standby writes before the file is judged. */
const WITNESSED_TICKS = 20;

const WRAPPERS = Object.entries<(script: string, lock: string) => string[]>({
  timeout: (script) => ["timeout", "1h", "sh", "-c", script],
  su: (script) => ["su", "-s", "/bin/sh", "-c", script],
  flock: (script, lock) => ["flock", lock, "sh", "-c", script],
  pipeline: (script) => ["sh", "-c", `timeout 1h sh -c ${quoted(script)} | cat`],
  // The pause lets the first scan of the process list pass before the work detaches.
  all: (script, lock) => {
    return ["flock", lock, "timeout", "1h", "su", "-", "-c", `sleep 1; setsid -f sh -c ${quoted(script)} | cat`];
  },
});

const FAULTS = Object.entries<(elect: number, guard: number) => [number, Deno.Signal][]>({
  "SIGTERM of elect": (elect) => [[elect, "SIGTERM"]],
  "SIGKILL of elect": (elect) => [[elect, "SIGKILL"]],
  "SIGSTOP of elect": (elect) => [[elect, "SIGSTOP"]],
  "SIGKILL of the guard": (elect, guard) => [[elect, "SIGSTOP"], [guard, "SIGKILL"]],
  "SIGKILL of both": (elect, guard) => [[guard, "SIGSTOP"], [elect, "SIGKILL"], [guard, "SIGKILL"]],
});

/** Returns whether the takeover happened, and without overlap. */
async function takeOver(cluster: Cluster, index: number, ttls: readonly [number, number]): Promise<boolean> {
  const [wrapper, wrap] = WRAPPERS[index % WRAPPERS.length]!;
  const [fault, signals] = FAULTS[Math.floor(index / WRAPPERS.length) % FAULTS.length]!;
  const kind = index % 2 === 0 ? "job" : "service";
  const file = join(cluster.directory, `ticks-${index}`);
  const start = (name: string, ttl: number) => {
    const script = `trap '' TERM; while [ ! -e ${file}.end ] && echo ${name} >> ${file}; do sleep 0.05; done`;
    const options = ["--config", cluster.configFile, "--key", `key-${index}`, "--ttl", String(ttl)];
    // The hosts' command lines differ, so only the label makes them one job.
    if (kind === "job") options.push("--once", "1h", "--job", "ticks");
    const elect = ["elect", name, ...options, "--", ...wrap(script, `${file}.${name}`)];
    const { command, args } = selfCommand(elect, ["--allow-run"]);
    return new Deno.Command(command, { args: [...args], stdin: "null", stdout: "null", stderr: "null" }).spawn();
  };
  const ticks = () => Deno.readTextFileSync(file).split("\n");
  const untilTicks = (name: string, count: number) =>
    until(`${name} runs`, () => ticks().filter((tick) => tick === name).length >= count, {
      timeoutMs: 90_000,
      intervalMs: 100,
    });
  Deno.writeTextFileSync(file, "");
  const holder = start("holder", ttls[0]);
  const hosts = [holder];
  let problem = "";
  try {
    await untilTicks("holder", 1);
    const guard = (await listProcesses()).find(({ pid, parent, group }) => parent === holder.pid && group === pid)!;
    hosts.push(start("standby", ttls[1]));
    // Long enough for a standby with a short TTL to mistake the pause between two renewals for a failure.
    await sleep(5000);
    if (ticks().includes("standby")) throw new Error("the standby replaced a healthy holder");
    for (const [pid, signal] of signals(holder.pid, guard.pid)) signalProcess(pid, signal);
    if (fault === "SIGTERM of elect") {
      // A wrapper that waits for the work ends only on the second signal.
      await sleep(8000);
      signalProcess(holder.pid, "SIGTERM");
    }
    await untilTicks("standby", WITNESSED_TICKS);
    if (ticks().lastIndexOf("holder") > ticks().indexOf("standby")) problem = "both ran at once";
  } catch (error) {
    problem = (error as Error).message;
  }
  Deno.writeTextFileSync(`${file}.end`, "");
  for (const { pid } of hosts) signalProcess(pid, "SIGKILL");
  await Promise.all(hosts.map(({ status }) => status));
  console.log(`${kind} under ${wrapper}, TTL ${ttls.join(" then ")}, ${fault}: ${problem || "ok"}`);
  return problem === "";
}

async function countFailures(count: number, seed: number): Promise<number> {
  const random = new Random(seed);
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start();
  await cluster.founded();
  let next = 0;
  let failures = 0;
  await Promise.all(Array.from({ length: AT_ONCE }, async () => {
    while (next < count) if (!await takeOver(cluster, next++, random.pick(TTLS))) failures++;
  }));
  return failures;
}

if (import.meta.main) {
  const option = (name: string, fallback: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? fallback : Number(Deno.args[at + 1]);
  };
  if (Deno.uid() !== 0) throw new Error("su would ask for a password: run this as root");
  const count = option("count", 50);
  const seed = option("seed", 1);
  const failures = await countFailures(count, seed);
  console.log(`${count - failures} of ${count} takeovers without overlap, seed ${seed}`);
  Deno.exit(failures === 0 ? 0 : 1);
}
