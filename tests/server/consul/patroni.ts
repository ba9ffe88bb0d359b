// Patroni, PostgreSQL and a paxos node on each of three test hosts, configured as in the guide.
import { assert, assertEquals } from "../../assert.ts";
import { type HostProcess, Hosts, NAMESPACES } from "../../network/hosts.ts";
import { MultiHostCluster, SERVERS } from "../../network/multi_host_cluster.ts";
import { type Requirement, succeeds } from "../../permissions.ts";
import { read } from "../../support/documents.ts";
import { TOKEN, writeTokenFile } from "../../support/tokens.ts";
import { sleep } from "../../support/until.ts";
import { Postgres } from "./postgres.ts";
import { until } from "./programs.ts";

export const PATRONI_NEEDS: readonly (string | Requirement)[] = [
  NAMESPACES,
  "curl",
  "patroni",
  succeeds("python3-consul", "/usr/bin/python3", "-c", "import consul"),
  succeeds("postgresql", "sh", "-c", "ls /usr/lib/postgresql/*/bin/initdb"),
];

export const AS_POSTGRES = ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"];
const PROBE_MS = 100;

/** Seconds from a fault to the old primary's last write, and to the new one's first. */
export interface Failover {
  readonly lastWrite: number;
  readonly firstWrite: number;
}

/** A run of successful writes on one host, with none on another in between. */
interface Term {
  readonly host: number;
  readonly firstMs: number;
  lastMs: number;
}

/**
 * Runs a rolling restart of paxos, the partitions, a switchover and a crash. Returns the partitions' failover times.
 */
export async function patroniFaults(
  isMaster: boolean,
  partitions: number,
  log: (text: string) => void = () => {},
): Promise<Failover[]> {
  await using hosts = await Hosts.create(4);
  await using nodes = new MultiHostCluster(hosts);
  await using databases = new Databases(hosts);
  const http = ["--http", "8500", "--http-tokens", writeTokenFile(nodes.directory, "service/pg/")];
  const serve = (host: number) =>
    nodes.serve(host, ...http, ...isMaster ? ["--master"] : []).waitForLine(/serves HTTP/);
  const format = ({ lastWrite, firstWrite }: Failover) =>
    `last write on the old primary after ${lastWrite.toFixed(1)} s, first on the new one after ${
      firstWrite.toFixed(1)
    } s`;
  try {
    await Promise.all(SERVERS.map(serve));
    await nodes.create();
    await databases.bootstrap();
    await databases.patronictl("edit-config", "--force", "--pg", "work_mem=5MB");
    await databases.untilAllAnswer("show work_mem", "5MB");

    const lock = async () => {
      const url = `127.0.0.1:8500/v1/kv/service/pg/leader?token=${TOKEN}`;
      const { stdout } = await hosts.run(1, "curl", "-s", "--noproxy", "*", url);
      return JSON.parse(stdout)[0];
    };
    const lockBefore = await lock();
    const failuresBefore = databases.failedWrites;
    for (const host of SERVERS) {
      const { child } = nodes.running.get(host)!;
      child.kill("SIGTERM");
      await child.status;
      await serve(host);
      await nodes.healthy();
      // Patroni's loop must run against each restarted node.
      await sleep(2500);
    }
    assertEquals(await lock(), lockBefore, "the leader keeps its session and its lock");
    assertEquals([databases.terms.length, databases.failedWrites], [1, failuresBefore], "no write fails");
    log("rolling restart of paxos: no failover, no failed write");

    const failovers: Failover[] = [];
    for (let round = 1; round <= partitions; round++) {
      const { primary } = databases;
      const rule = (host: number) => host === primary ? 'iifname "eth0"' : `ip saddr 10.77.0.${primary}`;
      // Vary the phase of Patroni's loop at which the partition begins.
      await sleep(round * 700 % 2000);
      await Promise.all(SERVERS.map((host) => hosts.drop(host, rule(host))));
      const failover = await databases.failover(round, performance.now());
      // Patroni's own checks would demote the old primary once it can see the new one, so give it time to misbehave.
      await sleep(2000);
      await Promise.all(SERVERS.map((host) => hosts.heal(host)));
      await databases.replicated();
      assertEquals(databases.terms.length, 1 + round, "never two writable primaries");
      failovers.push(failover);
      log(`partition ${round}: ${format(failover)}`);
    }

    const candidate = SERVERS.find((host) => host !== databases.primary)!;
    const switchover = ["switchover", "--force", `--leader=db${databases.primary}`, `--candidate=db${candidate}`];
    // Patroni refuses until the members' keys show that they have caught up.
    await until("the switchover succeeds", async () => {
      return databases.primary === candidate || /Successfully/.test(await databases.patronictl(...switchover));
    });
    await until("the candidate accepts writes", () => databases.primary === candidate);
    await databases.replicated();

    const crashMs = performance.now();
    await Promise.all([databases.kill(candidate), nodes.running.get(candidate)!.kill()]);
    const crash = await databases.failover(2 + partitions, crashMs);
    assert(crash.firstWrite > 15, "the lock outlives its holder by nearly Patroni's ttl");
    assertEquals(databases.terms.length, 3 + partitions, "never two writable primaries");
    log(`crash of the primary's host: ${format(crash)}`);
    return failovers;
  } catch (cause) {
    throw new Error(databases.logs(), { cause });
  }
}

function binDirectory(): string {
  const versions = Deno.readDirSync("/usr/lib/postgresql").map(({ name }) => +name);
  return `/usr/lib/postgresql/${Math.max(...versions)}/bin`;
}

/** The guide's YAML, with the settings of one database. */
export function patroniConfiguration(name: string, home: string, ip: string, apiPort = 8008, port = 5432): string {
  const user = (username: string) => ({ username, password: "test" });
  const own = {
    name,
    watchdog: { mode: "off" },
    restapi: { listen: `${ip}:${apiPort}`, connect_address: `${ip}:${apiPort}` },
    postgresql: {
      listen: `${ip}:${port}`,
      connect_address: `${ip}:${port}`,
      data_dir: `${home}/data`,
      bin_dir: binDirectory(),
      pgpass: `${home}/pgpass`,
      basebackup: { checkpoint: "fast" },
      pg_hba: ["local all all trust", "host all all samenet trust", "host replication all samenet trust"],
      authentication: { superuser: user("postgres"), replication: user("replicator") },
      parameters: { unix_socket_directories: home, fsync: "off", shared_buffers: "16MB" },
    },
  };
  const [, guide] = /^```yaml\n(.*?)^```/ms.exec(read("src/docs/guides/consul.md").text)!;
  const yaml = Object.entries(own).map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`);
  return guide!.replace("PATRONI_TOKEN", TOKEN) + yaml.join("");
}

/** The three databases, and a probe that keeps trying to write to each. */
class Databases implements AsyncDisposable {
  /** Two writable primaries would take turns, and so add terms. */
  readonly terms: Term[] = [];
  /** Writes that the current primary refused. */
  failedWrites = 0;
  readonly #directory = Deno.makeTempDirSync({ prefix: "paxos-patroni-" });
  readonly #patronis = new Map<number, HostProcess>();
  readonly #probes: Promise<void>[] = [];
  #isProbing = true;

  constructor(private readonly hosts: Hosts) {
    Deno.chmodSync(this.#directory, 0o755);
  }

  get primary(): number {
    return this.terms.at(-1)!.host;
  }

  async bootstrap(): Promise<void> {
    for (const host of SERVERS) await this.#start(host);
    await until("a primary is elected", async () => {
      return (await Promise.all(SERVERS.map((host) => this.#query(host, "create table probe (id serial)")))).includes(
        "",
      );
    }, 120_000);
    this.#probes.push(...SERVERS.map((host) => this.#probe(host)));
    await until("the probe writes", () => this.terms.length > 0);
    await this.replicated();
  }

  /** Waits until every database has a row that the primary writes now. */
  async replicated(): Promise<void> {
    const mark = `mark${Math.round(performance.now())}`;
    assertEquals(await this.#query(this.primary, `create table ${mark} as select 1`), "");
    await this.untilAllAnswer(`select * from ${mark}`, "1");
  }

  async untilAllAnswer(sql: string, answer: string): Promise<void> {
    for (const host of SERVERS) {
      await until(`db${host} answers "${sql}"`, async () => await this.#query(host, sql) === answer);
    }
  }

  /** Waits for the end of the term with this number, counted from 1. */
  async failover(term: number, faultMs: number): Promise<Failover> {
    await until("another database accepts writes", () => this.terms.length > term);
    const [old, next] = this.terms.slice(term - 1);
    return { lastWrite: Math.max(0, old!.lastMs - faultMs) / 1000, firstWrite: (next!.firstMs - faultMs) / 1000 };
  }

  async patronictl(...args: string[]): Promise<string> {
    const { stdout, stderr, code } = await this.hosts.run(
      1,
      "patronictl",
      "-c",
      `${this.#directory}/1/patroni.yml`,
      ...args,
    );
    assert(code === 0, stdout + stderr);
    return stdout;
  }

  async kill(host: number): Promise<void> {
    await this.#patronis.get(host)?.kill();
    await this.hosts.run(
      host,
      ...AS_POSTGRES,
      `${binDirectory()}/pg_ctl`,
      "stop",
      "-m",
      "immediate",
      "-D",
      `${this.#directory}/${host}/data`,
    );
  }

  logs(): string {
    const tail = (lines: string[]) => lines.filter((line) => !/no action|read-only|STATEMENT|^ /.test(line)).slice(-30);
    return Array.from(this.#patronis, ([host, { lines }]) => `db${host}:\n${tail(lines).join("\n")}`).join("\n");
  }

  async #start(host: number): Promise<void> {
    const home = `${this.#directory}/${host}`;
    const ip = `10.77.0.${host}`;
    Deno.mkdirSync(home);
    Deno.writeTextFileSync(`${home}/patroni.yml`, patroniConfiguration(`db${host}`, home, ip));
    await this.hosts.run(host, "chown", "postgres", home);
    const inHome = ["env", "-i", "-C", home, `HOME=${home}`, `PATH=${Deno.env.get("PATH")}`, "LANG=C.UTF-8"];
    this.#patronis.set(host, this.hosts.spawn(host, ...AS_POSTGRES, ...inHome, "patroni", "patroni.yml"));
  }

  async #query(host: number, sql: string): Promise<string | null> {
    using database = new Postgres(`${this.#directory}/${host}`);
    return await database.query(sql);
  }

  async #probe(host: number): Promise<void> {
    using database = new Postgres(`${this.#directory}/${host}`);
    for (; this.#isProbing; await sleep(PROBE_MS)) {
      const isWritten = await database.query("insert into probe default values") !== null;
      const term = this.terms.at(-1);
      const nowMs = performance.now();
      if (term?.host !== host) {
        if (isWritten) this.terms.push({ host, firstMs: nowMs, lastMs: nowMs });
      } else if (isWritten) term.lastMs = nowMs;
      else this.failedWrites++;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isProbing = false;
    await Promise.all(SERVERS.map((host) => this.kill(host)));
    await Promise.all(this.#probes);
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
