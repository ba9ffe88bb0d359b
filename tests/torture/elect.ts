/**
 * Torture for `paxos elect`: real nodes, real contenders and real commands, while nodes crash, hang, lose disks and lose each other, and
 * while contenders and their guards are killed and stopped. One of the three machines has a wall clock that jumps, where libfaketime is
 * installed:
 *
 *   deno task torture-elect [--jobs N] [--services N] [--at-once N] [--seed N] [--calm]
 *
 * Each command writes down by itself that it runs, all the time, in one file per key. So its lines tell whether two ran at the same time.
 *
 * @module
 */
import { linesOf } from "../../src/cli/shared/lines.ts";
import { selfCommand } from "../../src/cli/shared/self.ts";
import { join } from "../../src/platform/paths.ts";
import { Random } from "../../src/machine/random.ts";
import { Cluster } from "../support/cluster.ts";
import { FAULTY_NODE } from "./node.ts";
import { pause, Tormentor } from "./tormentor.ts";

const MACHINES = ["web-1", "web-2", "web-3"];
const TTL_SECONDS = 6;
/** How long a job may wait for the cluster, and for its last run. */
const WAIT_SECONDS = 60;
/** Without a fault each fourth job fails on its first machine. */
const FAILS = 0.25;
const FAULTS = 0.5;
/** How long nodes are tormented between two calms, in milliseconds. */
const [TORMENT_MS, CALM_MS] = [6000, 6000];
const FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1";

/** Writes a line each 100 ms: who it is, its fence, and for how many seconds the system has been up, which nobody can set. */
const TICK = `tick() { read -r up _ < /proc/uptime; echo "$PAXOS_NAME $PAXOS_FENCE $up $1" >> "$FILE"; }
tick begin; for i in $(seq "$COUNT"); do sleep 0.1; tick run; done`;
const JOB = `${TICK}; [ "$PAXOS_NAME" != "$FAILS_ON" ] || { tick fail; exit 1; }; tick end`;
const SERVICE = `trap 'tick end; exit 0' TERM; COUNT=100000; ${TICK}`;

interface Tick {
  readonly name: string;
  readonly fence: number;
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

  constructor(readonly cluster: Cluster, readonly random: Random, readonly isCalm: boolean) {}

  #fault(what: string): void {
    this.faults[what] = (this.faults[what] ?? 0) + 1;
  }

  /** Starts `paxos elect` on one of the machines. */
  #elect(name: string, options: readonly string[], script: string, env: Readonly<Record<string, string>>): Contender {
    const elect = ["elect", name, "--config", this.cluster.configFile, "--ttl", String(TTL_SECONDS), ...options];
    const { command, args } = selfCommand([...elect, "--", "sh", "-c", script], ["--allow-run"]);
    const faked = name === MACHINES[2] && exists(FAKETIME)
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

  /** Sets the clock of one machine again and again. */
  async jump(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      Deno.writeTextFileSync(this.#clockFile, this.random.pick(["+0", "+3600", "-3600", "+5", "-5"]));
      this.#fault("clock steps");
      await pause(this.random.between(500, 4000));
    }
  }

  /** A job on all machines. Some are killed or stopped while it runs. */
  async job(): Promise<void> {
    const { random } = this;
    const key = `job-${this.#count++}`;
    const file = join(this.cluster.directory, key);
    const env = {
      FILE: file,
      COUNT: String(random.below(20)),
      FAILS_ON: random.chance(FAILS) ? random.pick(MACHINES) : "",
    };
    const options = ["--key", key, "--once", "3h", "--wait", String(WAIT_SECONDS)];
    const retries = random.chance(0.5);
    if (!retries) options.push("--no-retry");
    const all = random.shuffled(MACHINES).map((name) => this.#elect(name, options, JOB, env));
    const fault = this.isCalm || !random.chance(FAULTS) ? null : this.#disturb(all, file);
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
    if (fault === null) this.violations.push(`${key} ${kind}, and nobody said why: exit codes ${codes}`);
  }

  /** Kills or stops a contender or its guard, at some moment. */
  async #disturb(all: readonly Contender[], file: string): Promise<void> {
    const { random } = this;
    await pause(random.between(0, 3000));
    const holder = this.#read(file).at(-1)?.name;
    const victim = all.find(({ name }) => name === holder) ?? random.pick(all);
    const what = random.pick(["SIGKILL", "SIGTERM", "SIGSTOP"] as const);
    this.#fault(`${what} of a contender`);
    victim.signal(what);
    if (what !== "SIGSTOP") return;
    await pause(random.between(0, 2000 * TTL_SECONDS));
    victim.signal("SIGCONT");
  }

  /** A service on all machines. Its holder is stopped twice: once politely, and once not. */
  async service(): Promise<void> {
    const { random } = this;
    const key = `service-${this.#count++}`;
    const file = join(this.cluster.directory, key);
    const start = (name: string) => this.#elect(name, ["--key", key], SERVICE, { FILE: file });
    const all = new Map(MACHINES.map((name) => [name, start(name)]));
    const untilMs = 20_000 * TTL_SECONDS;
    const next = async (fence: number): Promise<Tick | null> => {
      for (const beganMs = performance.now(); performance.now() - beganMs < untilMs; await pause(100)) {
        const ticks = this.#read(file);
        const found = ticks.find((tick) => tick.fence > fence);
        if (found) return found;
      }
      this.violations.push(`${key}: nobody runs it for ${untilMs} ms`);
      return null;
    };
    let holder = await next(-1);
    for (const signal of random.shuffled(["SIGTERM", "SIGKILL"] as const)) {
      if (holder === null) break;
      await pause(random.between(500, 3000));
      // The holder may have changed.
      holder = this.#read(file).at(-1)!;
      const contender = all.get(holder.name)!;
      contender.signal(signal);
      this.#fault(`${signal} of a holder`);
      await contender.exited;
      all.set(holder.name, start(holder.name));
      const taken = await next(holder.fence);
      if (taken !== null) {
        const last = this.#read(file).findLast(({ fence }) => fence === holder!.fence)!;
        (signal === "SIGTERM" ? this.cleanMs : this.crashMs).push(taken.atMs - last.atMs);
      }
      holder = taken;
    }
    for (const contender of all.values()) contender.signal("SIGTERM");
    await Promise.all([...all.values()].map((contender) => contender.exited));
    this.#read(file);
  }

  /** Reads what the commands of a key have written down, and complains if two ran at the same time. */
  #read(file: string): Tick[] {
    if (!exists(file)) return [];
    const ticks = Deno.readTextFileSync(file).split("\n").slice(0, -1).map((line): Tick => {
      const [name = "", fence, at, what = ""] = line.split(" ");
      return { name, fence: Number(fence), atMs: Number(at) * 1000, what };
    });
    const wrong = ticks.findIndex((tick, index) => index > 0 && tick.fence < ticks[index - 1]!.fence);
    if (wrong > 0) {
      const [before, after] = [ticks[wrong - 1]!, ticks[wrong]!];
      const trouble = `${file}: ${after.name} with fence ${after.fence} runs after ${before.name} with ${before.fence}`;
      if (!this.violations.includes(trouble)) this.violations.push(trouble);
    }
    return ticks;
  }

  report(tormentor: Tormentor): Report {
    const middle = (values: readonly number[]) =>
      values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? null;
    const longest = (values: readonly number[]) => values.length === 0 ? null : Math.max(...values);
    return {
      jobs: this.jobs,
      services: {
        "handovers after SIGTERM": this.cleanMs.length,
        "median ms": middle(this.cleanMs),
        "longest ms": longest(this.cleanMs),
        "handovers after SIGKILL": this.crashMs.length,
        "median ms after SIGKILL": middle(this.crashMs),
        "longest ms after SIGKILL": longest(this.crashMs),
      },
      faults: { ...this.faults, ...tormentor.counts },
      reasons: this.reasons,
      violations: [...this.violations, ...tormentor.violations],
    };
  }
}

/** A `paxos elect` with what it says. */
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
      // It has ended.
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

/** Does `count` things, so many at a time. */
async function inTurn(count: number, atOnce: number, act: () => Promise<void>): Promise<void> {
  let left = count;
  await Promise.all(Array.from({ length: atOnce }, async () => {
    while (left-- > 0) await act();
  }));
}

if (import.meta.main) {
  const option = (name: string, other: number): number => {
    const at = Deno.args.indexOf(`--${name}`);
    return at < 0 ? other : Number(Deno.args[at + 1]);
  };
  const seed = option("seed", Math.floor(Math.random() * 2 ** 32));
  const [jobs, services, atOnce] = [option("jobs", 40), option("services", 8), option("at-once", 3)];
  const isCalm = Deno.args.includes("--calm");
  console.error(`${jobs} jobs and ${services} services, ${atOnce} at once, seed ${seed}`);
  const random = new Random(seed);
  await using cluster = await Cluster.create({ others: ["D"], program: FAULTY_NODE });
  await cluster.start();
  await cluster.founded();
  const torture = new ElectTorture(cluster, random, isCalm);
  const tormentor = new Tormentor(cluster, [...cluster.names, "D"], random);
  const end = new AbortController();
  const clock = torture.jump(end.signal);
  const torment = async () => {
    while (!end.signal.aborted && !isCalm) {
      await tormentor.torment(TORMENT_MS);
      await pause(CALM_MS);
    }
  };
  const weather = torment();
  await inTurn(jobs, atOnce, () => torture.job());
  await inTurn(services, atOnce, () => torture.service());
  end.abort();
  await Promise.all([clock, weather]);
  const report = torture.report(tormentor);
  console.log(JSON.stringify(report, null, 2));
  await cluster[Symbol.asyncDispose]();
  Deno.exit(report.violations.length === 0 ? 0 : 1);
}
