/**
 * Fault injection for `paxos elect` with real processes. Nodes crash, hang, lose disks and are partitioned, while
 * contenders are killed and suspended. If libfaketime is installed, one of the three hosts has a jumping wall clock:
 *
 *   deno task fault elect [--jobs N] [--services N] [--at-once N] [--seed N] [--calm]
 *
 * Each running command keeps appending to one log file per key, which reveals whether two ever overlapped.
 *
 * @module
 */
import { linesOf } from "../../src/cli/shared/child.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { join } from "../../src/system/platform/paths.ts";
import { Random } from "../../src/machine/define/random.ts";
import { Cluster } from "../support/cluster.ts";
import { sleep, until } from "../support/until.ts";
import { FAULTY_NODE } from "./node.ts";
import { Nemesis } from "./nemesis.ts";

const HOSTS = ["web-1", "web-2", "web-3"];
const TTL_SECONDS = 6;
/** How long a job may wait for the cluster, and for its last run. */
const WAIT_SECONDS = 60;
/** The fraction of jobs that exit with an error on one of the hosts. */
const JOB_FAILURE_RATE = 0.25;
const SIGNAL_RATE = 0.5;
/** The duration of a period with node faults. */
const FAULT_MS = 6000;
/** The time between two periods with node faults. */
const RECOVERY_MS = 6000;
const FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1";

/** Logs the host name, fencing token and system uptime (immune to clock jumps) every 100 ms. */
const TICK = `tick() { read -r up _ < /proc/uptime; echo "$PAXOS_NAME $PAXOS_FENCE $up $1" >> "$FILE"; }
tick begin; for i in $(seq "$COUNT"); do sleep 0.1; tick run; done`;
const JOB = `${TICK}; [ "$PAXOS_NAME" != "$FAILS_ON" ] || { tick fail; exit 1; }; tick end`;
const SERVICE = `trap 'tick end; exit 0' TERM; COUNT=100000; ${TICK}`;

interface Tick {
  readonly name: string;
  readonly token: number;
  readonly atMs: number;
  readonly what: string;
}

interface Report {
  readonly jobs: Readonly<Record<string, number>>;
  readonly services: Readonly<Record<string, number | null>>;
  readonly faults: Readonly<Record<string, number>>;
  readonly reasons: Readonly<Record<string, number>>;
  readonly violations: readonly string[];
}

class ElectTorture {
  readonly violations: string[] = [];
  readonly jobs: Record<string, number> = {};
  readonly faults: Record<string, number> = {};
  readonly reasons: Record<string, number> = {};
  readonly cleanMs: number[] = [];
  readonly crashMs: number[] = [];
  #count = 0;

  constructor(readonly cluster: Cluster, readonly random: Random, readonly isFaultFree: boolean) {}

  #countFault(what: string): void {
    this.faults[what] = (this.faults[what] ?? 0) + 1;
  }

  /** Starts `paxos elect` as the named host. */
  #elect(name: string, options: readonly string[], script: string, env: Readonly<Record<string, string>>): Contender {
    const elect = ["elect", name, "--config", this.cluster.configFile, "--ttl", String(TTL_SECONDS), ...options];
    const { command, args } = selfCommand([...elect, "--", "sh", "-c", script], ["--allow-run"]);
    const faked = name === HOSTS[2] && exists(FAKETIME)
      ? {
        LD_PRELOAD: FAKETIME,
        FAKETIME_TIMESTAMP_FILE: this.#clockFile,
        FAKETIME_NO_CACHE: "1",
        DONT_FAKE_MONOTONIC: "1",
      }
      : {};
    const pipes = { stdin: "null", stdout: "null", stderr: "piped" } as const;
    return new Contender(
      name,
      new Deno.Command(command, { args: [...args], env: { ...env, ...faked }, ...pipes }).spawn(),
    );
  }

  get #clockFile(): string {
    return join(this.cluster.directory, "clock");
  }

  /** Keeps stepping one host's wall clock until aborted. */
  async stepClock(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      Deno.writeTextFileSync(this.#clockFile, this.random.pick(["+0", "+3600", "-3600", "+5", "-5"]));
      this.#countFault("clock steps");
      await sleep(this.random.between(500, 4000));
    }
  }

  /** Runs a --once job on all hosts, sometimes killing or suspending a contender. */
  async job(): Promise<void> {
    const { random } = this;
    const key = `job-${this.#count++}`;
    const file = join(this.cluster.directory, key);
    const env = {
      FILE: file,
      COUNT: String(random.below(20)),
      FAILS_ON: random.chance(JOB_FAILURE_RATE) ? random.pick(HOSTS) : "",
    };
    const options = ["--key", key, "--once", "3h", "--wait", String(WAIT_SECONDS)];
    const retries = random.chance(0.5);
    if (!retries) options.push("--no-retry");
    const all = random.shuffled(HOSTS).map((name) => this.#elect(name, options, JOB, env));
    const fault = this.isFaultFree || !random.chance(SIGNAL_RATE) ? null : this.#signalContender(all, file);
    const codes = await Promise.all(all.map((contender) => contender.exited));
    await fault;
    const ticks = this.#read(file);
    const ends = ticks.filter(({ what }) => what === "end").length;
    const kind = ends === 1
      ? "succeeded once"
      : ends > 1
      ? "succeeded again"
      : ticks.length > 0
      ? "never succeeded"
      : "never ran";
    const row = `${kind}${retries ? "" : ", --no-retry"}${fault === null ? "" : ", a contender got a signal"}`;
    this.jobs[row] = (this.jobs[row] ?? 0) + 1;
    const begins = ticks.filter(({ what }) => what === "begin").length;
    if (!retries && begins > 1) this.violations.push(`${key} began ${begins} times with --no-retry`);
    await this.cluster.client.propose(null, { key });
    const notes = all.flatMap(({ notes }) => notes).map((note) =>
      note.replace(/\d[\dT:.Z-]*/g, "N").replace(/web-N/g, "M")
    );
    for (const note of notes) this.reasons[note] = (this.reasons[note] ?? 0) + 1;
    if (kind === "succeeded once" || notes.length > 0 || (!retries && ticks.at(-1)?.what === "fail")) return;
    if (fault === null) this.violations.push(`${key} ${kind} without any diagnostic: exit codes ${codes}`);
  }

  /** After a random delay, kills or suspends a contender, preferably the current holder. */
  async #signalContender(all: readonly Contender[], file: string): Promise<void> {
    const { random } = this;
    await sleep(random.between(0, 3000));
    const holder = this.#read(file).at(-1)?.name;
    const victim = all.find(({ name }) => name === holder) ?? random.pick(all);
    const what = random.pick(["SIGKILL", "SIGTERM", "SIGSTOP"] as const);
    this.#countFault(`${what} of a contender`);
    victim.signal(what);
    if (what !== "SIGSTOP") return;
    await sleep(random.between(0, 2000 * TTL_SECONDS));
    victim.signal("SIGCONT");
  }

  /** Runs a service on all hosts and measures the handover after a SIGTERM and a SIGKILL of its holder. */
  async service(): Promise<void> {
    const { random } = this;
    const key = `service-${this.#count++}`;
    const file = join(this.cluster.directory, key);
    const start = (name: string) => this.#elect(name, ["--key", key], SERVICE, { FILE: file });
    const all = new Map(HOSTS.map((name) => [name, start(name)]));
    const untilMs = 20_000 * TTL_SECONDS;
    const next = (token: number): Promise<Tick | null> => {
      const find = () => this.#read(file).find((tick) => tick.token > token);
      return until("a host runs the service", find, { timeoutMs: untilMs, intervalMs: 100 }).catch(({ message }) => {
        this.violations.push(`${key}: ${message}`);
        return null;
      });
    };
    let holder = await next(-1);
    for (const signal of random.shuffled(["SIGTERM", "SIGKILL"] as const)) {
      if (holder === null) break;
      await sleep(random.between(500, 3000));
      // The holder may have changed.
      holder = this.#read(file).at(-1)!;
      const contender = all.get(holder.name)!;
      contender.signal(signal);
      this.#countFault(`${signal} of a holder`);
      await contender.exited;
      all.set(holder.name, start(holder.name));
      const taken = await next(holder.token);
      if (taken !== null) {
        const last = this.#read(file).findLast(({ token }) => token === holder!.token)!;
        (signal === "SIGTERM" ? this.cleanMs : this.crashMs).push(taken.atMs - last.atMs);
      }
      holder = taken;
    }
    for (const contender of all.values()) contender.signal("SIGTERM");
    await Promise.all([...all.values()].map((contender) => contender.exited));
    this.#read(file);
  }

  /** Reads a key's log. A decreasing fencing token means that two commands overlapped, and is a violation. */
  #read(file: string): Tick[] {
    if (!exists(file)) return [];
    const ticks = Deno.readTextFileSync(file).split("\n").slice(0, -1).map((line): Tick => {
      const [name = "", token, at, what = ""] = line.split(" ");
      return { name, token: Number(token), atMs: Number(at) * 1000, what };
    });
    const wrong = ticks.findIndex((tick, index) => index > 0 && tick.token < ticks[index - 1]!.token);
    if (wrong > 0) {
      const before = ticks[wrong - 1]!;
      const after = ticks[wrong]!;
      const violation =
        `${file}: ${after.name} with token ${after.token} runs after ${before.name} with ${before.token}`;
      if (!this.violations.includes(violation)) this.violations.push(violation);
    }
    return ticks;
  }

  report(nemesis: Nemesis): Report {
    const median = (values: readonly number[]) =>
      values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? null;
    const longest = (values: readonly number[]) => values.length === 0 ? null : Math.max(...values);
    return {
      jobs: this.jobs,
      services: {
        "handovers after SIGTERM": this.cleanMs.length,
        "median ms": median(this.cleanMs),
        "longest ms": longest(this.cleanMs),
        "handovers after SIGKILL": this.crashMs.length,
        "median ms after SIGKILL": median(this.crashMs),
        "longest ms after SIGKILL": longest(this.crashMs),
      },
      faults: { ...this.faults, ...nemesis.counts },
      reasons: this.reasons,
      violations: [...this.violations, ...nemesis.violations],
    };
  }
}

/** A `paxos elect` process with its captured standard error. */
class Contender {
  readonly notes: string[] = [];
  readonly exited: Promise<number>;

  constructor(readonly name: string, readonly child: Deno.ChildProcess) {
    this.exited = this.#listen();
  }

  signal(signal: Deno.Signal): void {
    try {
      this.child.kill(signal);
    } catch {
      // Already exited.
    }
  }

  async #listen(): Promise<number> {
    for await (const line of linesOf(this.child.stderr)) this.notes.push(line);
    return (await this.child.status).code;
  }
}

function exists(path: string): boolean {
  try {
    Deno.statSync(path);
    return true;
  } catch {
    return false;
  }
}

/** Calls `act` `count` times with limited concurrency. */
async function runConcurrently(count: number, concurrency: number, act: () => Promise<void>): Promise<void> {
  let left = count;
  await Promise.all(Array.from({ length: concurrency }, async () => {
    while (left-- > 0) await act();
  }));
}

if (import.meta.main) {
  const option = (name: string, fallback: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? fallback : Number(Deno.args[at + 1]);
  };
  const seed = option("seed", Math.floor(Math.random() * 2 ** 32));
  const jobs = option("jobs", 40);
  const services = option("services", 8);
  const concurrency = option("at-once", 3);
  const isFaultFree = Deno.args.includes("--calm");
  console.error(`${jobs} jobs and ${services} services, ${concurrency} at once, seed ${seed}`);
  const random = new Random(seed);
  await using cluster = await Cluster.create({ others: ["D"], program: FAULTY_NODE });
  await cluster.start();
  await cluster.founded();
  const torture = new ElectTorture(cluster, random, isFaultFree);
  const nemesis = new Nemesis(cluster, [...cluster.names, "D"], random);
  const end = new AbortController();
  const clock = torture.stepClock(end.signal);
  const injectFaults = async () => {
    while (!end.signal.aborted && !isFaultFree) {
      await nemesis.injectFaults(FAULT_MS);
      await sleep(RECOVERY_MS);
    }
  };
  const injection = injectFaults();
  await runConcurrently(jobs, concurrency, () => torture.job());
  await runConcurrently(services, concurrency, () => torture.service());
  end.abort();
  await Promise.all([clock, injection]);
  const report = torture.report(nemesis);
  console.log(JSON.stringify(report, null, 2));
  await cluster[Symbol.asyncDispose]();
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
