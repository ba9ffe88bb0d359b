// `deno task fault lock [--partitions N] [--master]`: cuts off the host on which `consul lock` holds its lock. Needs
// root. It fails if two holders run together or no successor starts. A partition takes about a minute.
import { parseArgs } from "@std/cli/parse-args";
import { assert } from "../../assert.ts";
import { type HostProcess, Hosts } from "../../network/hosts.ts";
import { MultiHostCluster, SERVERS } from "../../network/multi_host_cluster.ts";
import { TOKEN, writeTokenFile } from "../../support/tokens.ts";
import { sleep } from "../../support/until.ts";
import { range, until } from "./programs.ts";

/** Records its name and the time while it runs. It ends with `consul lock`, so that a failed test leaves no process. */
const JOB = 'while kill -0 $PPID; do echo "$0 $(date +%s%3N)" >> "$1"; sleep 0.1; done';
/** `consul lock` renews its session at this interval. */
const RENEWAL_MS = 7500;
/** The session and its lock delay last 48 s. On a busy host, a stalled peer can add a grace period to each. */
const SUCCESSOR_MS = 180_000;
/** What the holder's host loses, in turn. */
const CUTS = ["all packets", "outgoing packets", "incoming packets"] as const;

/** One run of the job. */
interface Term {
  readonly host: number;
  readonly firstMs: number;
  lastMs: number;
}

/** One `consul lock` on each host, which talks to the node of that host. */
class Contenders {
  readonly #running = new Map<number, HostProcess>();
  readonly #exited: { readonly host: number; readonly lines: readonly string[] }[] = [];
  #started = 0;

  constructor(private readonly hosts: Hosts, private readonly file: string) {
    Deno.writeTextFileSync(file, "");
  }

  /** Starts those that are not running, as a service manager would. */
  start(hosts: readonly number[]): void {
    for (const host of hosts.filter((host) => !this.#running.has(host))) {
      const process = this.hosts.spawn(
        host,
        ...["env", "-i", `PATH=${Deno.env.get("PATH")}`, "CHECKPOINT_DISABLE=1", `CONSUL_HTTP_TOKEN=${TOKEN}`],
        ...["consul", "lock", "-http-addr=127.0.0.1:8500", "-shell=false", "-name=job", "job"],
        ...["sh", "-c", JOB, `${host}.${this.#started++}`, this.file],
      );
      this.#running.set(host, process);
      process.child.status.then(() => {
        this.#running.delete(host);
        this.#exited.push({ host, lines: process.lines });
      });
    }
  }

  isRunning(host: number): boolean {
    return this.#running.has(host);
  }

  /** Returns the output of those that have exited on these hosts since the last call. */
  takeOutput(hosts: readonly number[]): string {
    return this.#exited.splice(0).flatMap(({ host, lines }) => hosts.includes(host) ? lines : []).join("\n");
  }

  terms(): Term[] {
    const terms = new Map<string, Term>();
    for (const [, name, host, ms] of Deno.readTextFileSync(this.file).matchAll(/^((\d)\.\d+) (\d+)\n/gm)) {
      if (!terms.has(name!)) terms.set(name!, { host: Number(host), firstMs: Number(ms), lastMs: 0 });
      terms.get(name!)!.lastMs = Number(ms);
    }
    return [...terms.values()];
  }
}

function assertExclusive(terms: readonly Term[]): void {
  for (const [index, next] of terms.slice(1).entries()) {
    const { host, lastMs } = terms[index]!;
    assert(
      lastMs < next.firstMs,
      `hosts ${host} and ${next.host} ran the job together for ${lastMs - next.firstMs} ms`,
    );
  }
}

async function run(partitions: number, isMaster: boolean): Promise<void> {
  await using hosts = await Hosts.create(4);
  await using nodes = new MultiHostCluster(hosts);
  const flags = [
    "--http",
    "8500",
    "--http-tokens",
    writeTokenFile(nodes.directory, "job/"),
    ...isMaster ? ["--master"] : [],
  ];
  await Promise.all(SERVERS.map((host) => nodes.serve(host, ...flags).waitForLine(/serves HTTP/)));
  await nodes.create();
  const contenders = new Contenders(hosts, `${nodes.directory}/job.log`);
  const untilTerm = (number: number, on: readonly number[]) =>
    until(`holder ${number} starts`, () => {
      contenders.start(on);
      return contenders.terms().length >= number;
    }, SUCCESSOR_MS);
  await untilTerm(1, SERVERS);

  const stops: number[] = [];
  const starts: number[] = [];
  for (let round = 1; round <= partitions; round++) {
    contenders.start(SERVERS);
    // Vary the time since the last renewal.
    await sleep(1000 + (round - 1) * 2900 % RENEWAL_MS);
    const { host: holder } = contenders.terms().at(-1)!;
    assert(contenders.isRunning(holder), `the holder gave up without a fault:\n${contenders.takeOutput([holder])}`);
    const others = SERVERS.filter((host) => host !== holder);
    const cut = CUTS[(round - 1) % CUTS.length]!;
    const deaf = cut === "all packets" ? SERVERS : cut === "outgoing packets" ? others : [holder];
    const cutMs = Date.now();
    await Promise.all(
      deaf.map((host) => hosts.drop(host, host === holder ? 'iifname "eth0"' : `ip saddr 10.77.0.${holder}`)),
    );
    await untilTerm(round + 1, others);
    // An old holder that still runs needs time to show it.
    await sleep(1000);
    const terms = contenders.terms();
    assertExclusive(terms);
    assert(terms.length === round + 1, `${terms.length} holders after ${round} partitions`);
    await until("the old holder exits", () => !contenders.isRunning(holder), 20_000);
    const output = contenders.takeOutput(others);
    assert(!output.includes("failed to read lock"), `a blocking query failed on the majority's side:\n${output}`);

    const stop = (terms.at(-2)!.lastMs - cutMs) / 1000;
    const start = (terms.at(-1)!.firstMs - cutMs) / 1000;
    stops.push(stop);
    starts.push(start);
    console.log(
      `partition ${round}, host ${holder} loses ${cut}: ` +
        `the old holder stopped after ${stop.toFixed(1)} s, the new one started after ${start.toFixed(1)} s`,
    );
    await Promise.all(deaf.map((host) => hosts.heal(host)));
    await nodes.healthy();
  }
  assertExclusive(contenders.terms());
  console.log(`old holder stopped: ${range(stops)}\nnew holder started: ${range(starts)}`);
}

const { _: rest, partitions, master, ...unknown } = parseArgs(Deno.args, {
  boolean: ["master"],
  string: ["partitions"],
  default: { partitions: "10" },
});
if (!/^[1-9]\d*$/.test(partitions) || rest.length + Object.keys(unknown).length > 0) {
  console.error("error: invalid arguments. Use: deno task fault lock [--partitions N] [--master]");
  Deno.exit(2);
}
const help = await Promise.try(() => new Deno.Command("consul", { args: ["lock", "-h"] }).output()).catch(() => null);
if (help === null) {
  console.error("error: cannot run consul: install it, and add it to PATH");
  Deno.exit(2);
}
await run(Number(partitions), master);
